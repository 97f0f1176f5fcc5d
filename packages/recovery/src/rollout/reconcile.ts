// Decides the next action for the current step of a rollout. Pure: it compares the step with a view of its instance.
//
// Nothing here depends on what an earlier agent has done about the step. An instance that is outdated is
// restarted, and one that is not is verified, so a new agent simply begins the step again.
import type { Millis } from '@reknit/base';
import type { SubjectStatus } from '../engine/status.js';
import { isRemoval, type Step } from './record.js';

export interface StepView {
  readonly state: SubjectStatus['state'];
  /** Why it is down or not ready, as `status` says it. */
  readonly reason?: string | undefined;
  /** Describes the pause or the kill switch that holds it back. */
  readonly restraint?: string | undefined;
  readonly hasOpenIncident: boolean;
  /** It runs to its end instead of serving. */
  readonly isJob: boolean;
  /** Its process has yet to take up the declaration or the files. */
  readonly isOutdated: boolean;
  /** This agent has ordered the restart or the reload. */
  readonly isOrdered: boolean;
  /** The failure of the new declaration since the step began, if any. */
  readonly failure?: string | undefined;
  /** Its present process has lived through the soak. */
  readonly hasSoaked: boolean;
  /** The result of its probes, which the rollout runs itself. */
  readonly probes:
    | { readonly kind: 'unasked' | 'good' }
    | { readonly kind: 'bad'; readonly times: number; readonly detail: string };
  /** The time since the step began or the last restraint ended. */
  readonly ageMs: Millis;
  readonly limitMs: Millis;
}

export type Decision =
  | { readonly kind: 'wait'; readonly restraint?: string }
  | { readonly kind: 'remove' | 'reload' | 'ask-probes' }
  /** `ifRefused: 'stop-first'` is for an instance that is not well: the change may be its cure, so it does not wait for a repair. */
  | { readonly kind: 'restart'; readonly ifRefused: 'fail' | 'stop-first' }
  | { readonly kind: 'finish'; readonly outcome: NonNullable<Step['outcome']>; readonly detail?: string };

/** The engine starts an instance within seconds once its dependencies are up. After this time something else holds it back. */
export const HELD_FOR_MS: Millis = 10_000;
/**
 * With the back-off, these counts give a few seconds to a process that served a moment ago, and two minutes to one that
 * may still be warming up.
 */
const BAD_ANSWERS_MAX = { serving: 4, started: 20 };

const WAIT: Decision = { kind: 'wait' };
const RESTART: Decision = { kind: 'restart', ifRefused: 'fail' };
const failed = (detail: string): Decision => ({ kind: 'finish', outcome: 'failed', detail });
const skipped = (detail: string): Decision => ({ kind: 'finish', outcome: 'skipped', detail });

export function reconcile(step: Step, view: StepView): Decision {
  if (view.restraint !== undefined) return { kind: 'wait', restraint: view.restraint };
  if (isRemoval(step)) return { kind: 'remove' };
  if (view.failure !== undefined) return failed(view.failure);
  if (view.state === 'elsewhere') return skipped('it is not on this host');
  const decision = (view.isOrdered ? undefined : order(step, view)) ?? verify(step, view);
  if (decision.kind === 'finish' || view.ageMs <= view.limitMs) return decision;
  return failed(`it was not verified within ${Math.round(view.limitMs / 1000)} s (${view.reason ?? view.state})`);
}

/** Returns undefined if there is nothing to order. */
function order(step: Step, view: StepView): Decision | undefined {
  const { state, reason, isOutdated, hasOpenIncident, ageMs } = view;
  if (state === 'held' || state === 'parked')
    return ageMs < HELD_FOR_MS ? WAIT : skipped(`it is held back (${reason ?? state}), and takes the change when it starts`);
  if (state === 'finished') return orderFinished(step);
  if (step.action === 'probe') return undefined;
  if (state === 'waiting' || state === 'halted') return RESTART;
  if (!isOutdated) return undefined;
  if (state === 'living' && !hasOpenIncident) return step.action === 'reload' ? { kind: 'reload' } : RESTART;
  return state === 'living' || state === 'starting' ? { kind: 'restart', ifRefused: 'stop-first' } : WAIT;
}

/** Running the earlier version of a job, a migration for example, would not undo what the new one has done. */
function orderFinished({ action, isRestoring }: Step): Decision | undefined {
  if (action === 'start') return undefined;
  return action === 'restart' && isRestoring !== true ? RESTART : skipped('it has finished');
}

function verify({ action }: Step, { state, isJob, isOutdated, hasOpenIncident, hasSoaked, probes }: StepView): Decision {
  if (isOutdated) return WAIT;
  if (state === 'finished' && !hasOpenIncident) return { kind: 'finish', outcome: 'done' };
  if (state !== 'living' || isJob) return WAIT;
  if (probes.kind === 'bad' && probes.times >= BAD_ANSWERS_MAX[action === 'probe' ? 'serving' : 'started'])
    return failed(`its probes fail: ${probes.detail}`);
  // Wrong probes must be found out before the engine restarts healthy instances because of them.
  if (action === 'probe' && probes.kind !== 'good') return { kind: 'ask-probes' };
  if (hasOpenIncident || !hasSoaked) return WAIT;
  return probes.kind === 'good' ? { kind: 'finish', outcome: 'done' } : { kind: 'ask-probes' };
}
