import type { Millis } from '@reknit/base';

export interface Timer {
  /** The callback is never called after this. It may be called more than once. */
  cancel(): void;
}

export interface Clock {
  /** Returns monotonic time since an arbitrary start. Decisions may rest on this time only. */
  now(): Millis;
  /** Returns wall-clock time since 1970. It may jump, so it is only for people and records. */
  wall(): Millis;
  after(delay: Millis, callback: () => void): Timer;
  /** Calls back at the end of this turn of the event loop, after the available input has been read. Batches are closed there. */
  soon(callback: () => void): void;
}

export const sleep = (clock: Pick<Clock, 'after'>, delay: Millis): Promise<void> =>
  new Promise((resolve) => void clock.after(delay, resolve));

/**
 * Returns the time until the clock shows the next multiple of `every`. Periodic work that waits for it shares its wake-ups, which cost
 * an idle process more than the work does. A moment less than a millisecond away counts as reached.
 */
export function untilMultiple(clock: Pick<Clock, 'now'>, every: Millis): Millis {
  const left = every - (clock.now() % every);
  return left < 1 ? left + every : left;
}
