// Calls a probe failing when a share of a window of time has failed, so that a few bad answers are no illness.
//
// Answers are weighed by the time that they stand for. A probe that times out is asked far less often than one that is
// refused at once, and counting answers would find a hang much later than an error.
import { assert, type Millis } from '@reknit/base';
import type { FailureShare } from './spec.js';

/** A run of good answers ends the failure once a probe that still fails would show such a run this rarely. */
const CHANCE_MAX = 0.05;
const SUCCESSES_MIN = 2;

interface Answer {
  readonly isBad: boolean;
  readonly forMs: Millis;
}

export class FailureWindow {
  readonly #limit: FailureShare;
  readonly #failuresMin: number;
  readonly #successes: number;
  /** The answers, oldest first. They cover the window, and are never fewer than could make it fail. */
  #answers: Answer[] = [];
  #failing = false;
  #badInARow = 0;
  #goodInARow = 0;

  /** @param failuresMin fewer bad answers never make it fail, however long they took */
  constructor(limit: FailureShare, failuresMin: number) {
    assert(limit.share > 0 && limit.share <= 1, 'a share is above 0 and at most 1', () => limit);
    this.#limit = limit;
    this.#failuresMin = failuresMin;
    this.#successes = Math.max(SUCCESSES_MIN, Math.ceil(Math.log(CHANCE_MAX) / Math.log(1 - limit.share)));
  }

  get failing(): boolean {
    return this.#failing;
  }

  get badInARow(): number {
    return this.#badInARow;
  }

  /** @param forMs the time that this answer stands for */
  note(reading: 'good' | 'bad', forMs: Millis): void {
    const isBad = reading === 'bad';
    this.#badInARow = isBad ? this.#badInARow + 1 : 0;
    this.#goodInARow = isBad ? 0 : this.#goodInARow + 1;
    if (this.#failing) {
      this.#failing = this.#goodInARow < this.#successes;
      return;
    }
    const coveredMs = this.#add({ isBad, forMs });
    if (!isBad) return;
    const bad = this.#answers.filter((answer) => answer.isBad);
    const share = timeOf(bad) / Math.max(coveredMs, this.#limit.overMs);
    this.#failing = bad.length >= this.#failuresMin && share >= this.#limit.share;
    // The answers of this outage must not turn the first bad answer after it into another one.
    if (this.#failing) this.#answers = [];
  }

  /** @returns the time that the kept answers cover */
  #add(answer: Answer): Millis {
    const answers = this.#answers;
    answers.push(answer);
    let coveredMs = timeOf(answers);
    while (answers.length > this.#failuresMin && coveredMs - answers[0]!.forMs >= this.#limit.overMs)
      coveredMs -= answers.shift()!.forMs;
    return coveredMs;
  }
}

const timeOf = (answers: readonly Answer[]): Millis => answers.reduce((sum, { forMs }) => sum + forMs, 0);
