// Which part of a service's output belongs to one invocation.
import type { Millis } from '@reknit/base';
import type { Invocation } from './invocations.js';

/** The owner may date the last lines of a process this much later than its exit. systemd waits twice as long before it starts the next process. */
const LATE_LINES_MS: Millis = 50;
/** A program may write before its owner has recorded the start, and a log may give its times in whole seconds. */
export const EARLY_LINES_MS: Millis = 1000;
/** At first sight, this much of the past may explain what is wrong. */
export const PAST = { lines: 200, ms: 60_000, fileBytes: 4096 };

/** Returns the moment after which the output is its own. The successful runs of a job lie unseen between two of its invocations. */
export function outputBegin({ after, since, end }: Invocation, of: 'service' | 'job', now: number): number {
  const startedAt = end?.startedAt;
  // The end of the one before may be dated by when it was noticed, and a start can have failed by then.
  if (after !== undefined && of === 'service')
    return Math.min(after + LATE_LINES_MS, (startedAt ?? Number.POSITIVE_INFINITY) - 1);
  return Math.max((end === undefined ? now : since) - PAST.ms, (startedAt ?? 0) - EARLY_LINES_MS);
}
