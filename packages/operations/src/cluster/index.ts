export { agentConfigOf, configuredSecret, readAgentConfig } from './agent-config.js';
export { findAgent, ONLY_NEW_EVENTS } from './agent-launcher.js';
export { askAgent, changeRestraints, requireComponent } from './agent-request.js';
export { isInEffect } from './change-outcome.js';
export { backupWarnings, checkBackupFiles } from './check-backup.js';
export { checkCertificate, rememberedTls } from './check-certificate.js';
export { notesOnPages, requireUsablePages } from './check-pages.js';
export { portIn, requireOwnAddress, sharedPorts, startRefusals } from './check-start.js';
export { type ClusterWithSecret, findClusterWithSecret, type SecretOptions } from './cluster-secret.js';
export { type ClusterAccess, connectionOptions, connectTo, getFrom, openTls } from './connections.js';
export { DATA_DEFAULT, deploymentIn, namedDirectory, nearestDirectory } from './deployment.js';
export { journalledInstances } from './earlier-runs.js';
export { refuseMissing, requireExecutables, withEnvFiles } from './executables.js';
export { raiseExternalAgents, readExternalAgents, type Upgrade } from './external-agents.js';
export { clusterIn, type FoundCluster, findCluster, parseEndpoints } from './find-cluster.js';
export { refuseOtherCluster, requireSameFleet } from './fixed-settings.js';
export { componentsOn, type FleetHost, hostAddressesOf, hostIn, isFixed } from './fleet-host.js';
export { evidenceOf } from './health-evidence.js';
export { readIncidents, type Source, sourceNote } from './incident-source.js';
export { MAIN } from './installation.js';
export { withJoining } from './join-or-found.js';
export { lastRefusal } from './last-refusal.js';
export { readLastUp } from './last-up.js';
export {
  cannotWrite,
  clientUrl,
  clientUrls,
  type HostAddress,
  isPerHost,
  isSecure,
  isSpread,
  LAYOUT_DEFAULTS,
  type Layout,
  type LayoutSettings,
  nodeDirectory,
  PROTOCOLS,
  type Protocol,
  peerUrl,
  planLayout,
  readLayout,
  refuseContradiction,
  requireUsableDirectory,
  secretPath,
  withNodePerHost,
} from './layout.js';
export { currentEndpoints, isLed, type MemberRole, type MemberView, readMembers, roleOf } from './members.js';
export { type OrderKind, whyUnfulfilled } from './order-outcome.js';
export { freeBlock, holderOf, inUse, isFree, isListenedOn, requireFreeForComponents, requireFreePorts } from './ports.js';
export { queryAgent, silentAgentSentence } from './query-agent.js';
export { restoreCluster } from './restore-cluster.js';
export { followRollout, outdatedAgent, sendDeclaration } from './rollout-client.js';
export { acquireRunLock } from './run-lock.js';
export { type MemberScrub, scrubMember } from './scrub.js';
export { completeSettings, lineOf, readReknit, readSettingsFile } from './settings.js';
export { announceStopping } from './stop-time.js';
export { storageFlagsOf } from './storage-flags.js';
export { type ClusterCallbacks, livesOn, type OpenSettings, SupervisedCluster } from './supervised-cluster.js';
export { unenforcedLimits } from './unenforced-limits.js';
