export { combineDrivers } from './combine.js';
export { asRunnable, isStartedByAgent, type ProcessComponent, type ProcessOptions, type ProcessRollout } from './component.js';
export type { DeclarationRule, Objection, TargetHost } from './declaration-rule.js';
export {
  ADDRESS_VARIABLE,
  type ComponentKind,
  defineKind,
  KIND_ACTIONS,
  type KindAction,
  type KindCause,
  type KindContext,
  type KindResult,
  type ProcessFields,
} from './kind.js';
export { digestOf, type RunSettings, runSettingsOf } from './run-settings.js';
