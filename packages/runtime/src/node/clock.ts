// The machine's own clocks. A timer never fires early by `now()`. libuv counts whole milliseconds from the start of the loop's
// turn, so its timers may come a little too soon, and are then armed again. Delays are rounded up to keep that rare, because it
// wakes the process twice.
//
// A late timer fires only after the sockets have been read: the loop has stalled, and the answer that a time-out is waiting for
// may have arrived meanwhile.
//
// A member imports its timers, because an application's tests may replace the global ones with fakes that stand still.

import { performance } from 'node:perf_hooks';
import { clearImmediate, clearTimeout, setImmediate, setTimeout } from 'node:timers';
import type { Clock, Timer } from '../clock.js';

/** `setTimeout` fires at once for a longer delay, so longer waits are made of several timers. */
const DELAY_MS_MAX = 2 ** 31 - 1;
/** A timer that is this late was held up by a stall, because an ordinary turn of the loop is shorter. */
const HELD_UP_MS = 20;
/** The number of timers that wait for the sockets to be read. Later timers wait too, so that timers keep their order. */
let heldUp = 0;

class NodeTimer implements Timer {
  readonly #due: number;
  readonly #callback: () => void;
  #handle: NodeJS.Timeout;
  #afterReading: NodeJS.Immediate | undefined;

  constructor(delay: number, callback: () => void) {
    this.#due = performance.now() + delay;
    this.#callback = callback;
    this.#handle = this.#arm(delay);
  }

  cancel(): void {
    clearTimeout(this.#handle);
    if (this.#afterReading === undefined) return;
    clearImmediate(this.#afterReading);
    this.#afterReading = undefined;
    heldUp--;
  }

  #arm(delay: number): NodeJS.Timeout {
    return setTimeout(this.#expire, Math.min(Math.ceil(delay), DELAY_MS_MAX));
  }

  readonly #expire = (): void => {
    const left = this.#due - performance.now();
    if (left > 0) this.#handle = this.#arm(left);
    else if (left < -HELD_UP_MS || heldUp > 0) {
      heldUp++;
      this.#afterReading = setImmediate(this.#fireAfterReading);
    } else this.#callback();
  };

  readonly #fireAfterReading = (): void => {
    this.#afterReading = undefined;
    heldUp--;
    this.#callback();
  };
}

export function createNodeClock(): Clock {
  return {
    now: () => performance.now(),
    wall: () => Date.now(),
    after: (delay, callback) => new NodeTimer(delay, callback),
    soon: (callback) => {
      setImmediate(callback);
    },
  };
}
