// Decides the next action for the current step of a rollout. Pure: it compares the step with a view of its instance.
//
// Nothing here depends on what an earlier agent has done about the step. An instance that is outdated is
// restarted, and one that is not is verified, so a new agent simply begins the step again.
import type { Millis } from '@reknit/base';
import type { SubjectStatus } from '@reknit/health';
import type { SpentJob } from '@reknit/model';
import type { DatabaseUpdate } from './components.js';
import { WHY_SPENT } from './jobs/job-runs.js';
import { isRemoval, isWriteCheck, type Step } from './record.js';

export interface StepView {
  /** What its supervisor is doing, which decides the order that fits. */
  readonly state: SubjectStatus['state'];
  /** The judge says that it serves, and no repair or order is under way. Only then does a step pass. */
  readonly isWell: boolean;
  /** Why it is down or not ready, as `status` says it. */
  readonly reason?: string | undefined;
  /** Describes the pause or the kill switch that holds it back. */
  readonly restraint?: string | undefined;
  readonly hasOpenIncident: boolean;
  readonly joining?: SubjectStatus['joining'];
  /** Its database takes writes, and a later step waits for it to join. */
  readonly mayJoinLater?: boolean | undefined;
  /** It is the last instance of its database in this rollout, and the database takes no writes. */
  readonly awaitsFirstWrite?: boolean | undefined;
  /** It is held back until a database that it depends on takes writes. */
  readonly awaitsDatabase?: boolean | undefined;
  readonly unlisted?: (NonNullable<SubjectStatus['unlisted']> & { readonly forMs: Millis }) | undefined;
  /** A later step removes an instance, whose requests this one may have to take over. */
  readonly precedesRemoval?: boolean | undefined;
  readonly isOwned?: boolean | undefined;
  /** It runs to its end instead of serving. */
  readonly isJob: boolean;
  readonly isOncePerFleet?: boolean | undefined;
  /** An operator has cancelled the rollout. */
  readonly isCancelled?: boolean | undefined;
  /** This rollout must not run the job, for this reason. */
  readonly spentJob?: SpentJob | undefined;
  /** Who has asked for its present start. */
  readonly startedBy?: string | undefined;
  /** Its process has yet to take up the declaration or the files. */
  readonly isOutdated: boolean;
  /** How it takes up its outdated fields, if it has any. */
  readonly update?: DatabaseUpdate | undefined;
  /** This agent has ordered the restart or the reload. */
  readonly isOrdered: boolean;
  /** The failure of the new declaration since the step began, if any. */
  readonly failure?: string | undefined;
  readonly soakMs: Millis;
  /** Its present process has lived through the soak. */
  readonly hasSoaked: boolean;
  /** The result of its probes, which the rollout runs itself. */
  readonly probes:
    | { readonly kind: 'unasked' | 'good' }
    | { readonly kind: 'bad'; readonly times: number; readonly detail: string };
  /** The probes are asked during the soak too, so that a failure does not wait for its end. */
  readonly isProbeDue: boolean;
  /** How long the new process has failed its probes without a break, if it fails them now. */
  readonly failingMs?: Millis | undefined;
  readonly failAfterMs: Millis;
  /** The time since the step began or the last restraint ended. */
  readonly ageMs: Millis;
  readonly limitMs: Millis;
}

export type Decision =
  | { readonly kind: 'wait'; readonly restraint?: string }
  | { readonly kind: 'remove' | 'reload' | 'reconfigure' | 'ask-probes' | 'cut-off' }
  /** `ifRefused: 'stop-first'` is for an instance that is not well: the change may be its cure, so it does not wait for a repair. */
  | { readonly kind: 'restart'; readonly ifRefused: 'fail' | 'stop-first' }
  | { readonly kind: 'finish'; readonly outcome: NonNullable<Step['outcome']>; readonly detail?: string };

/** The engine starts an instance within seconds once its dependencies are up. After this time something else holds it back. */
export const HELD_FOR_MS: Millis = 10_000;
/** With the back-off, this gives new probes about two seconds. The process served a moment ago, so it is not warming up. */
const BAD_ANSWERS_MAX = 4;

/** A replica may need a whole copy of a large database. */
const JOIN_WITHIN_MS: Millis = 6 * 3_600_000;

/** This covers the creation of a database and its first election. After it the rollout goes on, as it does past anything that is held. */
const FIRST_WRITE_WITHIN_MS: Millis = 60_000;

/** This allows for a slow reload and its first retries, however short `failAfter` is. */
const LISTED_WITHIN_MS: Millis = 20_000;

const WAIT: Decision = { kind: 'wait' };
const RESTART: Decision = { kind: 'restart', ifRefused: 'fail' };
const failed = (detail: string): Decision => ({ kind: 'finish', outcome: 'failed', detail });
const skipped = (detail: string): Decision => ({ kind: 'finish', outcome: 'skipped', detail });
const seconds = (ms: Millis): string => `${Math.round(ms / 100) / 10} s`;

export function reconcile(step: Step, view: StepView): Decision {
  if (view.restraint !== undefined) return { kind: 'wait', restraint: view.restraint };
  if (awaitsEarlierRun(step, view))
    return view.ageMs <= view.limitMs ? WAIT : failed(`its earlier run has not finished within ${seconds(view.limitMs)}`);
  if (isRemoval(step)) return remove(step, view);
  // A deploy only begins to watch what an owner runs. A rolling restart is an operator's order.
  if (view.isOwned && step.replaces === undefined) return { kind: 'finish', outcome: 'done' };
  if (isWriteCheck(step) && view.failure === undefined) return { kind: 'finish', outcome: 'done' };
  if (awaitsDatabase(step, view)) return WAIT;
  return (view.isJob ? withoutRun(step, view) : undefined) ?? leaveForLater(view) ?? bringUpToDate(step, view);
}

/** A replica that has a problem gets its usual time first, so that no program is changed for a rollout that is about to fail. */
function leaveForLater({ mayJoinLater, joining, failure, isOutdated, hasOpenIncident }: StepView): Decision | undefined {
  if (mayJoinLater !== true || joining?.isFailing !== false || failure !== undefined || isOutdated || hasOpenIncident)
    return undefined;
  return skipped(`it is verified after the programs that use its database (${joining.text})`);
}

/** The later steps may start programs that use a new database, and an order does not wait for their dependencies. */
function awaitsDatabase({ action, isRestoring, replaces }: Step, view: StepView): boolean {
  const { state, ageMs, failure, isCancelled, hasSoaked } = view;
  if (failure !== undefined || isRestoring || isCancelled || replaces !== undefined || ageMs >= FIRST_WRITE_WITHIN_MS)
    return false;
  if (state === 'held' && view.awaitsDatabase === true) return true;
  return action === 'start' && view.awaitsFirstWrite === true && (state === 'held' || (state === 'living' && hasSoaked));
}

/** Returns undefined unless the step of a job ends without running it. */
function withoutRun(step: Step, view: StepView): Decision | undefined {
  const { state, isOutdated, isCancelled, isOrdered, spentJob, ageMs, reason } = view;
  // Running the earlier version of a job, a migration for example, would not undo what the new one has done.
  if (step.isRestoring === true)
    return isCancelled && state === 'starting' && isOutdated
      ? { kind: 'cut-off' }
      : skipped('a job is not run again in a rollback');
  if (spentJob !== undefined && !isOrdered) return skipped(WHY_SPENT[spentJob]);
  // Its dependants must not take the new version without it.
  const isHeld = (state === 'held' || state === 'parked') && step.replaces === undefined && ageMs >= HELD_FOR_MS;
  return isHeld && view.isOncePerFleet ? failed(`it is held back (${reason ?? state})`) : undefined;
}

/** A migration that is cut off may leave half a schema. An operator's restart and the way back do not wait. */
const awaitsEarlierRun = (step: Step, { isJob, state, isOutdated, isOrdered }: StepView): boolean =>
  isJob &&
  state === 'starting' &&
  (isOutdated || isRemoval(step)) &&
  !isOrdered &&
  !step.isRestoring &&
  step.replaces === undefined;

function bringUpToDate(step: Step, view: StepView): Decision {
  if (view.failure !== undefined) return failed(view.failure);
  if (view.state === 'elsewhere') return skipped('it is not on this host');
  // Its copy was kept after the rollout began. It will not stream before an operator has chosen, so waiting is of no use.
  if (view.joining?.isKept === true && step.action !== 'probe')
    return step.isRestoring === true ? skipped('its copy is kept, and is left as it is') : failed(view.joining.text);
  const decision = (view.isOrdered ? undefined : order(step, view)) ?? verify(step, view);
  // The next instance of a database is not touched before this one is a replica again.
  const { joining } = view;
  const isSettled = decision.kind === 'finish' ? decision.outcome !== 'failed' && view.state !== 'parked' : view.state === 'held';
  if (joining !== undefined && isSettled && step.action !== 'probe')
    return view.ageMs <= (joining.isFailing ? view.failAfterMs : JOIN_WITHIN_MS) ? WAIT : failed(joining.text);
  if (decision.kind === 'finish' || view.ageMs <= view.limitMs) return decision;
  return failed(`it was not verified within ${seconds(view.limitMs)} (${view.reason ?? view.state})`);
}

/** Only a failed hand-over holds a removal back. */
const remove = ({ handsOver }: Step, { failure }: StepView): Decision =>
  handsOver === true && failure !== undefined ? failed(failure) : { kind: 'remove' };

/** Returns undefined if there is nothing to order. */
function order(step: Step, view: StepView): Decision | undefined {
  const { state, reason, isOutdated, ageMs } = view;
  // A rolling restart is an operator's order for each instance, so it starts one that is stopped or waits for an approval.
  if ((state === 'held' || state === 'parked') && step.replaces !== undefined) return RESTART;
  if (state === 'held' || state === 'parked')
    return ageMs < HELD_FOR_MS ? WAIT : skipped(`it is held back (${reason ?? state}), and takes the change when it starts`);
  if (state === 'finished') return orderFinished(step);
  if (step.action === 'probe') return undefined;
  if (state === 'waiting' || state === 'halted') return RESTART;
  return isOutdated ? orderUpdate(step, view) : undefined;
}

function orderUpdate({ action }: Step, { state, update, hasOpenIncident }: StepView): Decision {
  if (state === 'living' && update === 'reload' && action !== 'restart') return { kind: 'reconfigure' };
  if (state === 'living' && !hasOpenIncident) return action === 'reload' && update === undefined ? { kind: 'reload' } : RESTART;
  return state === 'living' || state === 'starting' ? { kind: 'restart', ifRefused: 'stop-first' } : WAIT;
}

function orderFinished({ action, isRestoring }: Step): Decision | undefined {
  if (action === 'start') return undefined;
  return action === 'restart' && isRestoring !== true ? RESTART : skipped('it has finished');
}

function verify(step: Step, view: StepView): Decision {
  const { action } = step;
  const { state, isWell, isJob, isOutdated, hasOpenIncident, hasSoaked, probes, failingMs, failAfterMs } = view;
  if (isOutdated) return WAIT;
  if (state === 'finished' && !hasOpenIncident) return { kind: 'finish', outcome: 'done' };
  if (isJob) return WAIT;
  if (failingMs !== undefined && failingMs >= failAfterMs)
    return failed(`its probes have failed for ${seconds(failAfterMs)} (rollout.failAfter): ${whyFailing(view)}`);
  if (state !== 'living') return WAIT;
  if (action === 'probe' && probes.kind === 'bad' && probes.times >= BAD_ANSWERS_MAX)
    return failed(`its probes fail: ${probes.detail}`);
  // Wrong probes must be found out before the engine restarts healthy instances because of them.
  if (action === 'probe' && probes.kind !== 'good') return { kind: 'ask-probes' };
  if (!isWell || !hasSoaked) return view.isProbeDue ? { kind: 'ask-probes' } : WAIT;
  return probes.kind === 'good' ? finishOnceListed(step, view) : { kind: 'ask-probes' };
}

/**
 * The next instance is not touched before the proxies use this one. A failing proxy fails only a step whose process replaces
 * another: the proxy may start after a new component, and on the way back the engine refuses to stop what it depends on.
 */
function finishOnceListed({ action, isRestoring }: Step, { unlisted, precedesRemoval, failAfterMs }: StepView): Decision {
  if (unlisted === undefined) return { kind: 'finish', outcome: 'done' };
  const detail = `it is not in every proxy: ${unlisted.text}`;
  const replacesAnother = action === 'restart' || precedesRemoval === true;
  if (unlisted.isFailing && (isRestoring === true || !replacesAnother)) return { kind: 'finish', outcome: 'done', detail };
  return unlisted.forMs < Math.max(failAfterMs, LISTED_WITHIN_MS) ? WAIT : failed(detail);
}

const whyFailing = ({ state, probes, reason }: StepView): string =>
  state === 'living' && probes.kind === 'bad' ? probes.detail : (reason ?? 'no answer yet');

/** Returns the time after which the step ends if nothing changes. Only the engine limits a stop, and nothing limits a pause. */
export function timeLeft(step: Step, view: StepView): Millis | undefined {
  const { ageMs, limitMs, failAfterMs, failingMs, unlisted } = view;
  const limits = [
    ...[HELD_FOR_MS, FIRST_WRITE_WITHIN_MS, JOIN_WITHIN_MS, failAfterMs, limitMs].map((ms) => ms - ageMs),
    failAfterMs - (failingMs ?? 0),
    Math.max(failAfterMs, LISTED_WITHIN_MS) - (unlisted?.forMs ?? 0),
  ];
  const after = (ms: Millis): StepView => ({
    ...view,
    ageMs: ageMs + ms,
    failingMs: failingMs === undefined ? undefined : failingMs + ms,
    unlisted: unlisted && { ...unlisted, forMs: unlisted.forMs + ms },
  });
  return limits.sort((a, b) => a - b).find((ms) => ms >= 0 && reconcile(step, after(ms + 1)).kind === 'finish');
}

/** Completes the words "waiting for". The text changes only when the cause does. */
export function describeWait(step: Step, view: StepView): string | undefined {
  if (view.restraint !== undefined) return undefined;
  if (!awaitsEarlierRun(step, view)) return describeOwnWait(step, view);
  const run = view.startedBy === undefined ? 'its earlier run' : `the run that ${view.startedBy} has started`;
  return `${run} to finish; to interrupt it:  reknit ${isRemoval(step) ? 'stop' : 'restart'} ${step.subject}`;
}

function describeOwnWait(step: Step, view: StepView): string | undefined {
  const { state, reason, isOrdered, isOutdated } = view;
  if (isRemoval(step) || state === 'stopping') return 'its process to exit';
  if (view.joining !== undefined && !isOutdated && (view.hasSoaked || view.joining.isFailing))
    return `it to catch up: ${view.joining.text}`;
  if (state === 'held' || state === 'parked') return `its start, which is held back: ${reason}`;
  if (isOutdated && !isOrdered) return undefined;
  if (view.isJob) return 'the job to finish';
  if (view.failingMs !== undefined) return `its probes to pass: ${whyFailing(view)}`;
  if (state !== 'living') return `it to be ready${reason === undefined ? '' : `: ${reason}`}`;
  if (awaitsDatabase(step, view)) return 'its database to take a write';
  if (view.hasSoaked && view.unlisted !== undefined) return `the proxies to use it: ${view.unlisted.text}`;
  return view.hasSoaked ? 'its verification' : `it to stay healthy for ${seconds(view.soakMs)}`;
}
