export {
  type ConfigurationEpoch,
  decodeConfigurationEpoch,
  type EpochEnd,
  encodeConfigurationEpoch,
} from './configuration-epoch.js';
export { type ControlMessage, decodeControl, encodeControl } from './messages.js';
export { ReconfigurableReplica } from './reconfigurable-replica.js';
export type * from './types.js';
