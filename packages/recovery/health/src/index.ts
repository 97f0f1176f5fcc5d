export { type Account, accountOf, type Recorded } from './account.js';
export { type AccountRow, accountRows, sayAbout, tellsOfFailure } from './account-rows.js';
export { describeBriefly } from './brief.js';
export { restsOnOldError } from './conditions/ceased-errors.js';
export { calleesOf } from './conditions/changes.js';
export { joinClientEvidence, restsOnClients, standingFailures } from './conditions/client-evidence.js';
export {
  BACKUP_ID,
  causeChain,
  conditionId,
  conditionsNamed,
  describeCondition,
  describeHostLoss,
  describeState,
  type Health,
  type HealthCondition,
  type HostLoss,
  healthOf,
  type InstanceRole,
  isOfMachine,
  noticesAmong,
  nounOf,
  problemsAmong,
  type ScheduleFigures,
  warningsAmong,
} from './conditions/condition.js';
export { deriveConditions, localEvidence } from './conditions/derive.js';
export {
  ACTIVITIES,
  type AgentReport,
  type Alarm,
  type BackupEvidence,
  type CertificateEvidence,
  type ChangeReport,
  type DeclarationReport,
  type FallBackReport,
  type HealthEvidence,
  type HoldReport,
  type HostEvidence,
  type HostReport,
  isFresh,
  isInMaintenance,
  isReporting,
  type MemberAnswers,
  type MemberEvidence,
  type Problem,
  type ShardsReport,
  type StoreReport,
  type SubjectReport,
} from './conditions/evidence.js';
export { judgeSubject, type SubjectJudgement, stateOfPhase } from './conditions/judge.js';
export { isCurrent, reportOfLayout } from './conditions/keyspaces.js';
export { expiryAmong } from './conditions/machine/certificates.js';
export { conditionsOfMachine } from './conditions/machine/machine.js';
export { withKilledProcesses } from './conditions/machine/memory.js';
export { type Outage, outagesAfterStop } from './conditions/outlook.js';
export { weightOf } from './conditions/recurring-crashes.js';
export { markOf } from './conditions/revisions.js';
export { describeRole, withRoles } from './conditions/roles.js';
export type { AbsenceFacts, ProcessFacts, RoleHold, StopFacts, SubjectFacts } from './conditions/subject-facts.js';
export {
  encodeState,
  isElsewhere,
  isOnItsWay,
  isServing,
  type ReportedState,
  type SubjectHealth,
  type SubjectState,
  serves,
  shownStateIn,
  stateIn,
} from './conditions/subject-state.js';
export { noticesToShow, summarizeHealth } from './conditions/summary.js';
export { blamesOn, describeBlame, troubledCallees } from './conditions/suspects.js';
export type { Backend, FileReport, UpstreamsReport } from './conditions/upstreams-report.js';
export { Publisher } from './incidents/publisher.js';
export { type Chapter, chapterOf, type Mark, type Span } from './incidents/timeline.js';
export type { HeldRepair, IncidentChange, Need, Notice, PagerInput, PagerMemory, Subjects } from './pages/contract.js';
export { type PageChannel, PageDelivery } from './pages/delivery.js';
export { wordFirstLook } from './pages/first-look.js';
export { pageOfNotice } from './pages/openings.js';
export { wordPage } from './pages/page-text.js';
export { BLANK_PAGER_MEMORY, decidePages } from './pages/pager.js';
export { duePages, type Episodes, followEpisodes } from './pages/paging.js';
export { RefusalError, retryAfterOf } from './pages/refusal.js';
export { type EngineStatus, isFailedJob, isGivenUp, isReady, isWell, ownStateOf, type SubjectStatus, stateOf } from './status.js';
