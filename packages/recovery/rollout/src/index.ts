export type { ChangedField, Component, ComponentRules, DatabaseUpdate, InstanceDrift, RolloutDriver } from './components.js';
export type { ApplyAnswer, ApplyRequest, Effect, Input, Progress } from './contract.js';
export { whyNoCopyStays } from './database-changes.js';
export { difference } from './difference.js';
export { RolloutExecutor, type RolloutJournal, type RolloutOptions } from './executor.js';
export { reportingExits, reportingKills } from './exits.js';
export { FleetController, type FleetControllerOptions, type KnownHost } from './fleet/controller.js';
export { FleetFollower } from './fleet/follower.js';
export type { FleetAnswer, FleetRequest, HostAnswers, HostOrder, WantedShare, WithdrawnRelease } from './fleet/protocol.js';
export { advanceGoal } from './goals/advance.js';
export { type Goal, type GoalFacts, newGoal, type OrderAction, type Part, type RunAim } from './goals/goal.js';
export { orderGoal } from './goals/order-goal.js';
export { describeWait } from './goals/run-goal.js';
export { JOB_WITHIN_MS } from './goals/subject-goal.js';
export { changedByStart, componentsInEffect } from './in-effect.js';
export { JobRuns, type SkippedJob, type StartCause, type VersionOfJob } from './jobs/job-runs.js';
export { isMigration } from './jobs/migrations.js';
export { type RunCause, RunRecorder } from './jobs/run-recorder.js';
export { findPortConflict, planSteps } from './plan-steps.js';
export {
  type Change,
  currentStep,
  drainedSubjects,
  type FleetRecord,
  failedClosingSteps,
  filesChangedBy,
  inheritedFrom,
  isChanging,
  isUnderWay,
  leavingSubjects,
  NO_STAMP,
  nameOfRollout,
  numberOf,
  outdatedIn,
  type Rollout,
  type RolloutPhase,
  type RolloutRecord,
  type Step,
} from './record.js';
export { isRollback, pinned, withRollbackCode } from './releases.js';
export { type PastRestart, type RestartFile, type RestartPlace, readRestarts } from './restarts/restart-book.js';
export { type RestartLane, type RestartOptions, Restarts } from './restarts/restarts.js';
export type { DeclaredJob, SchedulerPorts } from './schedules/ports.js';
export { Scheduler } from './schedules/scheduler.js';
export { Steadiness, type Unsteady } from './steadiness.js';
export { pauseOf } from './traffic.js';
