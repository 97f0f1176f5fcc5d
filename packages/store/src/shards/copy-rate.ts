// A token bucket for the snapshots that a member sends to new replicas, so that they leave disk and network to the clients.
import type { Millis } from '@reknit/base';
import type { SendRate } from '../group/snapshots.js';

/** A waiting sender is ticked every 100 ms, and needs more than that much credit to reach the rate. */
const CREDIT_MAX: Millis = 200;
/** One record may be far larger than a piece. A longer pause after it would make the receiver give up. */
const DEBT_MAX: Millis = 2000;

export class CopyRate implements SendRate {
  readonly #bytesPerSecond: number;
  readonly #now: () => Millis;
  /** What has been sent would have taken until this time at the rate. */
  #paidUntil: Millis = Number.NEGATIVE_INFINITY;

  constructor(bytesPerSecond: number, now: () => Millis) {
    this.#bytesPerSecond = bytesPerSecond;
    this.#now = now;
  }

  allows(): boolean {
    return this.#paidUntil <= this.#now();
  }

  spend(bytes: number): void {
    const now = this.#now();
    const from = Math.max(this.#paidUntil, now - CREDIT_MAX);
    this.#paidUntil = Math.min(from + (1000 * bytes) / this.#bytesPerSecond, now + DEBT_MAX);
  }
}
