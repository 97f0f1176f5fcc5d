export type { PageSpec } from '@reknit/config';
export { type BackupSettings, isInS3 } from '@reknit/config';
export {
  type Change,
  currentStep,
  describeWait,
  drainedSubjects,
  failedClosingSteps,
  type Goal,
  inheritedFrom,
  isChanging,
  isUnderWay,
  nameOfRollout,
  newGoal,
  type OrderAction,
  orderGoal,
  type Part,
  type Rollout,
  type RunAim,
  type Step,
} from '@reknit/rollout';
export { lastResortOf } from '@reknit/store';
export { exposedSecretWarning, followSecretFile, nextSecretPath, previousSecretPath, SECRET_CACHE_MS } from '../secret-file.js';
export { judgeCertificateFiles } from '../tls/judge-files.js';
export { runAgentCommand } from './agent-command.js';
export { type AgentConfig, type GossipConfig, parseAgentConfig, withWatchSection } from './agent-config.js';
export { type AgentConnection, connectInProcess, type ModeSetting, type PauseScope } from './agent-connection.js';
export { AgentError, type AgentErrorCode, detailOf } from './agent-error.js';
export {
  agentLogPath,
  componentsDirectory,
  directoryHeldBy,
  isAgentOfOtherContainer,
  isSameDirectory,
  killSwitchPath,
  readAgentFile,
  readSecret,
  runsDirectory,
} from './agent-files.js';
export { openClusterTls } from './agent-tls.js';
export type { BackupReport } from './backup/duty.js';
export { backupCredentials } from './backup/secrets.js';
export { type CertificateCheck, type CertificateProblem, checkCertificates } from './certificate-check.js';
export { type ChannelResult, type PagesTest, testPages } from './channels/test-pages.js';
export { findPageProblems, pageSecrets } from './channels/values.js';
export type { ActionRequest, Dispatch, PrepareAction, TaskRequest } from './commands/entry.js';
export { hostsIn } from './commands/forward.js';
export type { LogQuery, ReadLogs } from './commands/log-lines.js';
export type { Operation, Progress, Work } from './commands/long-operations.js';
export { findIncident } from './commands/lookup.js';
export type { AgentStatus, DashboardLogin, Declared } from './commands/results.js';
export { connectAgent } from './connect-agent.js';
export { createAgent, type RunningAgent } from './create-agent.js';
export type { DashboardServer, DashboardSources, LoadDashboard } from './dashboard/listener.js';
export type { Grant } from './dashboard/tokens.js';
export { agentConfigPath, digestOfSource, writeConfigFile } from './desired/config-file.js';
export type { FleetReply } from './desired/fleet-messages.js';
export { componentsOfRevision, historyPath, type Revision, readHistory, readReleases, restartsIn } from './desired/history.js';
export {
  type InstanceName,
  instanceNamesPath,
  type KnownNames,
  knownNames,
  type RememberedNames,
  rememberNames,
} from './desired/instance-names.js';
export { type NamedRelease, nameOfRelease, type Release, releasesOf, type Withdrawal, withDeploy } from './desired/releases.js';
export type { ApplyAnswer, ApplyRequest, Declaration } from './desired/rollout.js';
export { areSameComponents } from './desired/same-components.js';
export type { RolloutReport } from './desired/specification.js';
export { withdrawnIn } from './desired/withdrawn.js';
export { whyFencingFails } from './guards/fencing-proof.js';
export { inheritanceIn, recordInheritingPrograms } from './inheritance.js';
export { hasKeeper, keeperEnvironment } from './keeper.js';
export { type LastKnown, readLastKnown } from './last-known.js';
export { machineSettingsOf } from './machine-checks.js';
export { checkFailedJobs, checkPrimaries, fileWarnings, graveRemovals, unenforcedLimits } from './plan/checks.js';
export {
  type ChangePlan,
  type Finding,
  isRefusal,
  type PlannedRelease,
  type PlanRefusal,
  type PlanRequest,
  type WantedChange,
} from './plan/contract.js';
export { describeStay, stayingInstancesIn } from './plan/places.js';
export { planChange } from './plan/planner.js';
export { checkWithdrawn } from './plan/releases.js';
export { fleetRevisions } from './plan/rollback.js';
export { sayUnknownComponent } from './plan/scale.js';
export { askHosts, componentsIn, type HostsAnswer, hostsOf, type Running, type Share } from './plan/shares.js';
export type { AgentPlatform } from './platform.js';
export { addressesIn, askForNames, type Peer, peerAt } from './remote/run-on-host.js';
export {
  addressIn,
  clientUrl,
  type HostAddress,
  initialCluster,
  type LayoutNode,
  layoutPath,
  peerUrl,
  placesOf,
  possibleClientUrls,
  sparesAmong,
} from './roster/member-places.js';
export { type Roster, type RosterHost, removalOf } from './roster/roster.js';
export { ownRemoval, rosterIn } from './roster/roster-keeper.js';
export { runAgent } from './run-agent.js';
export { schedulesDirectory } from './schedules.js';
export { isStopping, markStopping, type StopRequest, unmarkStopping } from './stop-mark.js';
export {
  isSuccessionForUpgrade,
  noteOlderCommand,
  readOlderCommand,
  readVersion,
  successionEnvironment,
  versionOf,
} from './succession.js';
export { componentFor, foundComponents, isIgnoredService, readFound } from './watch/found-services.js';
export { watchdogEnvironment, watchdogSuccessor } from './watchdog.js';
