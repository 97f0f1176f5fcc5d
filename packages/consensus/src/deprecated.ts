// Earlier names of this package's exports. They stay so that existing programs keep compiling.
import {
  type ConfigurationEpoch,
  decodeConfigurationEpoch,
  type EpochEnd,
  encodeConfigurationEpoch,
  type MultiEpochLog,
  type ReconfigurableEffects,
  type ReconfigurableInput,
  ReconfigurableReplica,
  type ReconfigurableReplicaOptions,
  type ReconfigurableStatus,
} from './reconfiguration/index.js';

/** @deprecated Use `ReconfigurableReplica`. */
export type Succession = ReconfigurableReplica;

/** @deprecated Use `ReconfigurableReplica`. */
export const Succession: typeof ReconfigurableReplica = ReconfigurableReplica;

/** @deprecated Use `ReconfigurableReplicaOptions`. */
export type SuccessionOptions = ReconfigurableReplicaOptions;

/** @deprecated Use `ReconfigurableInput`. */
export type SuccessionInput = ReconfigurableInput;

/** @deprecated Use `ReconfigurableEffects`. */
export type SuccessionEffects = ReconfigurableEffects;

/** @deprecated Use `ReconfigurableStatus`. */
export type SuccessionStatus = ReconfigurableStatus;

/** @deprecated Use `ConfigurationEpoch`. */
export type Stage = ConfigurationEpoch;

/** @deprecated Use `EpochEnd`. */
export type StageEnd = EpochEnd;

/** @deprecated Use `MultiEpochLog`. */
export type GroupLog = MultiEpochLog;

/** @deprecated Use `encodeConfigurationEpoch`. */
export const encodeStage: typeof encodeConfigurationEpoch = encodeConfigurationEpoch;

/** @deprecated Use `decodeConfigurationEpoch`. */
export const decodeStage: typeof decodeConfigurationEpoch = decodeConfigurationEpoch;
