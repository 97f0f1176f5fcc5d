// Judges whether a wall clock is right, by two comparisons that need no time server:
//
// - The monotonic clock of the same machine must have advanced by the same amount. A difference is a step of the wall
//   clock.
// - The clock must agree with the median of the other visible clocks, which a minority of wrong clocks cannot move.
//
// A step is reported for a minute only. A correction is a step too, so only the other clocks show whether it is wrong
// *now*.
import type { Millis } from '@reknit/base';
import { type ClockSignal, MONOTONIC_CLOCK } from '@reknit/model';

/** A slewed clock runs up to 0.05 % fast or slow, which is 30 ms in this time. */
const STEP_WINDOW_MS: Millis = 60_000;
/** This is far beyond slewing and the error of a reading over a network. Leases and certificates count in seconds. */
const CLOCK_OFF_MS: Millis = 500;
/** The window keeps one reading a second. Readings that come faster are thinned. */
const READINGS_MAX = 60;

export class WallStep {
  readonly #limitMs: Millis;
  #readings: { readonly now: Millis; readonly difference: number }[] = [];

  constructor(limitMs: Millis = CLOCK_OFF_MS) {
    this.#limitMs = limitMs;
  }

  /**
   * @param now the monotonic clock
   * @param wall the wall clock, read at the same moment
   * @param at the stamp of the signal
   */
  note({ now, wall }: { readonly now: Millis; readonly wall: Millis }, at: number): ClockSignal {
    const difference = wall - now;
    this.#readings = this.#readings.filter((reading) => now - reading.now < STEP_WINDOW_MS);
    const last = this.#readings.at(-1);
    if (last === undefined || now - last.now >= STEP_WINDOW_MS / READINGS_MAX) this.#readings.push({ now, difference });
    const offsetMs = difference - this.#readings[0]!.difference;
    return { kind: 'clock', at, offsetMs, against: MONOTONIC_CLOCK, off: Math.abs(offsetMs) > this.#limitMs };
  }
}

export interface ClockReading {
  readonly name: string;
  /** Its wall clock minus the reader's, at the moment of reading. */
  readonly offsetMs: number;
  /** The largest possible error, which is half of the round trip. */
  readonly uncertaintyMs: number;
}

/** If only two clocks differ, either could be the wrong one. */
const CLOCKS_MIN = 3;
const PEERS_MEDIAN = 'median of the peers';

/** Compares each clock with the median of all, itself included. Returns nothing if there are fewer than three clocks. */
export function againstMedian(
  readings: readonly ClockReading[],
  at: number,
  limitMs: Millis = CLOCK_OFF_MS,
): ReadonlyMap<string, ClockSignal> {
  if (readings.length < CLOCKS_MIN) return new Map();
  const middle = median(readings.map(({ offsetMs }) => offsetMs));
  const doubt = median(readings.map(({ uncertaintyMs }) => uncertaintyMs));
  return new Map(
    readings.map((reading) => {
      const offsetMs = reading.offsetMs - middle;
      const off = Math.abs(offsetMs) > limitMs + reading.uncertaintyMs + doubt;
      return [reading.name, { kind: 'clock', at, offsetMs, against: PEERS_MEDIAN, off }];
    }),
  );
}

function median(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  const middle = sorted.length >> 1;
  return sorted.length % 2 === 1 ? sorted[middle]! : (sorted[middle - 1]! + sorted[middle]!) / 2;
}
