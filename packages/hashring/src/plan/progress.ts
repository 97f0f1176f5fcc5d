// Tracks a plan across restarts. Progress is one number. After a crash the current step may be partly done; its actions are
// idempotent, so it is repeated. If even the number is lost, `recognise` derives it from the voters.
import { refuse } from '../errors.js';
import type { Placement } from '../placement.js';
import { open, seal } from '../serialize.js';
import { applyAction } from './check.js';
import type { MovementPlan, PlanProgress, PlanStep } from './types.js';

const PLAN_FORMAT = 'reknit-movement-plan';
const PROGRESS_FORMAT = 'reknit-movement-progress';

export const startPlan = ({ id }: MovementPlan): PlanProgress => ({ plan: id, completed: 0 });

/** @returns the step to do now, or undefined if the plan is finished */
export function currentStep(plan: MovementPlan, progress: PlanProgress): PlanStep | undefined {
  requireSame(plan, progress);
  return plan.steps[progress.completed];
}

/** The result must be recorded durably before the next step begins. */
export function completeStep(plan: MovementPlan, progress: PlanProgress): PlanProgress {
  if (currentStep(plan, progress) === undefined) refuse('other-plan', 'this plan is done; there is no step to complete');
  return { plan: plan.id, completed: progress.completed + 1 };
}

/** Returns the placement at this progress. A new plan starts from it if this one is abandoned. */
export function placementAfter(plan: MovementPlan, progress: PlanProgress, from: Placement): Placement {
  requireSame(plan, progress);
  if (from.version !== plan.fromVersion)
    refuse('other-plan', `the plan starts from version ${plan.fromVersion}, the placement has ${from.version}`);
  const members = new Map(Array.from(from.keys, ([key, ids]) => [key, { voters: new Set(ids), learners: new Set<string>() }]));
  for (const { actions } of plan.steps.slice(0, progress.completed)) {
    for (const action of actions) {
      const one = members.get(action.key) ?? refuse('other-plan', `the placement lacks the key ${JSON.stringify(action.key)}`);
      applyAction(one, action);
    }
  }
  return { ...from, keys: new Map(Array.from(members, ([key, { voters }]) => [key, [...voters]])) };
}

/**
 * Derives the progress from the current voters. Each voter changes once in a plan, so it is the step after the last one whose
 * changes are all visible. Copies are not visible and are repeated.
 * @param votersOf returns a key's current voters
 */
export function recognise(plan: MovementPlan, votersOf: (key: string) => readonly string[]): PlanProgress {
  const shows = ({ actions }: PlanStep): boolean =>
    actions.every(({ kind, key, node }) => kind !== 'copy' && votersOf(key).includes(node) === (kind === 'add'));
  return { plan: plan.id, completed: plan.steps.findLastIndex(shows) + 1 };
}

export const serializePlan = (plan: MovementPlan): string => seal(PLAN_FORMAT, plan);
/** @throws 'foreign', 'later-format', 'damaged' */
export const deserializePlan = (text: string): MovementPlan => open<MovementPlan>(PLAN_FORMAT, text);
export const serializeProgress = (progress: PlanProgress): string => seal(PROGRESS_FORMAT, progress);
/** @throws 'foreign', 'later-format', 'damaged' */
export const deserializeProgress = (text: string): PlanProgress => open<PlanProgress>(PROGRESS_FORMAT, text);

function requireSame({ id, steps }: MovementPlan, { plan, completed }: PlanProgress): void {
  if (plan !== id) refuse('other-plan', `this progress belongs to plan ${plan}, not to ${id}`);
  if (!Number.isSafeInteger(completed) || completed < 0 || completed > steps.length)
    refuse('other-plan', `the plan has ${steps.length} steps; ${String(completed)} cannot be done`);
}
