// The record of one change of the declaration, as plain data. It is kept in the agent's configuration, so that the next agent goes on
// with it, and it is what `reknit apply --json` prints: it holds names of fields and files, never their values.

import type { RootCause } from '@reknit/model';
import { componentOf, isFilePath } from '@reknit/model';
import type { ProcessIdentity } from '@reknit/runtime';
import { bare, type Component, type ComponentRules, type Declaration } from './components.js';

/** All that is durable. It is written as a whole, so its parts change together or not at all. */
export interface RolloutRecord<Declared extends Declaration = Declaration> {
  readonly declaration: Declared;
  readonly revision: number;
  readonly previous?: (Declared & { readonly revision: number }) | undefined;
  /** The latest rollout. */
  readonly rollout?: Rollout | undefined;
  /** This host's copy of the record of its fleet. */
  readonly fleet?: FleetRecord | undefined;
}

export interface FleetRecord extends Omit<RolloutRecord, 'fleet'> {
  readonly rollout: Rollout;
  readonly stamp: Stamp;
  /** The hosts that were away at some point of the rollout. They catch up after its end. */
  readonly missed: readonly string[];
  /** The digests of the components of this revision and of those that it has replaced, the newest first. */
  readonly digests: readonly string[];
}

/** Orders the records of a fleet. No part comes from the store, so the order holds when that is restored or emptied. */
export interface Stamp {
  readonly revision: number;
  /** A wall-clock time. It decides only if hosts that knew nothing of each other have used one number twice. */
  readonly madeAt: number;
  /** It rises with each controller. */
  readonly term: number;
  readonly sequence: number;
}

export const NO_STAMP: Stamp = { revision: 0, madeAt: 0, term: 0, sequence: 0 };

export const compareStamps = (a: Stamp, b: Stamp): number =>
  a.revision - b.revision || a.madeAt - b.madeAt || a.term - b.term || a.sequence - b.sequence;

export interface Change {
  readonly kind: 'added' | 'removed' | 'scaled' | 'refreshed' | 'reloaded' | 'restarted';
  /** This is absent if the change is about `pages`, `backup` or `watch`, which `causes` then names. */
  readonly component?: string;
  /** A host that is away or has refused a revision, and takes this one once it can. */
  readonly awaitedHost?: string;
  /** The instances that it starts, stops or touches. */
  readonly subjects: readonly string[];
  /** Fields as reknit.yaml names them, and paths of `config` files. */
  readonly causes: readonly string[];
  /** The instance counts of a `scaled` change. */
  readonly instances?: { readonly from: number; readonly to: number };
}

/** Returns the env files and `config` files whose edits these changes deploy. No rollback restores them. */
export const filesChangedBy = (changes: readonly Change[]): readonly string[] => [
  ...new Set(changes.flatMap(({ causes }) => causes.filter(isFilePath))),
];

export interface Step {
  /** `make-room` is a removal before the new declaration takes effect, for its port or its role. `probe` tries changed probes. */
  readonly action: 'make-room' | 'start' | 'restart' | 'reload' | 'probe' | 'remove';
  readonly subject: string;
  /** In the rollout of a fleet, this is the host that has finished the step. */
  readonly host?: string;
  /** In a restart that changes nothing, this names the process that must end. It is empty if there was none, or `UNSEEN`. */
  readonly replaces?: string;
  /** It removes an instance of a database that stays, so a primary hands its role over first, and a last copy is left running. */
  readonly handsOver?: true;
  /** An operator has confirmed that its switchover may lose what does not replicate. */
  readonly acceptsLoss?: true;
  /** The step ends with a verified write on this dataset. A `probe` that has one does nothing else. */
  readonly dataset?: string;
  /** Such a `probe` only finds out whether a changed instance runs in the end. Its failure leaves the declaration in force. */
  readonly isClosing?: true;
  /** It has only begun to watch a unit or a container. This is known once it has ended. */
  readonly isOwned?: true;
  /** It leads back to the previous declaration. */
  readonly isRestoring?: true;
  /** This is absent while the step is under way or still to come. */
  readonly outcome?: 'done' | 'skipped' | 'failed';
  /** Why it was skipped, or how it failed. */
  readonly detail?: string;
  /** The program's last output, without secrets, if the step failed. */
  readonly lastWords?: readonly string[];
  readonly rootCause?: RootCause;
  /** The command that leads on after a closing step has failed. */
  readonly next?: string;
  /** The step has ended while the instance was drained, and it has not been undrained since. */
  readonly isDrained?: true;
  /** The process that it stopped had not exited at the end of its grace, and was killed. */
  readonly wasKilled?: true;
}

export type RolloutPhase =
  | 'applying'
  | 'restoring'
  | 'applied'
  /** A step has failed, and the previous declaration runs again. */
  | 'restored'
  /** A step has failed, and there was nothing to go back to, or going back has failed too. */
  | 'failed'
  /** Everything was stopped meanwhile. */
  | 'interrupted';

export interface Rollout {
  /** The revision that it applies, or else its number among the restarts of its component. */
  readonly revision: number;
  /** It is an order to restart this component, and no revision. */
  readonly restartOf?: string;
  readonly by: string;
  /** `revision.rollback` marks a rollback. */
  readonly code?: string | undefined;
  readonly phase: RolloutPhase;
  /** The reaction to a failed step. `reknit up` runs the file that it is given, so it never goes back to another. */
  readonly onFailure: 'restore' | 'stop';
  readonly changes: readonly Change[];
  readonly cancelledBy?: string;
  /** Its steps are those of all hosts, and the controller says when each is attempted. */
  readonly isOfFleet?: true;
  /** It takes this host alone to a revision of the fleet that it has missed. */
  readonly isCatchUp?: true;
  /** It records that the engine has taken the changed programs back to what ran before. It has no steps. */
  readonly isFallBack?: true;
  /** The instances that earlier rollouts have left drained. */
  readonly drained?: readonly string[];
  /** The steps in order. They are absent if `reknit up` has asked for the rollout and the agent has not planned it yet. */
  readonly steps?: readonly Step[];
}

export const nameOfRollout = ({ revision, restartOf }: Pick<Rollout, 'revision' | 'restartOf'>): string =>
  restartOf === undefined ? `revision ${revision}` : `the restart of ${restartOf}`;

export const isUnderWay = (rollout: Rollout | undefined): boolean =>
  rollout?.phase === 'applying' || rollout?.phase === 'restoring';

export const currentStep = ({ steps = [] }: Rollout): Step | undefined => steps.find(({ outcome }) => outcome === undefined);

/** Returns the steps that have yet to change something. */
export const openSteps = (rollout: Rollout | undefined): readonly Step[] =>
  isUnderWay(rollout) ? (rollout?.steps ?? []).filter(({ outcome, isClosing }) => outcome === undefined && !isClosing) : [];

/** Its closing steps change nothing, so nothing has to wait for them. */
export const isChanging = (rollout: Rollout | undefined): boolean =>
  rollout !== undefined && isUnderWay(rollout) && currentStep(rollout)?.isClosing !== true;

/** Returns the steps of the changed instances that do not run, although the declaration is in force. */
export const failedClosingSteps = ({ phase, steps = [] }: Rollout): readonly Step[] =>
  phase === 'applied' ? steps.filter(({ outcome }) => outcome === 'failed') : [];

/** Returns the instances that a rollout of this host alone has yet to restart. */
export const outdatedIn = ({
  rollout,
  restraint,
}: {
  readonly rollout?: Rollout | undefined;
  readonly restraint?: string | undefined;
} = {}): readonly string[] =>
  rollout?.isOfFleet === true || restraint !== undefined
    ? []
    : openSteps(rollout).flatMap(({ subject, action }) => (action === 'restart' ? subject : []));

export const numberOf = (subject: string): number => Number(subject.slice(subject.lastIndexOf('-') + 1));

/** The declaration of a rollout that is still being applied was never verified, so it is nothing to go back to. */
export const verifiedOf = ({ declaration, revision, previous, rollout }: RolloutRecord): NonNullable<RolloutRecord['previous']> =>
  (rollout?.phase === 'applying' && rollout.onFailure === 'restore' && previous) || { revision, ...declaration };

export const processName = ({ pid, startTime }: ProcessIdentity): string => `${pid}.${startTime}`;

/** The instance's host did not answer when the restart was planned. The controller names the process before the step begins. */
export const UNSEEN = '?';

export const processToReplace = ({
  state,
  process,
}: {
  readonly state: string;
  readonly process?: ProcessIdentity | undefined;
}): string => (process !== undefined ? processName(process) : state === 'elsewhere' ? UNSEEN : '');

/** Returns the instances that this rollout, or an earlier one, has left out of their proxy. */
export function drainedSubjects({ drained = [], steps = [] }: Rollout): readonly string[] {
  const subjects = new Set(drained);
  for (const step of steps) {
    if (step.isDrained === true) subjects.add(step.subject);
    else if (hasUndrained(step)) subjects.delete(step.subject);
  }
  return [...subjects];
}

/** A finished start has run the undrain command, and a removed instance needs none. */
const hasUndrained = ({ action, outcome, isDrained }: Step): boolean =>
  outcome === 'done' && isDrained !== true && action !== 'probe' && action !== 'reload';

/** Returns the instances whose steps have undrained them between two records of a rollout. */
export function newlyUndrained(before: Rollout | undefined, after: Rollout | undefined): readonly string[] {
  if (before === after || !isUnderWay(before) || before?.revision !== after?.revision) return [];
  const ended = (before?.steps ?? []).filter(({ outcome }) => outcome !== undefined).length;
  return (after?.steps ?? []).slice(ended).flatMap((step) => (hasUndrained(step) ? step.subject : []));
}

export const isWriteCheck = ({ action, dataset }: Step): boolean => action === 'probe' && dataset !== undefined;

export const isRemoval = ({ action }: Step): boolean => action === 'remove' || action === 'make-room';

/** The instances that it has not stopped yet, though they are declared no more. */
export const leavingSubjects = (rollout: Rollout | undefined): readonly string[] =>
  (rollout?.steps ?? []).filter((step) => isRemoval(step) && step.outcome === undefined).map(({ subject }) => subject);

const isSameStart = (one: Step, other: Step): boolean =>
  one.action === 'start' && other.action === 'start' && one.subject === other.subject && one.isRestoring === other.isRestoring;

/** It repeats the start of a database's instance, as second-looks.ts plans it. */
export const isSecondLook = (step: Step, steps: readonly Step[]): boolean =>
  steps.slice(0, steps.indexOf(step)).some((earlier) => isSameStart(earlier, step));

/** Returns the second look of the first step that has no outcome. */
export function secondLookAhead(steps: readonly Step[]): Step | undefined {
  const [current, ...later] = steps.filter(({ outcome }) => outcome === undefined);
  return current && later.find((step) => isSameStart(current, step));
}

/** Returns the open steps for which dependants wait. */
export const awaitedSteps = (rollout: Rollout): readonly Step[] =>
  openSteps(rollout).filter((step) => !isSecondLook(step, rollout.steps ?? []));

/**
 * Whether a failure of the current step leaves the declaration in force. By a second look, programs may have used it for hours. But
 * an instance must not leave for a replica that has not come.
 */
export function leavesInForce(rollout: Rollout): boolean {
  const step = currentStep(rollout);
  if (step === undefined || step.isClosing === true) return step !== undefined;
  const isFollowed = rollout.phase === 'applying' && rollout.onFailure === 'restore' && rollout.isCatchUp !== true;
  const replacesAnother = leavingSubjects(rollout).some((subject) => componentOf(subject) === componentOf(step.subject));
  return isFollowed && !replacesAnother && isSecondLook(step, rollout.steps ?? []);
}

/** Gives the current step its outcome. An instance that is verified needs no second look. */
export function withOutcome(rollout: Rollout, finished: Step): Rollout {
  const spared = finished.outcome === 'done' ? secondLookAhead(rollout.steps ?? []) : undefined;
  const steps = (rollout.steps ?? []).filter((step) => step !== spared);
  const at = steps.findIndex(({ outcome }) => outcome === undefined);
  return { ...rollout, steps: at < 0 ? [...steps, finished] : steps.with(at, finished) };
}

/** Returns the rollout without its marks that this instance is drained. */
export function withUndrained({ drained = [], steps = [], ...rollout }: Rollout, subject: string): Rollout {
  const cleared = ({ isDrained: _, ...step }: Step): Step => step;
  const others = drained.filter((each) => each !== subject);
  const kept = steps.map((step) => (step.subject === subject ? cleared(step) : step));
  return { ...rollout, steps: kept, ...(others.length > 0 && { drained: others }) };
}

/** Returns what a new rollout takes over from the latest one. Without an undrain command an instance is the operator's concern. */
export function inheritedFrom(
  latest: Rollout | undefined,
  components: readonly Component[],
  rules: Pick<ComponentRules, 'subjectsOf'>,
): Pick<Rollout, 'drained'> {
  const undrainable = components
    .filter(({ rollout }) => rollout?.undrain !== undefined)
    .flatMap((each) => rules.subjectsOf(each));
  const drained = (latest === undefined ? [] : drainedSubjects(latest)).filter((subject) => undrainable.includes(subject));
  return drained.length === 0 ? {} : { drained };
}

/** Returns the record of the next revision. */
export function revised({ declaration, revision, fleet }: RolloutRecord, wanted: Declaration, rollout: Rollout): RolloutRecord {
  const next = { ...bare(wanted), ...(wanted.shares && { shares: wanted.shares }) };
  return { declaration: next, revision: revision + 1, previous: { revision, ...declaration }, rollout, ...(fleet && { fleet }) };
}
