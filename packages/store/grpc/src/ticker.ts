// The ticker advances the timer wheel, but only while it has deadlines. After a stall of the event loop, answers and
// cancellations still lie in the sockets. They are read first, and only then do deadlines expire.
import type { Millis } from '@reknit/base';
import { Deadlines, TICK_MS } from './deadlines.js';

/** The `Clock` of a `Runtime` satisfies this interface. */
export interface TickerClock {
  /** The time is monotonic. */
  now(): Millis;
  after(delay: Millis, callback: () => void): { cancel(): void };
  /** Calls back once the pending input has been read. */
  soon(callback: () => void): void;
}

export class Ticker {
  readonly deadlines: Deadlines;
  readonly #clock: TickerClock;
  #timer: { cancel(): void } | undefined;

  constructor(clock: TickerClock) {
    this.#clock = clock;
    this.deadlines = new Deadlines(() => clock.now());
  }

  /** Must be called after a deadline may have been set. */
  wake(): void {
    if (this.#timer === undefined && this.deadlines.size > 0) this.#timer = this.#clock.after(TICK_MS, this.#due);
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  readonly #due = (): void => this.#clock.soon(this.#turn);

  readonly #turn = (): void => {
    if (this.#timer === undefined) return;
    this.stop();
    this.deadlines.advance();
    this.wake();
  };
}
