export {
  ACTIONS,
  type Action,
  type ActOutcome,
  actionsOf,
  type DataLoss,
  type Foresight,
  type Hook,
  isLeftOutByDefault,
  type Ladder,
  type Mode,
  type Order,
  type Policy,
  type Rung,
} from './actions.js';
export {
  commandByHand,
  commandInViewOf,
  describeChain,
  describeChoice,
  describeChoices,
  describeRootCause,
  lastWordsOf,
  namesIn,
  nextCommand,
  sayRootCause,
} from './advice.js';
export { type BaseFact, shiftedFacts } from './base-facts.js';
export type { Chain, Complaint, LastProgram } from './chain.js';
export { isFilePath, PROMPT_MS, type RecentChange, receivedAt, SETTLING_MS, SUSPECTED_MS, type Timeline } from './changes.js';
export { type Answer, type Check, FULL_VERIFICATION } from './check.js';
export type {
  ClientEvidence,
  ClientSource,
  ClientsFailed,
  ClientsServed,
  FailedClients,
  Treatment,
} from './client-evidence.js';
export type { Cause, Diagnosis, Finding, Hypothesis, Missing, Source } from './diagnosis.js';
export type {
  CompleteDriver,
  Driver,
  DriverAbilities,
  FenceOutcome,
  HookOutcome,
  OpenFiles,
  Probe,
  ProcessEnd,
  Relocates,
  Seen,
  StopOutcome,
} from './driver.js';
export { completeDriver, routeDriver } from './driver-defaults.js';
export {
  bareFacts,
  type Claim,
  type ContendedLock,
  type ContextFacts,
  describeExit,
  type Effort,
  type ExitMark,
  type ExitStatus,
  endedInOrder,
  type Facts,
  type Lag,
  type Neighbour,
  type PastExit,
  type PastIncident,
  type PeerVitals,
  type PeerVote,
  type QuorumView,
  type Reach,
  type Silence,
  sayExit,
  type Vitals,
} from './facts.js';
export { FAULT_NAMES, type FaultName, type Verdict } from './fault-names.js';
export type { FencingWatchdog } from './fencing-watchdog.js';
export { describeAge, describeMoments, formatBytes, formatSeconds, withLastWords } from './format.js';
export { FRESH_MS } from './freshness.js';
export {
  type Amendment,
  alarmedAt,
  amend,
  BACKUP_SUBJECT,
  type Boot,
  type Choice,
  CONDITION_KINDS,
  type DeployedRelease,
  enter,
  type Incident,
  type IncidentOpening,
  isAboutCondition,
  isAboutOutage,
  isClosed,
  isFailover,
  isFence,
  isFinal,
  isPhaseKind,
  isPlannedChange,
  type Mender,
  type Observer,
  openIncident,
  type Phase,
  type PhaseKind,
  type Plan,
  type PlanStep,
  type Reading,
  rootEvidenceOf,
  SHARDS_SUBJECT,
  type StepOutcome,
  type StepRun,
  sameBoot,
  sameProcess,
  type Times,
  verdictOf,
} from './incident.js';
export { INCIDENT_PREFIX, incidentId, incidentKey } from './incident-id.js';
export { type KeptFiles, keepsHost, NO_FILES, sayKeptFiles, UNKNOWN_FILES } from './kept-files.js';
export {
  certificateWarningMs,
  type DiskConsumer,
  type DiskReport,
  KILL_GAP_MS_MAX,
  KILL_KEPT_MS,
  KILL_LASTS_MS,
  KILLS_MAX,
  type MachineReport,
  type MemoryKills,
  type ServedCertificate,
} from './machine-report.js';
export type { MeasuredAnswer, MeasuredError, Measures } from './measures.js';
export { compareProgress, decodeIncident, encodeIncident, further } from './merge-incidents.js';
export type { OwnerReport, OwnerState } from './owner.js';
export { DROPOUTS_MIN, type Dropouts, OUTAGES_MIN, olderBy, type Series, seriesOf, withFailure } from './relapses.js';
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
} from './replication-driver.js';
export type { Integer, Name, OpenSet } from './report-fields.js';
export { RequestRefused } from './request-refused.js';
export type {
  CallSigns,
  CauseEvidence,
  CauseLocation,
  ChainLink,
  Examination,
  ExaminationRequest,
  HistorySample,
  LogEnd,
  OutgoingConnection,
  Outlook,
  ReportedCause,
  RootCause,
  Signs,
  SubjectNotice,
  Traffic,
} from './root-cause.js';
export { isNewer, isSuperseded, type JobVersion, type RunRecord, type SpentJob, withBegun, withFinished } from './run-record.js';
export {
  describeMoment,
  type EndedRun,
  type NextDue,
  RUN_LOST_MS,
  type Schedule,
  type ScheduledRun,
  type ScheduleReport,
  scheduledJobOf,
  subjectOfRuns,
} from './schedule.js';
export {
  badAmong,
  type ClockSignal,
  type DiskSpaceSignal,
  describeSignal,
  describeSlowness,
  isBadSignal,
  isFailingProbe,
  isStep,
  type LogSignal,
  type MetricSignal,
  MONOTONIC_CLOCK,
  type ProbeOutcome,
  type ProbeSignal,
  type Signal,
  STORE_ALARMS,
  type StoreAlarm,
  type StoreSignal,
  saySignal,
  signalKey,
  type VoteSignal,
} from './signal.js';
export { AgentsLevel } from './state/agents-level.js';
export type { ControllerRecord, KnownController } from './state/controller-record.js';
export { unpublishedIncidents } from './state/journal/backlog.js';
export { closedAt, shiftAtStart } from './state/journal/clock-shift.js';
export {
  type Decision,
  EVERYTHING,
  EXITS_MAX,
  type Halt,
  type JournalEntry,
  type Memory,
  type Page as HumanPage,
  type PageAudience,
  type PauseMark,
  type PlannedStopMark,
  recall,
  type SubjectEntry,
  type SubjectMemory,
  withEntry,
} from './state/journal/entries.js';
export { Journal } from './state/journal/journal.js';
export { FULL_BUDGET, type ModeMark, type RestartBudget } from './state/journal/marks.js';
export { expiredAmong, FINAL_MAX } from './state/journal/retention.js';
export { decisionOnWallClock, inStamp, onWallClock, withSkew } from './state/journal/wall-time.js';
export { agentKey, BACKUP_KEY, CONTROLLER_KEY, FLEET_KEY, LEVEL_KEY } from './state/keys.js';
export { Lease, repeatRounds } from './state/lease.js';
export { NO_STORE } from './state/no-store.js';
export {
  AGENT_KILLS_AT,
  type Ask,
  nextAsk,
  promisedByAllAt,
  STORE_LOST_AT,
  sameAsk,
  WATCHDOG_KILLS_AT,
} from './state/promises.js';
export { type BegunRun, type Run, RunBook, type RunEnd } from './state/run-book.js';
export {
  hasAlarm,
  isBeingRestored,
  isDown,
  isShort,
  type KeyspaceLayout,
  lacksMajority,
  type PlacedShard,
  type ShardClient,
  type ShardedStore,
  type ShardHolder,
  type ShardLayout,
  type ShardState,
  shardLossWithout,
  shardRiskWithout,
  shardsIn,
} from './state/shard-layout.js';
export { sharedRecords } from './state/shared-records.js';
export {
  type CallOptions,
  type Committed,
  type Condition,
  type KeyMark,
  type Keyspace,
  type KeyValue,
  type LeaseId,
  type MemberStatus,
  type PutIf,
  type StateHash,
  type StoreClient,
  StoreError,
  type Transaction,
  type Write,
} from './store-client.js';
export { componentOf, type StateName } from './subject.js';
