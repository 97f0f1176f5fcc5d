// Follows the bytes or the inodes of one disk, and says whether they have run out or soon will. Each trouble ends at a better level than
// that at which it begins, so a disk at a threshold does not flap. Pure.
import type { Millis } from '@reknit/base';
import type { UsedOfLimit } from './facts.js';
import { type Growth, Trend } from './trend.js';

const HOUR_MS: Millis = 3_600_000;
const DAY_MS: Millis = 24 * HOUR_MS;
/** The last scale finds a disk that gains one kept dump each night. */
const PERIODS_MS: readonly Millis[] = [5000, 60_000, HOUR_MS / 4, 4 * HOUR_MS, DAY_MS];
/** A fast writer takes most of the room before the shortest of those scales has enough points. */
const BURST = { periodMs: 5000, points: 4 };
/** A trend is extrapolated to this many times the span over which it was seen, and no further than a long weekend. */
const HORIZON = { spans: 20, msMax: 3 * DAY_MS };
/** No backup writes for this long, so such growth needs no other sign. */
const LASTING_MS: Millis = 12 * HOUR_MS;
/** Growth that pauses for less than this goes on. */
const PAUSE_MS_MIN: Millis = 5 * 60_000;
/** A weekly job has run again by then. */
const PEAK_KEPT_MS: Millis = 8 * DAY_MS;
const NEARLY_FULL = 0.97;

export type DiskUnit = 'bytes' | 'inodes';

/** A share alone would not do: 3 % of a large disk is ample room. File systems refuse writes a little before the last block is used. */
const LEVELS: Readonly<Record<DiskUnit, (limit: number) => Readonly<Record<'full' | 'low', number>>>> = {
  bytes: (limit) => ({ full: Math.min(limit / 50, 16 * 2 ** 20), low: Math.min(limit / 20, 2 * 2 ** 30) }),
  inodes: (limit) => ({ full: 2, low: Math.min(limit / 20, 20_000) }),
};

export const hasRunOut = (unit: DiskUnit, { used, limit }: UsedOfLimit): boolean => limit - used <= LEVELS[unit](limit).full;

export interface Shortage {
  readonly trouble: 'full' | 'filling' | 'low';
  /** The time until it is full, while it grows steadily. */
  readonly leftMs?: Millis | undefined;
}

const timeLeft = ({ spanMs, from, to }: Growth, free: number): Millis => (free / (to - from)) * spanMs;

export class DiskHistory {
  shortage: Shortage | undefined;
  /** Since when hardly any of it has been free, however much that is. */
  nearlyFullSince: number | undefined;
  readonly #unit: DiskUnit;
  readonly #trend: Trend = new Trend(PERIODS_MS);
  readonly #burst: Trend = new Trend([BURST.periodMs], BURST.points);
  /** The most that was free in each hour of the last day. */
  #hours: { readonly at: number; free: number }[] = [];
  /** The least that was free since space was last freed. */
  #leastFree: number = Number.POSITIVE_INFINITY;
  /** What the disk has come down to before without harm, as it does in each backup. */
  #usualPeak: { readonly at: number; readonly free: number } | undefined;
  #fillingUntil: number = Number.NEGATIVE_INFINITY;
  #isLow = false;

  constructor(unit: DiskUnit) {
    this.#unit = unit;
  }

  add({ used, limit }: UsedOfLimit, at: number): void {
    const [free, { full, low }] = [limit - used, LEVELS[this.#unit](limit)];
    this.#trend.add(used, at);
    this.#burst.add(used, at);
    this.#noteRoom(free, at);
    this.#noteRelief(free, low, at);
    this.nearlyFullSince = used >= NEARLY_FULL * limit ? (this.nearlyFullSince ?? at) : undefined;
    this.#isLow = free <= (this.#isLow ? 2 * low : low);
    const isUnusual = this.#isBelowUsual(free, at);
    const hasLostRoom = isUnusual && this.#hasLostMostRoom(free, limit);
    const isShort = this.#isLow || hasLostRoom || (isUnusual && free <= 2 * low);
    const bursts = hasLostRoom ? this.#burst.growths.filter(({ from, to }) => to - from >= free) : [];
    const growth = [...bursts, ...this.#trend.growths].findLast(
      (each) =>
        (isShort || each.spanMs >= LASTING_MS) && timeLeft(each, free) <= Math.min(HORIZON.spans * each.spanMs, HORIZON.msMax),
    );
    if (growth !== undefined) this.#fillingUntil = at + Math.min(DAY_MS, Math.max(PAUSE_MS_MIN, growth.spanMs));
    if (free <= (this.shortage?.trouble === 'full' ? 2 * full : full)) this.shortage = { trouble: 'full' };
    else if (at < this.#fillingUntil) this.shortage = { trouble: 'filling', leftMs: growth && timeLeft(growth, free) };
    else this.shortage = this.#isLow ? { trouble: 'low' } : undefined;
  }

  #noteRoom(free: number, at: number): void {
    const last = this.#hours.at(-1);
    if (last !== undefined && at - last.at < HOUR_MS) last.free = Math.max(last.free, free);
    else this.#hours = [...this.#hours.filter((each) => at - each.at < DAY_MS), { at, free }];
  }

  /** Space that is freed ends the warning. Unless the disk had run low, it may fill that far again. */
  #noteRelief(free: number, low: number, at: number): void {
    const least = Math.min(this.#leastFree, free);
    const isRelieved = free - least >= Math.max(low, least / 2);
    this.#leastFree = isRelieved ? free : least;
    if (!isRelieved) return;
    this.#fillingUntil = Number.NEGATIVE_INFINITY;
    if (least > low && this.#isBelowUsual(least, at)) this.#usualPeak = { at, free: least };
    else if (this.#usualPeak !== undefined && least > low && least < 2 * this.#usualPeak.free)
      this.#usualPeak = { ...this.#usualPeak, at };
  }

  #isBelowUsual(free: number, at: number): boolean {
    const peak = this.#usualPeak;
    return peak === undefined || at - peak.at > PEAK_KEPT_MS || free < 0.75 * peak.free;
  }

  /** A backup looks like a runaway log until it stops, so only how far the growth has gone tells them apart. */
  #hasLostMostRoom(free: number, limit: number): boolean {
    return free <= limit / 4 && this.#hours.some((each) => free <= each.free / 3);
  }
}
