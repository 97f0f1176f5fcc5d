export { type AgentCore, createAgentCore } from './agent-core.js';
export type * from './causes/root-cause.js';
export { NOTICE_KINDS } from './causes/root-cause.js';
export { type DutyHolder, DutyLease, type DutyLeaseOptions } from './controller/duty-lease.js';
export {
  ControllerElection,
  type ControllerElectionCallbacks,
  type ControllerElectionOptions,
  type ControllerRecord,
  type KnownController,
} from './controller/election.js';
export { agentKey, BACKUP_KEY, CONTROLLER_KEY, FLEET_KEY, LEVEL_KEY } from './controller/keys.js';
export type * from './database-backup/driver.js';
export { describeHistory } from './database-backup/histories.js';
export type { BackupListing } from './database-backup/instance-backup.js';
export { type ProblemKind, problemKindOf } from './database-backup/problem-kinds.js';
export { BACKUP_JOBS, type BackupMemory, type InstanceBackupReport } from './database-backup/report.js';
export type { DatabaseRestore } from './database-backup/restore.js';
export * from './deprecated.js';
export { againstMedian, CLOCK_OFF_MS, type ClockReading, WallStep } from './detect/clock-offset.js';
export { Detectors, type DetectorsOptions, type Watch } from './detect/detectors.js';
export { DiskSpaceJudge, type DiskSpaceLimits, type Room } from './detect/disk-space.js';
export type {
  Claim,
  ConnectOutcome,
  ContendedLock,
  ContextFacts,
  Effort,
  ExitMark,
  ExitStatus,
  Facts,
  Fleet,
  HealthOutcome,
  Lag,
  Neighbour,
  PastExit,
  PastIncident,
  PeerVitals,
  PeerVote,
  PlannedStop,
  QuorumView,
  Reach,
  Silence,
  Vitals,
} from './detect/facts.js';
export { bareFacts, describeExit, endedInOrder, NO_CONTEXT_FACTS } from './detect/facts.js';
export { Hysteresis, type HysteresisOptions } from './detect/hysteresis.js';
export type {
  Instruments,
  LogMatches,
  LogQuestion,
  LogReader,
  LogTail,
  Page,
  ProbeAnswer,
  ProbeRecord,
  TailChunk,
  TailPosition,
} from './detect/instruments.js';
export { LogPattern, type LogPatternOptions } from './detect/log-pattern.js';
export { extreme, parseSample, type Sample, type Samples, samplesNamed } from './detect/prometheus-text.js';
export type { OutputLog } from './detect/round.js';
export type {
  ClockSignal,
  DiskLatencySignal,
  DiskSpaceSignal,
  LogSignal,
  LoopSignal,
  MetricSignal,
  ProbeOutcome,
  ProbeSignal,
  Signal,
  StoreAlarm,
  StoreSignal,
  VoteSignal,
} from './detect/signal.js';
export { badAmong, describeSignal, isBadSignal, STORE_ALARMS, signalKey } from './detect/signal.js';
export type {
  Comparison,
  DetectSpec,
  DriverTarget,
  FailureShare,
  ProbeSpec,
  ProbeTiming,
  Threshold,
  TlsSpec,
  VerifySpec,
} from './detect/spec.js';
export { steadyStamp, wallSkew } from './detect/stamp.js';
export { describeThreshold, MetricJudge, type ParsedThreshold, parseThreshold } from './detect/threshold.js';
export type { Cause } from './diagnose/cause.js';
export type { Diagnosis } from './diagnose/diagnose.js';
export { diagnose } from './diagnose/diagnose.js';
export { explain } from './diagnose/explain.js';
export type { Finding, Hypothesis } from './diagnose/hypothesis.js';
export type { Missing } from './diagnose/missing.js';
export type {
  CompleteDriver,
  Detects,
  Driver,
  DriverAbilities,
  DriverCore,
  FenceOutcome,
  FindsProcesses,
  HasPolicies,
  HasQuorum,
  HookOutcome,
  Inspects,
  Probe,
  ProcessEnd,
  Relocates,
  Repairs,
  Seen,
  StopOutcome,
  Verifies,
} from './driver.js';
export { completeDriver, routeDriver } from './driver-defaults.js';
export { Engine } from './engine/engine.js';
export type { EngineEvent, EventAbout } from './engine/events.js';
export { EXAMINATION_MS_MAX } from './engine/examiner.js';
export type { ExternalStore, FleetLink, HealthOptions } from './engine/health/options.js';
export type { EngineOptions, StepTrace } from './engine/options.js';
export type { OngoingProblem } from './engine/problem-incidents.js';
export type { Copies, CopyOrder, CopyState } from './engine/replication/copy-order.js';
export type { ReplicationOptions } from './engine/replication/options.js';
export type { ReadableReplica } from './engine/replication/readable-replica.js';
export type { Primary } from './engine/replication/replication.js';
export type { Switchover, SwitchoverOrder } from './engine/replication/switchover-order.js';
export { type MendRequest, type ModeRequest, type PauseRequest, RequestRefused } from './engine/requests.js';
export { ENGINE_DEFAULTS, type EngineSettings } from './engine/settings.js';
export type { StartConditions } from './engine/shutdown.js';
export type { EngineStatus, SubjectStatus } from './engine/status.js';
export { type Stoppable, stopDependantsFirst } from './engine/stop-order.js';
export type { Answering } from './engine/supervisor/contract.js';
export type { Why } from './engine/why.js';
export { CATALOGUE, classOf } from './faults/catalogue.js';
export type { EvidenceRule, Experiment, FaultClass, Relation, Scope, Source } from './faults/fault-class.js';
export type { FaultName, Verdict } from './faults/fault-names.js';
export { FAULT_NAMES } from './faults/fault-names.js';
export type { InstanceRole } from './health/condition.js';
export {
  type ConditionKind,
  type ConditionState,
  conditionsNamed,
  describeCondition,
  describeHostLoss,
  describeState,
  type Health,
  type HealthCondition,
  type HostLoss,
  healthOf,
  noticesAmong,
  nounOf,
  problemsAmong,
  warningsAmong,
} from './health/condition.js';
export { deriveConditions, localEvidence } from './health/derive.js';
export {
  ACTIVITIES,
  type Activity,
  type AgentReport,
  type Alarm,
  type BackupEvidence,
  type CertificateEvidence,
  type DeclarationReport,
  type FallBackReport,
  FRESH_MS,
  type HealthEvidence,
  type HostEvidence,
  type HostReport,
  isReporting,
  type KeyspaceReport,
  type MemberAnswers,
  type MemberEvidence,
  type Problem,
  type ShardsReport,
  type StoreReport,
  type SubjectReport,
} from './health/evidence.js';
export { reportOfLayout } from './health/keyspaces.js';
export { markOf } from './health/revisions.js';
export { describeRole } from './health/roles.js';
export { describeRootCause, lastWordsOf, nextCommand } from './incidents/advice.js';
export type { DeployedRelease } from './incidents/incident.js';
export * from './incidents/incident.js';
export { INCIDENT_PREFIX, incidentId, incidentKey } from './incidents/incident-id.js';
export { compareProgress, decodeIncident, encodeIncident, further, isIncident } from './incidents/merge.js';
export { type Chapter, chapterOf, type Facet, type Mark, type Span } from './incidents/timeline.js';
export { decisionOnWallClock, onWallClock } from './incidents/wall-time.js';
export type { JobVersion } from './jobs/run-record.js';
export type {
  Decision,
  Halt,
  JournalEntry,
  Memory,
  Page as HumanPage,
  PauseMark,
  PlannedStopMark,
  SubjectMemory,
} from './journal/entries.js';
export { Journal } from './journal/journal.js';
export { HANDOVER_WITHIN_MS } from './moves/handover.js';
export type { MoveOptions } from './moves/options.js';
export type { MoveRequests, MovesReport } from './moves/requests.js';
export type { MoveStep } from './moves/steps.js';
export { NO_STORE } from './no-store.js';
export type { FencingWatchdog } from './placement/fencing-watchdog.js';
export { HOLD_MS, HostHold, type HostHoldOptions } from './placement/host-hold.js';
export type { MoveOrder, Place, Whereabouts } from './placement/place.js';
export { type MovesQuestion, type PlannedMove, planMoves } from './placement/plan-moves.js';
export * from './recover/actions.js';
export { BACK_OFF_DEFAULTS, type BackOffOptions, FULL_BUDGET, type RestartBudget, restartDelay } from './recover/back-off.js';
export {
  BRAKE_DEFAULTS,
  type BrakeQuestion,
  type BrakeSettings,
  brakesOn,
  DEFAULT_POLICY,
  type Kin,
  type PastRepair,
} from './recover/brakes.js';
export { fingerprintOf } from './recover/fingerprint.js';
export type { KillSwitchReader, SwitchState } from './recover/kill-switch.js';
export { afterFutile, afterSuccess, type Futility, firstMove, type Move } from './recover/ladder.js';
export { type EffectiveMode, effectiveMode, type ModeMark, type ModeQuestion } from './recover/modes.js';
export type { Notice, PageChannel } from './recover/pager.js';
export { describePlan, type PlanRequest, planFor } from './recover/plan.js';
export { RefusalError, retryAfterOf } from './recover/refusal.js';
export type { Pause, Restraint } from './recover/restraint.js';
export {
  type Asker,
  type HostView,
  type Intent,
  type Reason,
  type ReasonKind,
  type WhyNotQuestion,
  whyNot,
} from './recover/why-not.js';
export type { Failover, HeardReport, RoleMemory, RoleReport, RoleRestraint, RoleView } from './replication/contract.js';
export type {
  Call,
  Clearance,
  Extent,
  FileScan,
  Inspection,
  Observation,
  Peer,
  Position,
  ReplicaSet,
  ReplicationDriver,
  ReplicationMode,
  ReplicationSettings,
  Volume,
} from './replication/driver.js';
export { NO_LOSS } from './replication/eligibility.js';
export { RoleExecutor, type RolePorts } from './replication/executor.js';
export { ANCESTORS_MAX, endsOf, isWithin, reaches } from './replication/extent.js';
export {
  generationOf,
  historyOf,
  isHistoryName,
  MAIN_HISTORY,
  newHistory,
  originOf,
  withGeneration,
} from './replication/generation.js';
export { isShortLease } from './replication/lease.js';
export { isClearedBy } from './replication/overwrite.js';
export { decodeRoleRecord, recordKey as roleRecordKey } from './replication/record.js';
export { isServing } from './serving.js';
export {
  lacksMajority,
  type PlacedShard,
  type ShardedStore,
  type ShardHolder,
  type ShardLayout,
  shardLossWithout,
  shardRiskWithout,
  shardsIn,
} from './shards/layout.js';
export {
  type CallOptions,
  type Committed,
  type Condition,
  type GrantedLease,
  type KeyMark,
  type Keyspace,
  type KeyValue,
  type LeaseId,
  type MemberStatus,
  type PutIf,
  type StateHash,
  type StoreClient,
  StoreError,
  type StoreErrorKind,
  type Transaction,
  type Write,
} from './store-client.js';
export type {
  Backend,
  FileReport,
  ReloadProgress,
  UpstreamFile,
  UpstreamsDriver,
  UpstreamsMemory,
  UpstreamsOptions,
  UpstreamsReport,
} from './upstreams/contract.js';
export { type Answer, type Check, FULL_VERIFICATION } from './verify/check.js';
export { type ComparisonRequest, compareReplicas, type ReplicaComparison, type ReplicaHash } from './verify/compare.js';
export { compareShards } from './verify/compare-shards.js';
export { VERIFICATION_DEFAULTS, type VerificationOptions } from './verify/verification.js';
