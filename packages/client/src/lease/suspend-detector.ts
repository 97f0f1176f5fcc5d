// Notices that the machine was suspended. The monotonic clock and all timers stand still meanwhile, but the wall clock goes on, and
// so do the leases on the server. A wall clock that is set forward looks the same and counts too, which errs on the safe side.
import type { Timer, Transport } from '../transport.js';

/** A holder that only listens to its signal learns of a suspension within this time after waking. */
const CHECK_EVERY_MS = 100;
/** Smaller differences are rounding, or the time between the two readings. */
const JUMP_MS_MIN = 20;

export class SuspendDetector {
  readonly #transport: Transport;
  readonly #listeners: Set<(suspendedMs: number) => void> = new Set();
  /** The wall clock minus the monotonic clock, as of the last jump. */
  #offset: number | undefined;
  #totalMs = 0;
  #timer: Timer | undefined;

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  /** Compares the clocks, and tells the listeners of a new suspension. Returns the length of all suspensions so far. */
  check(): number {
    if (this.#transport.wallNow === undefined) return 0;
    const offset = this.#transport.wallNow() - this.#transport.now();
    this.#offset ??= offset;
    const jumpMs = offset - this.#offset;
    if (Math.abs(jumpMs) < JUMP_MS_MIN) return this.#totalMs;
    this.#offset = offset;
    if (jumpMs > 0) {
      this.#totalMs += jumpMs;
      for (const listener of [...this.#listeners]) listener(jumpMs);
    }
    return this.#totalMs;
  }

  /** The clocks are compared regularly while anybody listens. Returns a function that removes the listener. */
  listen(listener: (suspendedMs: number) => void): () => void {
    this.#listeners.add(listener);
    if (this.#timer === undefined && this.#transport.wallNow !== undefined) this.#checkLater();
    return () => {
      this.#listeners.delete(listener);
      if (this.#listeners.size > 0) return;
      this.#timer?.cancel();
      this.#timer = undefined;
    };
  }

  #checkLater(): void {
    this.#timer = this.#transport.after(CHECK_EVERY_MS, () => {
      this.#checkLater();
      this.check();
    });
  }
}
