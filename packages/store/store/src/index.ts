export { KEYSPACE_METADATA } from './api/context.js';
export { httpHandler } from './api/http.js';
export { historyIdIn } from './api/identity.js';
export type {
  KeyspaceDescription,
  KeyspaceList,
  KeyspaceSummary,
  PlannedMove,
  ShardDescription,
} from './api/keyspaces/descriptions.js';
export { keyspaceServices } from './api/keyspaces/listener.js';
export type { ShardSurvey } from './api/keyspaces/survey.js';
export { ETCD_API_VERSION } from './api/maintenance.js';
export { servicesOf } from './api/services.js';
export type { JwtClaims, JwtSigner, PasswordHasher, TokenOptions } from './auth/adapters.js';
export { simulatedPasswords } from './auth/simulated-passwords.js';
export { memberKey } from './cluster/attributes.js';
export { type Bootstrap, changedFounders, recordBootstrap, recordedBootstrap } from './cluster/bootstrap.js';
export type { InitialMember } from './cluster/identity.js';
export { joinCluster, mustJoin } from './cluster/join.js';
export { PROTOCOL_NAMES, type ProtocolName } from './cluster/protocol.js';
export { mayHeal } from './cluster/self-heal/decide.js';
export { forceUnlessMajorityAnswers } from './cluster/self-heal/forced-start.js';
export { prepareDirectory } from './cluster/self-heal/prepare.js';
export type { Change, Request as ChangeRequest } from './configuration/changes.js';
export type { Configuration, MemberRecord, Plan } from './configuration/record.js';
export { keptForks } from './forks/fork-note.js';
export { Envelope, Operation } from './group/envelope.js';
export type { Group } from './group/group.js';
export type { LeaseCounts } from './group/leases/leases.js';
export type { Vitals } from './health/peer-monitor.js';
export { type StoreAlarm, type StoreSignal, storeSignals } from './health/signals.js';
export { StoreMember } from './member.js';
export type { MemberEvents } from './options.js';
export {
  DEFAULT_COPY_BYTES_PER_SECOND,
  type GroupName,
  KEYSPACES,
  type KeyspaceName,
  MEMBER_DEFAULTS,
  type MemberMeters,
  type MemberObserver,
  type MemberOptions,
  systemRequestBytesMax,
} from './options.js';
export { loadSnapshot, revisionAfterRestore, writeRestoredRecord } from './restore/load-snapshot.js';
export type { RestoredRecord } from './restore/restored-record.js';
export { loadShard } from './restore/restored-shards.js';
export { commitSwap, finishSwap, stagingOf } from './restore/swap.js';
export type { Placement, ShardTable } from './shards/table.js';
export { StartError, type StartErrorCode } from './start-error.js';
export { unusable as unusableDirectory } from './storage/data-directory.js';
export { carryOutRecovery } from './unsafe-recovery/carry-out.js';
export { forceNewCluster } from './unsafe-recovery/force-new-cluster.js';
export { lastResortOf, proveRecoveryOrder, type RecoveryOrder } from './unsafe-recovery/order.js';
export { type Choice, chooseSurvivor, type HoldingsReport } from './unsafe-recovery/report.js';
