// Runs a member's long work (large ranges, hashes) in slices of less than a millisecond, round-robin, a few in each turn of the
// event loop. Consensus and other input are handled between two turns, so a heartbeat or a small request never waits for more
// than one turn's slices. Turns are short because they take several times as long on an overloaded machine.
import type { Millis } from '@reknit/base';
import type { Clock } from '@reknit/runtime';
import { AnswerBudget } from './answer-budget.js';

/** One turn runs at most this many slices of large work. Most turns reach TURN_MAX first. */
const SLICES_PER_TURN = 8;
/** New work gets this many slices at once, so that small work finishes without waiting behind large work. */
const FIRST_SLICES = 4;
/** No further slice is begun in a turn that has taken so long: cold pages or a busy machine make some cost ten times what they should. */
const TURN_MAX: Millis = 2;

export interface SlicedWork {
  /** It must not throw. */
  step(): 'more' | 'done';
}

interface Waiting {
  readonly work: SlicedWork;
  begun: boolean;
}

export class Slices {
  /** Bounds the memory of the answers that this work builds. */
  readonly budget: AnswerBudget;
  readonly #clock: Clock;
  /** The work that has yet to run in this round, the next one last. */
  #waiting: Waiting[] = [];
  /** The work that continues in the next round. */
  #next: Waiting[] = [];
  #scheduled = false;
  /** The time spent on work that ran at once, since the last turn. */
  #spent: Millis = 0;

  constructor(clock: Clock, memoryShare: number = 1) {
    this.budget = AnswerBudget.ofShare(memoryShare);
    this.#clock = clock;
  }

  /**
   * The first slices run at once when nothing else waits, so that small work costs no turn. But thousands may ask for something
   * small within one: once they have taken as long as a turn of slices may, the others wait for the next.
   */
  add(work: SlicedWork): void {
    const begins = this.#idle && this.#spent < TURN_MAX;
    if (begins && this.#doAtOnce(work)) return;
    this.#next.push({ work, begun: begins });
    this.#schedule();
  }

  get #idle(): boolean {
    return this.#waiting.length === 0 && this.#next.length === 0;
  }

  #doAtOnce(work: SlicedWork): boolean {
    const begun = this.#clock.now();
    const state = this.#begin(work, begun + TURN_MAX - this.#spent);
    this.#spent += this.#clock.now() - begun;
    return state === 'done';
  }

  #begin(work: SlicedWork, endsBy: Millis): 'more' | 'done' {
    let state = work.step();
    for (let left = FIRST_SLICES - 1; left > 0 && state === 'more' && this.#clock.now() < endsBy; left--) state = work.step();
    return state;
  }

  #schedule(): void {
    if (this.#scheduled) return;
    this.#scheduled = true;
    this.#clock.soon(this.#turn);
  }

  readonly #turn = (): void => {
    this.#scheduled = false;
    this.#spent = 0;
    const endsBy = this.#clock.now() + TURN_MAX;
    let left = SLICES_PER_TURN;
    while (left > 0 && !this.#idle) {
      left -= this.#serveNext(endsBy);
      if (this.#clock.now() >= endsBy) break;
    }
    if (!this.#idle) this.#schedule();
  };

  /** Returns the number of slices used. Small work counts as none, because only the turn's time limits it. */
  #serveNext(endsBy: Millis): number {
    if (this.#waiting.length === 0) this.#beginRound();
    const next = this.#waiting.pop()!;
    const isNew = !next.begun;
    next.begun = true;
    const state = isNew ? this.#begin(next.work, endsBy) : next.work.step();
    if (state === 'more') this.#next.push(next);
    if (!isNew) return 1;
    return state === 'done' ? 0 : FIRST_SLICES;
  }

  #beginRound(): void {
    this.#waiting = this.#next.reverse();
    this.#next = [];
  }
}
