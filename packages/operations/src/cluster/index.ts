export { storageFlagsOf } from '@reknit/config';
export { configuredSecret, readAgentConfig } from './agent-config.js';
export { findAgent, isAgentRunning, refuseAgentOfOtherContainer } from './agent-launcher.js';
export { askAgent, changeRestraints, instancesNamed, subjectsNamed, UnknownComponent } from './agent-request.js';
export { warningsOfAgent } from './agent-warnings.js';
export { awaitOwnName } from './await-own-name.js';
export { notesOnPages } from './check-pages.js';
export { findClusterWithSecret, type SecretOptions } from './cluster-secret.js';
export { type ClusterAccess, connectionOptions } from './connections.js';
export { chooseCopy, listCopies, planChoice } from './copies.js';
export { logInToDashboard } from './dashboard-login.js';
export { backUpDatabase, otherHostOfDatabase, restoreDatabase } from './database-backup.js';
export { databaseWarnings, describeUnreplicated } from './database-warnings.js';
export { checkingDefaultChoice } from './default-choice.js';
export {
  DATA_DEFAULT,
  deploymentIn,
  directoryOfFile,
  directoryToStart,
  namedDirectory,
  nearestDirectory,
  pathToStart,
  rememberTryHere,
} from './deployment.js';
export { withoutWrites } from './deprecated-writes.js';
export { planExec } from './exec.js';
export { warningsOfEtcd } from './existing-etcd.js';
export { type Explanation, explain } from './explain.js';
export { failedJobWarnings } from './failed-jobs.js';
export { clusterIn, type FoundCluster, findCluster, parseEndpoints } from './find-cluster.js';
export { hostAddressesOf } from './fleet-host.js';
export { findIncident, readIncidents, type Source, sourceNote } from './incident-source.js';
export { MAIN } from './installation.js';
export { withJoining } from './join-or-found.js';
export { keyspacePortsOf } from './keyspace-ports.js';
export { lastRefusal } from './last-refusal.js';
export { readLastUp } from './last-up.js';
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
} from './layout.js';
export { hasRunningPrograms } from './left-running.js';
export { isLed, type MemberRole, type MemberView, roleOf } from './members.js';
export { refuseMisreadings } from './misreadings.js';
export { NoDeployment, nearbyFile, nearbyFleetFolder } from './nearby-fleet.js';
export { databasesMeant } from './only-database.js';
export type { OrderKind } from './orders.js';
export { isDatabase } from './own-store.js';
export { placementFlagsOf } from './placement-flags.js';
export { NO_FILE, type PlanOptions, planUp } from './plan-up.js';
export { freeBlock, isFree } from './ports.js';
export { queryAgent, silentAgentSentence } from './query-agent.js';
export { requireLinux } from './require-linux.js';
export { failureOfChange, followRollout, isApplied, isCancelled, notRestarted } from './rollout-client.js';
export { acquireRunLock } from './run-lock.js';
export type { MemberScrub } from './scrub.js';
export { completeSettings, lineOf, readSettings, readSettingsFile } from './settings.js';
export { declaredAt, isComponentAt, type RemoteHost, refreshed, type Site, siteOf } from './site.js';
export { namedStartDeclaration, startDeclaration } from './start-declaration.js';
export { NO_LEADER, NothingStarts } from './start-failures.js';
export { withRecordedHosts, withRunningHomes } from './start-hosts.js';
export { type ClusterStatus, layoutIn, readStatus, subjectAt } from './status.js';
export { stopEvenIfMoved } from './stop-moved.js';
export { announceStopping } from './stop-time.js';
export { awaitStoppingAgent } from './stopping-agent.js';
export { type ClusterCallbacks, isAnythingRunning, livesOn, type OpenSettings, SupervisedCluster } from './supervised-cluster.js';
export { switchOver, unreplicatedBy } from './switchover.js';
export { type TaskLine, task } from './task.js';
export { type PagesOutcome, sendTestPages } from './test-pages.js';
