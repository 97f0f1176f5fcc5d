// Exponential back-off. It draws no random number: a caller that needs jitter adds its own.
import type { Millis } from './brand.js';

interface BackOff {
  readonly first: Millis;
  readonly max: Millis;
}

/** The pause after `earlierFailures` others: `first`, doubled for each of them, up to `max`. */
export const backOffMs = ({ first, max }: BackOff, earlierFailures: number): Millis =>
  Math.min(first * 2 ** earlierFailures, max);

/** For a caller that remembers its last pause instead of a count. */
export const nextBackOffMs = ({ max }: BackOff, lastMs: Millis): Millis => backOffMs({ first: lastMs, max }, 1);
