// Measures whether the observer itself was able to hear. A silence is counted in the observer's own running time, because
// while its loop stood still, answers lay unread in its sockets (Lifeguard: Dadgar, Phillips and Currey, 2018).
import type { Millis } from '@reknit/base';
import { OwnClock } from '@reknit/failure-detector';
import type { Clock, Timer } from '@reknit/runtime';

/** This is fine enough for the shortest useful time-outs. It ticks only while an answer is awaited. */
const TICK_MS: Millis = 50;
/** The observer must have been running for this share of a time-out, or the silence proves nothing. */
const PRESENT_SHARE_MIN = 0.8;

export class SelfWatch {
  readonly #clock: Clock;
  readonly #own: OwnClock;
  #timer: Timer | undefined;
  #awaited = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#own = new OwnClock(TICK_MS, TICK_MS, clock.now());
    this.#own.expect(Number.POSITIVE_INFINITY);
  }

  /** Stalls are left out of the own time from here until `stopWaiting`. */
  startWaiting(): void {
    if (this.#awaited++ > 0) return;
    this.#own.tick(this.#clock.now());
    this.#next();
  }

  stopWaiting(): void {
    if (--this.#awaited > 0) return;
    this.#timer?.cancel();
    this.#own.tick(this.#clock.now());
    this.#own.expect(Number.POSITIVE_INFINITY);
  }

  /** The observer's own time, in ms. */
  now(): Millis {
    return this.#own.own(this.#clock.now());
  }

  /** Whether a silence since then, in own time, was really as long as the time-out. */
  wasPresent(since: Millis, timeoutMs: Millis): boolean {
    return this.now() - since >= timeoutMs * PRESENT_SHARE_MIN;
  }

  /** This observer's recent lateness in milliseconds, which fades over time. */
  get lateMs(): Millis {
    return this.#own.recentLateness(this.#clock.now());
  }

  end(): void {
    this.#timer?.cancel();
  }

  #next(): void {
    this.#timer = this.#clock.after(TICK_MS, () => {
      this.#own.tick(this.#clock.now());
      this.#next();
    });
  }
}
