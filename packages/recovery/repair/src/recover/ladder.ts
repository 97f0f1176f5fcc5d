// Computes where a plan stands and what comes next, without side effects. The progress is read from the incident's runs,
// so that an agent that takes over continues where the last one stopped.

import type { Action, Incident, Plan, StepRun } from '@reknit/model';

export interface StepMove {
  readonly kind: 'step';
  readonly step: number;
  readonly action: Action;
}

export type Move =
  | StepMove
  /** The whole rung is done, and the verification has to show whether it helped. */
  | { readonly kind: 'verify' }
  /** There is nothing more that could be tried. */
  | { readonly kind: 'end' };

/** The reach of a failure: the next rung may be tried, only rungs that act elsewhere may be, or only a human can help. */
export type Futility = 'rung' | 'here' | 'everywhere';

/** These actions do nothing at the subject's current location. */
const ELSEWHERE: ReadonlySet<Action> = new Set<Action>(['replace', 'relocate', 'unsafe-recover', 'page']);

export const firstMove = (plan: Plan): Move => moveTo(plan, 0, () => true);

/** Returns the move that follows once this step is done. */
export function afterSuccess(plan: Plan, step: number): Move {
  const next = plan.steps[step + 1];
  return next !== undefined && rungOf(plan, step + 1) === rungOf(plan, step)
    ? { kind: 'step', step: step + 1, action: next.action }
    : { kind: 'verify' };
}

/** Returns the move that follows once the rung of this step has proven futile. */
export function afterFutile(plan: Plan, step: number, futility: Futility = 'rung'): Move {
  const rung = rungOf(plan, step);
  const next = plan.steps.findIndex((_, at) => rungOf(plan, at) > rung);
  return next < 0 ? { kind: 'end' } : moveTo(plan, next, (action) => mayHelp(action, futility));
}

/** Returns the newest run of the current plan. Runs of superseded plans are ignored. */
export function lastRun({ plan, runs }: Pick<Incident, 'plan' | 'runs'>): StepRun | undefined {
  const last = runs.at(-1);
  return last !== undefined && last.attempt > (plan?.since ?? 0) ? last : undefined;
}

/** Returns the run that was begun and has no outcome yet. */
export function underWay(incident: Pick<Incident, 'plan' | 'runs'>): StepRun | undefined {
  const last = lastRun(incident);
  return last?.outcome === undefined ? last : undefined;
}

const rungOf = ({ steps }: Plan, step: number): number => steps[step]?.rung ?? 0;

const mayHelp = (action: Action, futility: Futility): boolean =>
  futility === 'rung' || (futility === 'here' ? ELSEWHERE.has(action) : action === 'page');

/** The first step of the first rung, from this one on, that can be tried. */
function moveTo(plan: Plan, from: number, allows: (action: Action) => boolean): Move {
  const step = plan.steps.findIndex(
    ({ skipped, action }, at) => at >= from && skipped === undefined && isFirstOfRung(plan, at) && allows(action),
  );
  const found = plan.steps[step];
  return found === undefined ? { kind: 'end' } : { kind: 'step', step, action: found.action };
}

const isFirstOfRung = (plan: Plan, step: number): boolean => step === 0 || rungOf(plan, step - 1) !== rungOf(plan, step);
