// Helpers for jobs that work in slices. A slice ends after a number of records. A large record counts as several, so that a slice
// over values of a megabyte takes no longer than one over values of a hundred bytes.
import type { Job } from './types.js';

const BYTES_PER_RECORD_LOG2 = 11;

/** A record up to this size counts as one. */
export const BYTES_PER_RECORD: number = 1 << BYTES_PER_RECORD_LOG2;

/**
 * Returns the cost beyond the first record.
 * @param bytes the bytes that are read, checked or copied for it
 */
export const extraCost = (bytes: number): number => bytes >>> BYTES_PER_RECORD_LOG2;

/** Wraps a result that was known at once, or whose work was too small to be sliced. */
export const finishedJob = <T>(result: T): Job<T> => ({ step: () => result, cancel: () => {} });

/** Work that yields between its slices. */
export type Work<T> = Generator<undefined, T>;

/** About two milliseconds of writing. */
const RECORDS_PER_SLICE = 500;

/** The budget of the current slice, which all parts of one piece of work share. */
export class Slice {
  #left = RECORDS_PER_SLICE;

  charge(records: number): void {
    this.#left -= records;
  }

  /** Returns true if the caller must yield now. The next slice then begins. */
  spend(records: number): boolean {
    this.#left -= records;
    if (this.#left > 0) return false;
    this.#left = RECORDS_PER_SLICE;
    return true;
  }
}

/** Runs all slices at once. */
export function finish<T>(job: Job<T>): T {
  try {
    for (;;) {
      const result = job.step();
      if (result !== undefined) return result;
    }
  } finally {
    job.cancel();
  }
}

export const atOnce = <T>(work: Work<T>): T => finish(new WorkJob(work, () => undefined));

/** Runs one slice of some work in each step. */
export class WorkJob<T> implements Job<T> {
  readonly #work: Generator<undefined, T | undefined>;
  #ended: (() => void) | undefined;

  /** @param ended called once, when the work has finished, failed or been cancelled */
  constructor(work: Work<T>, ended: () => void) {
    this.#work = work;
    this.#ended = ended;
  }

  step(): T | undefined {
    let done = true;
    try {
      const next = this.#work.next();
      done = next.done === true;
      return next.value;
    } finally {
      if (done) this.#end();
    }
  }

  cancel(): void {
    this.#work.return(undefined);
    this.#end();
  }

  #end(): void {
    this.#ended?.();
    this.#ended = undefined;
  }
}
