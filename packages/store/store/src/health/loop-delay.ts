// Measures how late this member's event loop runs. A single late tick is a garbage collection. A loop that is blocked often or
// for long keeps a leader from its work, although its heartbeats still flow in between.
//
// Only stalls count as lost time, and only while this process had the CPU. On an overloaded machine every member waits for the
// CPU, and none would lead better than another.
import type { Millis } from '@reknit/base';

/** The window slides in this many steps. */
const PIECES = 8;

interface Mark {
  readonly at: Millis;
  readonly lost: Millis;
}

export interface LoopDelayOptions {
  /** The intended time between ticks, unless `expect` says otherwise. */
  readonly tickEvery: Millis;
  /** A tick that is at least this late is a stall. */
  readonly stallMin: Millis;
  /** The period over which the share of lost time is measured. */
  readonly window: Millis;
  /** Returns this process's CPU time so far. Without it, every stall counts as the process's own. */
  readonly processorTime: (() => Millis) | undefined;
}

export class LoopDelay {
  readonly #tickEvery: Millis;
  readonly #stallMin: Millis;
  readonly #window: Millis;
  readonly #processorTime: (() => Millis) | undefined;
  /** The totals at the ends of the last steps, oldest first. There are at most PIECES + 1. */
  readonly #marks: Mark[];
  #dueAt: Millis;
  #processorAt: Millis;
  #lost: Millis = 0;

  constructor({ tickEvery, stallMin, window, processorTime }: LoopDelayOptions, now: Millis) {
    this.#tickEvery = tickEvery;
    this.#stallMin = stallMin;
    this.#window = window;
    this.#processorTime = processorTime;
    this.#dueAt = now + tickEvery;
    this.#processorAt = processorTime?.() ?? 0;
    this.#marks = [{ at: now, lost: 0 }];
  }

  /** The next tick is intended for then, be it sooner or later than `tickEvery` after the last one. */
  expect(at: Millis): void {
    this.#dueAt = at;
  }

  /** Returns how late this tick is, in ms. */
  tick(now: Millis): Millis {
    const late = Math.max(0, now - this.#dueAt);
    this.#dueAt = now + this.#tickEvery;
    const used = this.#used(late);
    if (late >= this.#stallMin) this.#lost += Math.min(late, used);
    if (now - this.#marks.at(-1)!.at >= this.#window / PIECES) this.#mark(now);
    return late;
  }

  /** Returns the share of the window lost in own stalls, from 0 to 1. Time before the start counts as not lost. */
  lostShare(): number {
    return Math.min(1, (this.#lost - this.#marks[0]!.lost) / this.#window);
  }

  /** Returns the CPU time used since the previous tick. */
  #used(late: Millis): Millis {
    if (this.#processorTime === undefined) return late;
    const before = this.#processorAt;
    this.#processorAt = this.#processorTime();
    return this.#processorAt - before;
  }

  #mark(now: Millis): void {
    this.#marks.push({ at: now, lost: this.#lost });
    // The newest mark at or before the window's beginning is where it begins.
    while (this.#marks.length > 2 && this.#marks[1]!.at <= now - this.#window) this.#marks.shift();
  }
}
