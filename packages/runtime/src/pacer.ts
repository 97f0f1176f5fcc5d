// Spreads work that comes in bursts over many turns of the event loop, so that timers and sockets are served in between.
// A little work runs at once. Beyond that each piece gets a turn of its own, which also bounds the promise jobs that follow from it.
import type { Millis } from '@reknit/base';
import type { Clock } from './clock.js';

/** A piece may look cheap and leave its cost to a promise job, so the pieces of a turn are counted as well as timed. */
const AT_ONCE_MAX = 4;
const SLICE_MS: Millis = 20;
/** A call to a server or a disk takes several turns. In this pause after each slice they pass quickly. It grows with an overrun. */
const REST_MS = { min: 4, max: 200 };

export class Pacer {
  readonly #clock: Clock;
  /** The queue whose turn is next comes first. None is empty. */
  readonly #queues: Map<string, (() => void)[]> = new Map();
  #slice: { readonly since: Millis; pieces: number } | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Runs the work within this call or later. The work of one queue keeps its order, and the queues take turns. */
  run(queue: string, work: () => void): void {
    if (this.#slice === undefined) {
      this.#slice = { since: this.#clock.now(), pieces: 0 };
      this.#clock.soon(() => this.#runNext());
    }
    if (this.#queues.size === 0 && this.#slice.pieces++ < AT_ONCE_MAX && !this.#isSliceOver()) return work();
    const waiting = this.#queues.get(queue) ?? [];
    waiting.push(work);
    this.#queues.set(queue, waiting);
  }

  #isSliceOver(): boolean {
    return this.#slice !== undefined && this.#clock.now() - this.#slice.since >= SLICE_MS;
  }

  #runNext(): void {
    const [next] = this.#queues;
    if (next === undefined) this.#slice = undefined;
    else if (this.#isSliceOver()) this.#rest();
    else {
      const [queue, waiting] = next;
      const work = waiting.shift();
      this.#queues.delete(queue);
      if (waiting.length > 0) this.#queues.set(queue, waiting);
      this.#clock.soon(() => this.#runNext());
      work?.();
    }
  }

  #rest(): void {
    const overrunMs = this.#clock.now() - (this.#slice?.since ?? 0) - SLICE_MS;
    this.#clock.after(Math.min(REST_MS.min + overrunMs / 2, REST_MS.max), () => {
      this.#slice = { since: this.#clock.now(), pieces: AT_ONCE_MAX };
      this.#runNext();
    });
  }
}
