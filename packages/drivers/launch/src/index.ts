export { hasReference, readEnvFile, type Variables } from './env-file.js';
export { type Inherit, inheritingFrom, programDigestOf } from './inherited-variables.js';
export { type InstanceSlot, instantiate, type ProcessInstance } from './instantiate.js';
export {
  envFileEntries,
  fileLimitWarning,
  type Launch,
  launchObstacle,
  limitWarnings,
  prepareLaunch,
  spawnAs,
  withFileLimit,
} from './launch.js';
export { declaredSecretsOf, loginPasswordsOf, Secrets, secretsIn, type Variable } from './secrets.js';
export { findMissingProgram, isClosedTo, startObstacle, withAncestors } from './start-obstacle.js';
