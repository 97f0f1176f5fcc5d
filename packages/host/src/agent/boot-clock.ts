import { uptime } from 'node:os';
import type { Millis } from '@reknit/base';

/** The most that the time since boot was seen to be ahead of the monotonic clock. Only a suspend changes the true value, upwards. */
let aheadMs: Millis = Number.NEGATIVE_INFINITY;

/**
 * Returns the time since boot, including suspend, and never too much. Without /proc/uptime Node.js knows only its whole seconds,
 * which would take a third off a short lease. The monotonic clock then supplies the fraction, more exactly with each call.
 */
export function sinceBootMs(): Millis {
  const seconds = uptime();
  if (!Number.isInteger(seconds)) return seconds * 1000;
  const now = performance.now();
  aheadMs = Math.max(aheadMs, seconds * 1000 - now);
  return Math.min(now + aheadMs, seconds * 1000 + 999);
}
