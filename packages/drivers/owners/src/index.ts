export { componentNameOf } from './component-names.js';
export { createOwners } from './create-owners.js';
export { type Discovery, discover, type FoundService } from './discover.js';
export { DEFAULT_HOST, DockerApi, isLocalHost } from './docker-api.js';
export { requireNoStop } from './docker-daemon.js';
export { containerClientIn, type DockerRun, isDetached, readDockerRun } from './docker-run-command.js';
export { addressesInEnv } from './env-addresses.js';
export { type JobTrouble, troubleOf } from './job-trouble.js';
export { LentPolicies, LOAN_FILE, readLoans } from './lent-policies.js';
export {
  type Lack,
  type OutputLine,
  type Owner,
  OwnerError,
  type OwnerKind,
  type OwnerOutcome,
  type Owners,
  type ServiceDeclaration,
  type ServiceEnd,
  type ServiceEvent,
  type ServiceExit,
  type ServiceHealth,
  type ServiceState,
  type TimedJob,
} from './owner.js';
export { cgroupOf, listenersSeenBy, listeningPortsOf, logFilesOf, pidsOf } from './service-processes.js';
export { type Environment, isService, nameOf, uptimeMs } from './systemctl.js';
export { variablesInFile } from './unit-declaration.js';
