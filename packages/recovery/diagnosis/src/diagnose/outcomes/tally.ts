// Counts one kind of line in each reading of a log, and tells how often it usually comes.
import type { Millis } from '@reknit/base';

/** This is ten minutes of steady output, and longer for a rare line, because a reading without one is not kept. */
const READINGS_MAX = 120;
/** The usual rate is taken of this many readings, and of the last few if those have fewer lines. */
const USUAL_READINGS = { all: 24, last: 6 };
/** Less than this is no regular output. */
const REGULAR = { readings: 3, count: 6, ms: 9000 };
/** A short spell of output may have been a job that is done, so it is missed for only this many times its own length. */
const MISSED_FOR = 60;
const MISSED_MS_MAX: Millis = 24 * 3_600_000;

export interface Reading {
  readonly at: number;
  readonly count: number;
}

export interface UsualOutput {
  readonly perMs: number;
  /** The mean time between two readings that had such a line. */
  readonly pauseMs: Millis;
  readonly lastAt: number;
}

const countOf = (readings: readonly Reading[]): number => readings.reduce((sum, { count }) => sum + count, 0);
/** The lines of the first reading were written at an unknown time before it. */
const rateOf = (readings: readonly Reading[]): number => countOf(readings.slice(1)) / (readings.at(-1)!.at - readings[0]!.at);

export class Tally {
  readonly #readings: Reading[] = [];

  get readings(): readonly Reading[] {
    return this.#readings;
  }

  get lastAt(): number {
    return this.#readings.at(-1)?.at ?? Number.NEGATIVE_INFINITY;
  }

  add(count: number, at: number): void {
    if (count <= 0) return;
    const same = at <= this.lastAt ? this.#readings.pop() : undefined;
    this.#readings.push({ at: same?.at ?? at, count: count + (same?.count ?? 0) });
    if (this.#readings.length > READINGS_MAX) this.#readings.shift();
  }

  clear(): void {
    this.#readings.length = 0;
  }

  /** Counts the lines that were read after `from`, and up to `to`. */
  between(from: number, to: number): number {
    return countOf(this.#readings.filter(({ at }) => at > from && at <= to));
  }

  /** Returns undefined unless the line came regularly before this moment, and would still be missed then. */
  usualBefore(moment: number): UsualOutput | undefined {
    const all = this.#readings.filter(({ at }) => at < moment);
    const past = all.slice(-USUAL_READINGS.all);
    if (past.length < REGULAR.readings || countOf(past.slice(1)) < REGULAR.count) return undefined;
    const lastAt = past.at(-1)!.at;
    const spanMs = lastAt - past[0]!.at;
    if (spanMs < REGULAR.ms || moment - lastAt > Math.min(MISSED_MS_MAX, MISSED_FOR * (lastAt - all[0]!.at))) return undefined;
    return {
      perMs: Math.min(rateOf(past), rateOf(past.slice(-USUAL_READINGS.last))),
      pauseMs: spanMs / (past.length - 1),
      lastAt,
    };
  }
}
