// The timers of time-outs, retries and renewals. A late timer fires only after the sockets have been read, because the process has
// stalled and the answer that it waits for may have arrived meanwhile.
import type { Timer } from '../transport.js';

/** Above this delay `setTimeout` fires at once, so a longer wait, such as for a lease of months, uses several timers. */
const DELAY_MS_MAX = 2 ** 31 - 1;
/** A timer that is so late was held up: an ordinary turn of the loop is shorter. */
const HELD_UP_MS = 20;

export function after(delayMs: number, callback: () => void): Timer {
  const deadline = performance.now() + delayMs;
  let timer: NodeJS.Timeout;
  let afterReading: NodeJS.Immediate | undefined;
  let keepsAlive = true;
  const due = (): void => {
    if (performance.now() - deadline > HELD_UP_MS) afterReading = setImmediate(callback);
    else callback();
  };
  const wait = (rest: number): void => {
    const now = Math.min(rest, DELAY_MS_MAX);
    timer = setTimeout(() => (rest > now ? wait(rest - now) : due()), now);
    if (!keepsAlive) timer.unref();
  };
  wait(delayMs);
  return {
    cancel: () => {
      clearTimeout(timer);
      clearImmediate(afterReading);
    },
    unref: () => {
      keepsAlive = false;
      timer.unref();
    },
  };
}
