export { BACK_OFF_DEFAULTS, type BackOffOptions, restartDelay, spend } from './recover/back-off.js';
export {
  BRAKE_DEFAULTS,
  type BrakeQuestion,
  type BrakeSettings,
  brakesOn,
  DEFAULT_POLICY,
  type Kin,
  type PastRepair,
} from './recover/brakes.js';
export {
  allowsTrials,
  type Findings,
  hasTriedRestart,
  isOutside,
  isPlainProgram,
  mayCureItself,
  nextTrialAt,
  type OutsideCause,
  type Trial,
  WITHHELD_MS_MAX,
} from './recover/cause-rules.js';
export { chainAfter, complaintOf, isDueForTrial } from './recover/chain-rule.js';
export { fingerprintOf, isApproved, whatChanged } from './recover/fingerprint.js';
export { KillSwitch, type KillSwitchReader, type SwitchReading, type SwitchState } from './recover/kill-switch.js';
export {
  afterFutile,
  afterSuccess,
  type Futility,
  firstMove,
  lastRun,
  type Move,
  type StepMove,
  underWay,
} from './recover/ladder.js';
export { effectiveMode } from './recover/modes.js';
export { costsOf, describePlan, planFor } from './recover/plan.js';
export { RepairLock } from './recover/repair-lock.js';
export { type Pause, type Restraint, Restraints, restraintOfMode, restraintsIn, subjectOf } from './recover/restraint.js';
export {
  type Asker,
  approveCommand,
  COORDINATED,
  commandAfterStop,
  describeMaintenance,
  describeReasons,
  type HostView,
  type Intent,
  type Reason,
  type ReasonKind,
  reasonOf,
  reasonsBut,
  whyNot,
} from './recover/why-not.js';
export type { CheckContext, MemberEndpoint } from './verify/checks.js';
export { compareReplicas, type ReplicaComparison } from './verify/compare.js';
export { compareShards } from './verify/compare-shards.js';
export { ServiceWatch } from './verify/service-watch.js';
export {
  checksFor,
  VERIFICATION_DEFAULTS,
  type VerificationOptions,
  type VerificationOutcome,
  verify,
} from './verify/verification.js';
