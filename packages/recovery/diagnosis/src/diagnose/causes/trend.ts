// Tells steady growth from a step or a sawtooth, in constant space, over a minute as well as over a day.
import type { Millis } from '@reknit/base';

/** Each scale keeps the lowest value of each of its last periods, because garbage that is collected does not raise that. */
const PERIODS_MS: readonly Millis[] = [5000, 60_000, 15 * 60_000, 4 * 3_600_000];
const POINTS = 6;

export interface Growth {
  readonly since: number;
  readonly spanMs: Millis;
  readonly from: number;
  readonly to: number;
}

export class Trend {
  readonly #periodsMs: readonly Millis[];
  readonly #pointCount: number;
  readonly #scales: readonly { readonly at: number; value: number }[][];

  constructor(periodsMs: readonly Millis[] = PERIODS_MS, pointCount: number = POINTS) {
    this.#pointCount = pointCount;
    this.#periodsMs = periodsMs;
    this.#scales = periodsMs.map(() => []);
  }

  add(value: number, at: number): void {
    for (const [scale, points] of this.#scales.entries()) {
      const last = points.at(-1);
      // A timer may come a little early.
      if (last !== undefined && at - last.at < this.#periodsMs[scale]! - 500) last.value = Math.min(last.value, value);
      else if (points.push({ at, value }) > this.#pointCount) points.shift();
    }
  }

  /** Returns the growth on each scale on which every period has added its share, the longest first. */
  get growths(): readonly Growth[] {
    return this.#scales
      .flatMap((points) => {
        const [first, last] = [points[0], points[this.#pointCount - 1]];
        if (first === undefined || last === undefined || last.value <= first.value) return [];
        const stepMin = (last.value - first.value) / this.#pointCount / 4;
        const isSteady = points.every(({ value }, at) => at === 0 || value - points[at - 1]!.value >= stepMin);
        return isSteady ? [{ since: first.at, spanMs: last.at - first.at, from: first.value, to: last.value }] : [];
      })
      .reverse();
  }
}
