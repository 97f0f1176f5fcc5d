// An answer that may become large, from its first slice to its last. A small one finishes without queueing. A large one needs a
// share of the budget, and starts again if it had to wait for that.
import type { Job } from '@reknit/mvcc';
import type { AnswerBudget, Claimant } from '../answer-budget.js';
import { EtcdErrors } from '../errors.js';
import type { Served } from './serving.js';

export interface GrowingJob extends Job<Served> {
  /** The number of bytes that the job holds. */
  readonly bytes: number;
}

/** An unfinished answer below this size does not count against the budget. */
const SMALL_BYTES = 64 * 1024;

export class GrowingAnswer implements Job<Served | 'later'>, Claimant {
  readonly #budget: AnswerBudget;
  readonly #begin: () => GrowingJob;
  readonly #again: (answer: GrowingAnswer) => void;
  #job: GrowingJob | undefined;

  /** @param begin starts the job on the current state @param again schedules the answer again after 'later' */
  constructor(budget: AnswerBudget, begin: () => GrowingJob, again: (answer: GrowingAnswer) => void) {
    this.#budget = budget;
    this.#begin = begin;
    this.#again = again;
  }

  step(): Served | 'later' | undefined {
    if (!this.#budget.mayGrow(this)) return undefined;
    this.#job ??= this.#begin();
    const served = this.#job.step();
    if (served !== undefined) {
      // The bytes now belong to the transport, which frees them as they are sent.
      this.#job = undefined;
      this.#budget.leave(this);
      return served;
    }
    if (this.#job.bytes < SMALL_BYTES) return undefined;
    const claim = this.#budget.claim(this, this.#job.bytes);
    if (claim === 'granted') return undefined;
    this.#drop();
    return claim === 'later' ? 'later' : { ok: false, failure: EtcdErrors.tooManyRequests };
  }

  cancel(): void {
    this.#drop();
    this.#budget.leave(this);
  }

  admitted(): void {
    this.#again(this);
  }

  #drop(): void {
    this.#job?.cancel();
    this.#job = undefined;
  }
}
