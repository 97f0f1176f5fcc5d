export { storageFlagsOf } from '@reknit/config';
export { findAgent, isAgentRunning, refuseAgentOfOtherContainer } from './agent/agent-launcher.js';
export {
  askAgent,
  type ChangedRestraints,
  changeRestraints,
  instancesNamed,
  subjectsNamed,
  UnknownComponent,
} from './agent/agent-request.js';
export { warningsOfAgent } from './agent/agent-warnings.js';
export { logInToDashboard } from './agent/dashboard-login.js';
export { componentsCalled, warnOfLacks } from './agent/owned-components.js';
export { queryAgent, silentAgentSentence } from './agent/query-agent.js';
export {
  declaredAt,
  instanceIfFound,
  isComponentAt,
  type RemoteHost,
  refreshed,
  type Site,
  scheduledJobAt,
  siteOf,
} from './agent/site.js';
export { type TaskLine, task } from './agent/task.js';
export { type PagesOutcome, sendTestPages } from './agent/test-pages.js';
export { notesOnPages } from './checks/check-pages.js';
export { freeBlock, isFree } from './checks/ports.js';
export { NO_LEADER, NothingStarts } from './checks/start-failures.js';
export { keepDeployed, refusalOf, type UnsafeSetting, unsafeSettingsIn } from './checks/unsafe-declarations.js';
export { inspectAgentStop, whyAgentStopLoses } from './databases/agent-stop-loss.js';
export { chooseCopy, listCopies, planChoice } from './databases/copies.js';
export { backUpDatabase, otherHostOfDatabase, restoreDatabase } from './databases/database-backup.js';
export { databaseWarnings, describeUnreplicated } from './databases/database-warnings.js';
export { databasesMeant } from './databases/only-database.js';
export { askForPasswords, differingPasswords, warningsOfPasswords } from './databases/passwords.js';
export { switchOver, unreplicatedBy } from './databases/switchover.js';
export { failedJobWarnings } from './deploy/failed-jobs.js';
export { failureOfChange, followRollout, isApplied, isCancelled, notRestarted } from './deploy/rollout-client.js';
export { findClusterWithSecret, type SecretOptions } from './deployment/cluster-secret.js';
export { type ClusterAccess, connectionOptions } from './deployment/connections.js';
export { checkingDefaultChoice } from './deployment/default-choice.js';
export {
  DATA_DEFAULT,
  deploymentIn,
  directoryOfFile,
  directoryToStart,
  namedDirectory,
  nearestDirectory,
  pathToStart,
  rememberTryHere,
} from './deployment/deployment.js';
export { clusterIn, type FoundCluster, findCluster, parseEndpoints } from './deployment/find-cluster.js';
export { noteOnGrowth } from './deployment/growth-record.js';
export { lastRefusal } from './deployment/last-refusal.js';
export { readLastUp } from './deployment/last-up.js';
export { NoDeployment, nearbyFile, nearbyFleetFolder } from './deployment/nearby-fleet.js';
export { requireLinux } from './deployment/require-linux.js';
export {
  commandToStartWatch,
  isOnlyRootWatching,
  isWatch,
  runningWatch,
  watchDirectory,
  watchingDeployment,
} from './deployment/running-watch.js';
export { configuredSecret, readAgentConfig } from './layout/agent-config.js';
export { hostAddressesOf } from './layout/fleet-host.js';
export { MAIN } from './layout/installation.js';
export { keyspacePortsOf } from './layout/keyspace-ports.js';
export {
  cannotWrite,
  clientUrl,
  clientUrls,
  hasCluster,
  LAYOUT_DEFAULTS,
  type Layout,
  nodeDirectory,
  PROTOCOLS,
  type Protocol,
  peerUrl,
  planLayout,
  privateMemberIn,
  readLayout,
  secretPath,
} from './layout/layout.js';
export { hasRunningPrograms } from './layout/left-running.js';
export { placementFlagsOf } from './layout/placement-flags.js';
export { completeSettings, lineOf, type ReadSettings, readSettings, readSettingsFile } from './layout/settings.js';
export { planExec } from './orders/exec.js';
export type { OrderKind } from './orders/orders.js';
export { stopEvenIfMoved } from './orders/stop-moved.js';
export { announceStopping } from './orders/stop-time.js';
export { awaitStoppingAgent } from './orders/stopping-agent.js';
export { awaitOwnName } from './start/await-own-name.js';
export { withJoining } from './start/join-or-found.js';
export { judgeStart } from './start/judge-start.js';
export { NO_FILE, type PlanOptions, planUp, type UpPlan } from './start/plan-up.js';
export { resumeTakeovers } from './start/resume-takeover.js';
export { acquireRunLock } from './start/run-lock.js';
export { deployedDeclaration, namedStartDeclaration, startDeclaration } from './start/start-declaration.js';
export { withRecordedHosts, withRunningHomes } from './start/start-hosts.js';
export {
  type ClusterCallbacks,
  isAnythingRunning,
  livesOn,
  type OpenSettings,
  SupervisedCluster,
} from './start/supervised-cluster.js';
export { type Explanation, explain } from './status/explain.js';
export { findIncident, readIncidents, type Source, sourceNote } from './status/incident-source.js';
export { type ClusterStatus, layoutIn, readStatus, subjectAt } from './status/status.js';
export { warningsOfEtcd } from './store/existing-etcd.js';
export { isLed, type MemberRole, type MemberView, roleOf } from './store/members.js';
export { isDatabase } from './store/own-store.js';
export type { MemberScrub } from './store/scrub.js';
