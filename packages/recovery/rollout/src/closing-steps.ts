// A change has succeeded only if what it has changed runs at its end. The other steps do not show that: an instance that is down gets
// none for a new probe, one that is held back is passed over, and a new database may never take a write. So each changed instance that
// is in doubt after the last of them gets a closing step, whose goal is that of `reknit up`.
//
// The failure of such a step does not lead back to the previous declaration, because the change need not be its cause, and may be a part
// of its cure.
import type { Millis } from '@reknit/base';
import { isWell, ownStateOf, type SubjectState, type SubjectStatus, serves } from '@reknit/health';
import type { Next, StepAttempt } from './attempt.js';
import type { Component } from './components.js';
import type { RolloutView } from './contract.js';
import { type Goal, type GoalFacts, newGoal, type Part, type RunAim } from './goals/goal.js';
import { advanceRun, PATIENCE_MS } from './goals/run-goal.js';
import { currentStep, type Rollout, type RolloutRecord, type Step } from './record.js';

const LOOK_EVERY_MS: Millis = 100;
const NOT_MEANT_TO_RUN: ReadonlySet<SubjectState> = new Set(['stopped', 'elsewhere', 'removed', 'finished'] as const);

/** Returns nothing for `up`, which has its own goal, and for a rollout that no command follows. */
export function planClosingSteps(view: RolloutView, { declaration, rollout }: RolloutRecord): readonly Step[] {
  if (rollout?.phase !== 'applying' || rollout.onFailure !== 'restore' || rollout.cancelledBy !== undefined) return [];
  if (rollout.isCatchUp === true || rollout.steps?.some(({ isClosing }) => isClosing) === true) return [];
  // A job that the change needs has had its step.
  const isChanged = ({ name, policy }: Component): boolean =>
    policy.oneShot !== true && rollout.changes.some(({ component, causes }) => component === name && causes.join() !== 'digest');
  return declaration.components.filter(isChanged).flatMap((component) => {
    const declared = view.rules.subjectsOf(component);
    const instances = view.status().subjects.filter(({ subject }) => declared.includes(subject));
    const lacksWrite =
      component.replication !== undefined &&
      !dependsOnOtherHosts(view, rollout) &&
      instances.every(({ writes }) => writes?.isVerified !== true);
    return instances
      .filter((each) => !NOT_MEANT_TO_RUN.has(ownStateOf(each)) && (lacksWrite || !(isWell(each) || isCatchingUp(each))))
      .filter((each) => rollout.steps?.some(({ subject, outcome }) => subject === each.subject && outcome === 'failed') !== true)
      .map(({ subject }): Step => ({ action: 'probe', subject, isClosing: true }));
  });
}

/** One host of a fleet is changed alone, so what it lacks may come with the change of the next. */
const dependsOnOtherHosts = ({ isInFleet }: RolloutView, { isOfFleet }: Rollout): boolean =>
  isInFleet === true && isOfFleet !== true;

const isCatchingUp = ({ joining }: SubjectStatus): boolean => joining !== undefined && !joining.isFailing && !joining.isKept;

/** Attempts all closing steps of a host. They share one goal, so that their time limits run side by side. */
export class ClosingAttempt implements StepAttempt {
  waitingFor: string | undefined;
  leftMs: Millis | undefined;
  readonly isPausing: undefined = undefined;
  readonly isDrained: boolean = false;
  readonly #aim: RunAim;
  readonly #record: () => RolloutRecord;
  #goal: Goal;
  #judgedAt: Millis;

  constructor({ now, isInFleet }: RolloutView, record: () => RolloutRecord) {
    const subjects = (record().rollout?.steps ?? []).flatMap(({ subject, outcome }) => (outcome === undefined ? subject : []));
    this.#aim = { kind: 'up', subjects, patienceMs: PATIENCE_MS[isInFleet === true ? 'inFleet' : 'alone'] };
    this.#goal = newGoal(this.#aim);
    this.#judgedAt = now;
    this.#record = record;
  }

  look(view: RolloutView): Next {
    const record = this.#record();
    const step = currentStep(record.rollout!)!;
    if (this.#goal.state === 'pending')
      this.#goal = advanceRun(this.#goal, this.#aim, factsOf(view, record), view.now - this.#judgedAt);
    this.#judgedAt = view.now;
    const part = this.#goal.parts.find(({ subject }) => subject === step.subject);
    if (part?.state !== 'pending') return { finished: { ...step, ...outcomeOf(part) } };
    this.waitingFor = part.reason === undefined ? 'it to run' : `it to run: ${part.reason}`;
    this.leftMs = this.#goal.leftMs;
    return { command: { kind: 'wait', for: 'instance', forMs: LOOK_EVERY_MS } };
  }

  answered(view: RolloutView): Next {
    return this.look(view);
  }

  /** The goal learns of an exit from the engine, which may start the instance again. */
  exited(): void {}
}

function outcomeOf(part: Part | undefined): Pick<Step, 'outcome' | 'detail' | 'rootCause' | 'next'> {
  if (part === undefined) return { outcome: 'skipped', detail: 'it is not on this host' };
  const { state, standing, reason = `it is ${standing}`, rootCause, next } = part;
  if (state === 'failed') return { outcome: 'failed', detail: reason, ...(rootCause && { rootCause }), ...(next && { next }) };
  return serves(standing) && part.reason === undefined ? { outcome: 'done' } : { outcome: 'skipped', detail: reason };
}

/** The goal has only instances of components, and no order. */
const factsOf = (view: RolloutView, { declaration, rollout }: RolloutRecord): GoalFacts => ({
  status: view.status(),
  components: declaration.components,
  isInFleet: dependsOnOtherHosts(view, rollout!),
  members: [],
  outdated: [],
  // An earlier step has checked each database that took writes before. One that took none may need several changes to be repaired.
  mayRefuseWrites: rollout!.changes.flatMap(({ kind, component }) => (kind === 'added' ? [] : (component ?? []))),
  isStoreServing: true,
  refusalOf: () => undefined,
  incident: () => undefined,
  latestIncidentOf: () => undefined,
  isAbandoned: () => false,
});
