// Decides whether a timer's job is in trouble, apart from a failed run. It is pure.
//
// No rule reads the wall clock. systemd knows when a timer is due, also after a suspend, a reboot or a change of the clock. So a job is
// overdue only if systemd will not start it, or cannot.
import type { Millis } from '@reknit/base';
import type { JobUnderWay, TimedJob } from './owner.js';

const MINUTE_MS: Millis = 60_000;
const HOUR_MS: Millis = 60 * MINUTE_MS;
/** One or two runs may have been trials without any work. */
const PAST_RUNS_MIN = 3;
/** A first backup may take a whole night. */
const WITHOUT_PAST_MS: Millis = 24 * HOUR_MS;
const TIMES_USUAL = 3;

export type JobTrouble =
  | { readonly kind: 'hangs'; readonly forMs: Millis; readonly longestMs: Millis | undefined }
  | { readonly kind: 'queued'; readonly forMs: Millis }
  | { readonly kind: 'timer-failed' | 'timer-inactive' | 'timer-elapsed' | 'stays-active'; readonly timer: string };

/**
 * A run hangs after three times the longest one on record. But a job that mostly finds nothing to do is slow when it has work, so
 * it gets an hour, unless it has held up three further runs before that.
 */
function runLimitMs({ pastMs, periodMs = HOUR_MS }: JobUnderWay): Millis {
  const leastMs =
    pastMs.length < PAST_RUNS_MIN ? WITHOUT_PAST_MS : Math.min(HOUR_MS, Math.max(MINUTE_MS, TIMES_USUAL * periodMs));
  return Math.max(leastMs, TIMES_USUAL * Math.max(0, ...pastMs));
}

/** A job may be ordered after another that takes hours, so it may wait until further runs are due. */
const queueLimitMs = ({ periodMs = WITHOUT_PAST_MS }: JobUnderWay): Millis => Math.max(MINUTE_MS, 2 * periodMs);

function whileUnderWay(run: JobUnderWay, nowMs: Millis): JobTrouble | undefined {
  const forMs = nowMs - run.sinceMs;
  if (run.isQueued) return forMs > queueLimitMs(run) ? { kind: 'queued', forMs } : undefined;
  if (forMs <= runLimitMs(run) || (run.mayBeDaemon && run.pastMs.length === 0)) return undefined;
  return { kind: 'hangs', forMs, longestMs: run.pastMs.length < PAST_RUNS_MIN ? undefined : Math.max(...run.pastMs) };
}

/** @param nowMs the monotonic clock, as `uptimeMs` reads it */
export function troubleOf({ timers, underWay, staysActive }: TimedJob, nowMs: Millis): JobTrouble | undefined {
  const dead = timers.find(({ state }) => state === 'failed' || state === 'inactive');
  if (dead !== undefined) return { kind: dead.state === 'failed' ? 'timer-failed' : 'timer-inactive', timer: dead.name };
  if (underWay !== undefined) return whileUnderWay(underWay, nowMs);
  const [first] = timers.filter(({ state, repeats }) => repeats && state !== 'off');
  if (first === undefined) return undefined;
  if (staysActive) return { kind: 'stays-active', timer: first.name };
  // A timer that counts from the last run goes on once any other has started the job.
  return timers.some(({ state }) => state === 'active') ? undefined : { kind: 'timer-elapsed', timer: first.name };
}
