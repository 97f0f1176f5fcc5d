// How much this node doubts itself: Lifeguard's local health multiplier (LHA-Probe). It rises with each sign that messages reach
// it late or that it answers too slowly, and falls with each successful probe. All its time-outs are multiplied by the score plus
// one, so a slow node gives others more time instead of accusing them.
import { assert } from '@reknit/base';

/** Lifeguard's value, which makes time-outs up to nine times as long. */
export const HEALTH_MAX = 8;

export class LocalHealth {
  readonly #max: number;
  #score = 0;

  /** @param max the highest score. With 0 the node never doubts itself, which is plain SWIM. */
  constructor(max: number = HEALTH_MAX) {
    assert(max >= 0, 'a score is not negative', () => max);
    this.#max = max;
  }

  /** 0 means healthy. */
  get score(): number {
    return this.#score;
  }

  get multiplier(): number {
    return this.#score + 1;
  }

  better(): void {
    this.#score = Math.max(0, this.#score - 1);
  }

  worse(): void {
    this.#score = Math.min(this.#max, this.#score + 1);
  }
}
