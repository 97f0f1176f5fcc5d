// The observer's own time, which stands still while the observer does not run. Messages that arrived meanwhile lie unread in its
// sockets, so silence during that time is no evidence against anybody (Lifeguard: Dadgar, Phillips and Currey, 2018).
//
// This time never jumps. From the moment when a tick is due it waits for that tick, however late it comes.
import { assert, type Millis } from '@reknit/base';
import { FadingMax } from './fading-max.js';

/** The remembered worst lateness halves in this time. A process that was slow just now may be slow again. */
const HALF_LIFE: Millis = 1000;

export class OwnClock {
  readonly #tickEvery: Millis;
  readonly #tolerance: Millis;
  #dueAt: Millis;
  #lost: Millis = 0;
  readonly #recent = new FadingMax(HALF_LIFE);

  /**
   * @param tickEvery ms between ticks as intended
   * @param tolerance lateness in ms that is a timer's ordinary grain and not counted
   */
  constructor(tickEvery: Millis, tolerance: Millis, now: Millis) {
    assert(tickEvery > 0 && tolerance >= 0, 'ticks come after positive times', () => ({ tickEvery, tolerance }));
    this.#tickEvery = tickEvery;
    this.#tolerance = tolerance;
    this.#dueAt = now + tickEvery + tolerance;
  }

  /** The result is how late this tick is, in ms beyond the tolerance. */
  tick(now: Millis): Millis {
    const late = Math.max(0, now - this.#dueAt);
    this.#lost += late;
    this.#dueAt = now + this.#tickEvery + this.#tolerance;
    this.#recent.add(late, now);
    return late;
  }

  /** Announces the time of the next tick, which may be sooner or later than `tickEvery` after the last one. */
  expect(at: Millis): void {
    this.#dueAt = at + this.#tolerance;
  }

  /** Returns the observer's own time in ms: the clock's time minus all lateness. */
  own(now: Millis): Millis {
    return Math.min(now, this.#dueAt) - this.#lost;
  }

  /** Returns the worst recent lateness in ms, which fades over time. */
  recentLateness(now: Millis): Millis {
    return this.#recent.value(now);
  }

  /** The total lateness since the start in ms. It never falls. */
  get lost(): Millis {
    return this.#lost;
  }
}
