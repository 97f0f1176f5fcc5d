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
