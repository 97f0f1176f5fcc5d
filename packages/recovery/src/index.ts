export type * from './databases/backup/driver.js';
export { describeHistory } from './databases/backup/histories.js';
export type { BackupListing } from './databases/backup/instance-backup.js';
export { type ProblemKind, problemKindOf } from './databases/backup/problem-kinds.js';
export { BACKUP_JOBS, type BackupMemory, type InstanceBackupReport } from './databases/backup/report.js';
export type { DatabaseRestore } from './databases/backup/restore.js';
export { NO_LOSS } from './databases/replication/claims.js';
export type {
  Failover,
  HeardReport,
  RoleMemory,
  RoleReport,
  RoleRestraint,
  RoleView,
  SwitchoverOrder,
} from './databases/replication/contract.js';
export { RoleExecutor, type RolePorts } from './databases/replication/executor.js';
export { ANCESTORS_MAX, endsOf, isWithin, reaches } from './databases/replication/extent.js';
export {
  generationOf,
  historyOf,
  isHistoryName,
  MAIN_HISTORY,
  newHistory,
  originOf,
  withGeneration,
} from './databases/replication/generation.js';
export { isClearedBy } from './databases/replication/overwrite.js';
export { decodeRoleRecord, recordKey as roleRecordKey } from './databases/replication/record.js';
export { isStoppedPrimary } from './databases/replication/resume.js';
export { addConfirm, describeLoss, lostByChange, refusalOfLoss } from './databases/replication/unreplicated.js';
export { againstMedian, CLOCK_OFF_MS, type ClockReading, WallStep } from './detect/clock-offset.js';
export { Detectors, type DetectorsOptions, type Watch } from './detect/detectors.js';
export { DiskSpaceJudge, type DiskSpaceLimits, type Room } from './detect/disk-space.js';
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
export { withCodedFindings } from './diagnose/coded-findings.js';
export { diagnose } from './diagnose/diagnose.js';
export { explain } from './diagnose/explain.js';
export { CATALOGUE, classOf } from './diagnose/faults/catalogue.js';
export type { EvidenceRule, Experiment, FaultClass, Relation, Scope } from './diagnose/faults/fault-class.js';
export { type AgentCore, createAgentCore } from './engine/agent-core.js';
export { Engine } from './engine/engine.js';
export type { EngineEvent, EventAbout } from './engine/events.js';
export { EXAMINATION_MS_MAX } from './engine/examiner.js';
export type { EngineOptions, StepTrace } from './engine/options.js';
export type { OngoingProblem } from './engine/problem-incidents.js';
export type { MendRequest, ModeRequest, PauseRequest } from './engine/requests.js';
export { type Copies, type CopyOrder, type CopyState, hasKeptCopy } from './engine/roles/copy-order.js';
export type { ReplicationOptions } from './engine/roles/options.js';
export type { ReadableReplica } from './engine/roles/readable-replica.js';
export type { Primary } from './engine/roles/replication.js';
export type { Switchover } from './engine/roles/switchover-order.js';
export { ENGINE_DEFAULTS, type EngineSettings } from './engine/settings.js';
export type { StartConditions } from './engine/shutdown.js';
export { type Stoppable, stopDependantsFirst } from './engine/stop-order.js';
export type { Answering } from './engine/supervisor/contract.js';
export type { ComparisonMemory, ComparisonRecords } from './engine/watch/comparison-records.js';
export { DropoutCounter } from './engine/watch/dropouts.js';
export type { ExternalStore, HealthOptions } from './engine/watch/options.js';
export type { Why } from './engine/why.js';
export { type DutyHolder, DutyLease, type DutyLeaseOptions } from './fleet/controller/duty-lease.js';
export {
  ControllerElection,
  type ControllerElectionCallbacks,
  type ControllerElectionOptions,
} from './fleet/controller/election.js';
export type { FleetLink } from './fleet/fleet-link.js';
export { HANDOVER_WITHIN_MS } from './fleet/moves/handover.js';
export type { MoveOptions } from './fleet/moves/options.js';
export type { MoveRequests, MovesReport } from './fleet/moves/requests.js';
export type { MoveStep } from './fleet/moves/steps.js';
export { HOLD_MS, HostHold, type HostHoldOptions } from './fleet/placement/host-hold.js';
export type { MoveOrder, Place, Whereabouts } from './fleet/placement/place.js';
export { type MovesQuestion, type PlannedMove, planMoves } from './fleet/placement/plan-moves.js';
export { isServing } from './fleet/serving.js';
export type {
  ReloadProgress,
  UpstreamFile,
  UpstreamsDriver,
  UpstreamsMemory,
  UpstreamsOptions,
} from './fleet/upstreams/contract.js';
export type { InstanceList } from './fleet/upstreams/formats.js';
export * from './model/actions.js';
export { describeChoice, describeRootCause, lastWordsOf, namesIn, nextCommand } from './model/advice.js';
export { type Answer, type Check, FULL_VERIFICATION } from './model/check.js';
export type { Cause, Diagnosis, Finding, Hypothesis, Missing, Source } from './model/diagnosis.js';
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
  OpenFiles,
  Probe,
  ProcessEnd,
  Relocates,
  Repairs,
  Seen,
  StopOutcome,
  Verifies,
} from './model/driver.js';
export { completeDriver, routeDriver } from './model/driver-defaults.js';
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
} from './model/facts.js';
export { bareFacts, describeExit, endedInOrder, NO_CONTEXT_FACTS, sayExit } from './model/facts.js';
export type { FaultName, Verdict } from './model/fault-names.js';
export { FAULT_NAMES } from './model/fault-names.js';
export type { FencingWatchdog } from './model/fencing-watchdog.js';
export { formatSeconds } from './model/format.js';
export { FRESH_MS } from './model/freshness.js';
export type { DeployedRelease } from './model/incident.js';
export * from './model/incident.js';
export { INCIDENT_PREFIX, incidentId, incidentKey } from './model/incident-id.js';
export { type KeptFiles, keepsHost, sayKeptFiles } from './model/kept-files.js';
export type { MeasuredAnswer, MeasuredError, Measures } from './model/measures.js';
export { compareProgress, decodeIncident, encodeIncident, further, isIncident } from './model/merge-incidents.js';
export type { OwnerReport, OwnerState } from './model/owner.js';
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
} from './model/replication-driver.js';
export { RequestRefused } from './model/request-refused.js';
export type * from './model/root-cause.js';
export { NOTICE_KINDS } from './model/root-cause.js';
export type { JobVersion } from './model/run-record.js';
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
} from './model/signal.js';
export { badAmong, describeSignal, isBadSignal, STORE_ALARMS, signalKey } from './model/signal.js';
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
} from './model/store-client.js';
export { componentOf } from './model/subject.js';
export { BACK_OFF_DEFAULTS, type BackOffOptions, restartDelay } from './recover/back-off.js';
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
export { type EffectiveMode, effectiveMode, type ModeQuestion } from './recover/modes.js';
export { describePlan, type PlanRequest, planFor } from './recover/plan.js';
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
export { calleesOf } from './report/health/changes.js';
export type { InstanceRole } from './report/health/condition.js';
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
} from './report/health/condition.js';
export { deriveConditions, localEvidence } from './report/health/derive.js';
export {
  ACTIVITIES,
  type Activity,
  type AgentReport,
  type Alarm,
  type BackupEvidence,
  type CertificateEvidence,
  type DeclarationReport,
  type FallBackReport,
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
} from './report/health/evidence.js';
export { reportOfLayout } from './report/health/keyspaces.js';
export { type Outage, outagesAfterStop } from './report/health/outlook.js';
export { markOf } from './report/health/revisions.js';
export { describeRole, withRoles } from './report/health/roles.js';
export type { Backend, FileReport, UpstreamsReport } from './report/health/upstreams-report.js';
export { type Chapter, chapterOf, type Facet, type Mark, type Span } from './report/incidents/timeline.js';
export type { Notice, PageChannel } from './report/pages/pager.js';
export { duePages, type Episodes, followEpisodes } from './report/pages/paging.js';
export { RefusalError, retryAfterOf } from './report/pages/refusal.js';
export { isFailedJob, isGivenUp, isRunning, type Standing, standingIn, standingOf } from './report/standing.js';
export type { EngineStatus, SubjectStatus } from './report/status.js';
export type { ControllerRecord, KnownController } from './state/controller-record.js';
export type {
  Decision,
  Halt,
  JournalEntry,
  Memory,
  Page as HumanPage,
  PauseMark,
  PlannedStopMark,
  SubjectMemory,
} from './state/journal/entries.js';
export { Journal } from './state/journal/journal.js';
export { FULL_BUDGET, type ModeMark, type RestartBudget } from './state/journal/marks.js';
export { decisionOnWallClock, onWallClock } from './state/journal/wall-time.js';
export { agentKey, BACKUP_KEY, CONTROLLER_KEY, FLEET_KEY, LEVEL_KEY } from './state/keys.js';
export { NO_STORE } from './state/no-store.js';
export {
  isDown,
  type KeyspaceLayout,
  lacksMajority,
  type PlacedShard,
  type ShardedStore,
  type ShardHolder,
  type ShardLayout,
  shardLossWithout,
  shardRiskWithout,
  shardsIn,
} from './state/shard-layout.js';
export { type ComparisonRequest, compareReplicas, type ReplicaComparison, type ReplicaHash } from './verify/compare.js';
export { compareShards } from './verify/compare-shards.js';
export { VERIFICATION_DEFAULTS, type VerificationOptions } from './verify/verification.js';
