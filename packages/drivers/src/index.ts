export { fillIn, variablesIn } from '@reknit/config';
export type { InstanceDrift } from '@reknit/recovery/rollout';
export { combineDrivers } from './combine.js';
export { containerWarnings, dockerSocketWarnings } from './docker-run/warnings.js';
export { connectToEtcd, type ExistingEtcd, explainRefusal, readPassword } from './etcd/etcd-access.js';
export { createExistingEtcdClient, type ExistingEtcdClient, levelIn } from './etcd/existing-etcd.js';
export { createEtcdStoreClient, type EtcdStoreClient } from './etcd/store-client.js';
export { inspectProgram, isJudgedByFiles } from './examine/inspect-program.js';
export { timeOfLine } from './examine/line-time.js';
export { isLinear } from './expressions/is-linear.js';
export { guardedFs } from './files/guarded-fs.js';
export { UnsafePath } from './files/pinned-path.js';
export { KINDS } from './kinds/built-in.js';
export { unloadedClients } from './kinds/client-libraries.js';
export { describeDiffering } from './kinds/declared-passwords.js';
export { type Expansion, expandKind } from './kinds/expand-kind.js';
export { ADDRESS_VARIABLE } from './kinds/kind.js';
export { backupObstacle, kindObstacle, setUpObstacle } from './kinds/kind-obstacle.js';
export { type InstancePasswords, ReplicationDrivers } from './kinds/replication-drivers.js';
export { objectionsTo } from './kinds/unsafe-declarations.js';
export { listeningPorts, socketsHeldBy } from './listening-ports.js';
export type { ClusterTls, TlsFiles } from './node/cluster-tls.js';
export { readLastLine, readRefusal, readRemoval } from './node/exit-files.js';
export { LAUNCH_VARIABLE } from './node/find-launched.js';
export { compactHistory } from './node/free-space.js';
export { proofOf } from './node/handshake.js';
export { type HttpOutcome, httpGet } from './node/http-get.js';
export type { LineHandlers } from './node/http-lines.js';
export { createNodeDriver, type NodeDriverOptions, type NodeSpec } from './node/node-driver.js';
export { createNodePlatform, type NodePlatform } from './node/node-platform.js';
export { parseVitals } from './node/node-vitals.js';
export { provingPlatform } from './node/proving-platform.js';
export { createShardedStore, readShardLayout } from './node/sharded-store.js';
export { type Holdings, type LastResort, UnsafeRecovery } from './node/unsafe-recovery.js';
export { examineOwned, type OwnedFinding } from './owned/examine-owned.js';
export { OwnedDriver } from './owned/owned-driver.js';
export { ownedSecretsOf } from './owned/owned-secrets.js';
export { componentCalled } from './owned/real-names.js';
export { serviceOfProcess } from './owned/service-of.js';
export { commandForOutput } from './owned/standing.js';
export { createOwners } from './owners/create-owners.js';
export { type Discovery, discover, type FoundService } from './owners/discover.js';
export type { Lack, Owner, Owners, ServiceState } from './owners/owner.js';
export { listenersSeenBy, listeningPortsOf, pidsOf } from './owners/service-processes.js';
export { Session as PostgresSession } from './postgres/session.js';
export { findBinaries as findPostgresBinaries } from './postgres/tools.js';
export { askProbe } from './probes/ask-probe.js';
export { type HttpAnswer, type HttpQuestion, httpAsk } from './probes/http-request.js';
export { createInstruments } from './probes/instruments.js';
export { changedFields, databaseUpdate } from './process/changed-fields.js';
export { outputWarning } from './process/choose-output.js';
export {
  type DeclaredCommand,
  type Limits,
  LOG_DEFAULTS,
  type OutputLog,
  type ProcessComponent,
  type ProcessOptions,
  type ReloadSignal,
  type StopSignal,
  subjectsOf,
  VARIABLES,
} from './process/component.js';
export type { ProcessDriverOptions } from './process/driver-options.js';
export { type Inherit, inheritingFrom, programDigestOf } from './process/inherited-variables.js';
export { instantiate, type ProcessInstance } from './process/instantiate.js';
export { keptSecretsIn } from './process/kept-secrets.js';
export { envFileEntries, type Launch, launchObstacle, limitWarnings } from './process/launch.js';
export { type CommandBeside, launchBeside, logInBeside, unreplicatedInFiles } from './process/launch-beside.js';
export { describeTakenPort, holderOf, listenersOn } from './process/listeners.js';
export { LogRotator } from './process/log-rotator.js';
export { ownerMark } from './process/owner-variables.js';
export { childrenOf } from './process/proc-table.js';
export { ProcessDriver } from './process/process-driver.js';
export type { Group, MarkedProcess, ProcessGroups } from './process/process-group.js';
export { createProcessPlatform, ownerOfProcess, type ProcessPlatform } from './process/process-platform.js';
export { withReleases } from './process/releases.js';
export { restoreLimits } from './process/restore-limits.js';
export { findRunningInstances, type RunningInstance } from './process/running-instances.js';
export { findMissingProgram } from './process/start-obstacle.js';
export { ownerTag } from './process/tree-processes.js';
export { type Usage, usageByPid } from './process/usage.js';
export { listenObstacle } from './proxy/listen-obstacle.js';
export { frontComponentsOf, isFront, listsOf, proxyOf } from './proxy/proxy-component.js';
export { type PrimaryAddress, ROUTE_WAIT_MS, waitValueOf } from './proxy/route-protocol.js';
export { Connection as RedisConnection } from './redis/connection.js';
export { upstreamsComponentOf } from './upstreams/files-component.js';
export { createUpstreamsDriver } from './upstreams/upstreams-driver.js';
