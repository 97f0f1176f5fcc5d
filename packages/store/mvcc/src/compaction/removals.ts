// The removals that a compaction has found, in an order that is fast to write and whose every prefix is safe.
//
// After a crash the compaction starts again from the records that are left. It finds a superseded version through the record that
// supersedes it and then through the version's own index entry. So the versions of one key go oldest first, each record before
// its index entry. A tombstone goes last, and its index entry before its record, which is what leads to it.
//
// Different keys need no order among each other. So the oldest versions of all keys go together, sorted by their places, then the
// second oldest, and so on. The position of a version in this sequence is its depth. Only the order of a key's depths matters.
import { mainOfIndex, RECORDS, recordKey, subOfIndex } from '../page-keys.js';
import type { PageWrite } from '../pages.js';
import type { ReadView } from '../read-view.js';
import type { Version } from '../record-codec.js';
import { SortedWrites } from '../sorted-writes.js';

/** The phases within one depth. */
const Phase = { supersededRecord: 0, supersededEntry: 1, tombstoneEntry: 2, tombstoneRecord: 3 } as const;
const PHASES = 4;
/** The removals of one version take about 80 bytes, so this is enough for a third as many versions as there are keys. */
const COLLECTED = { bytesPerKey: 26, bytesMin: 32 * 1024 * 1024, bytesMax: 256 * 1024 * 1024 } as const;

/** Each collection may rewrite every page. So a larger state needs larger ones, or the cost of a removal would grow with it. */
export const collectedBytesFor = (keys: number): number =>
  Math.min(Math.max(keys * COLLECTED.bytesPerKey, COLLECTED.bytesMin), COLLECTED.bytesMax);

/** After 'full' the removals are written before the next step. After 'given-up' they must be dropped. */
export type ScanOutcome = 'more' | 'full' | 'ended' | 'given-up';

export interface RemovalScan {
  /** Works for one or two milliseconds. */
  step(readView: ReadView, removals: Removals): ScanOutcome;
}

export class Removals {
  readonly depths: Depths = new Depths();
  readonly #writes = new SortedWrites();
  readonly #bytesMax: number;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** The number of writes that have not been taken. */
  get size(): number {
    return this.#writes.size;
  }

  /** From 1 on, they take enough memory to be written. */
  get fullness(): number {
    return (this.#writes.bytes + this.depths.bytes) / this.#bytesMax;
  }

  /** @param place the superseded version's key in `table` */
  addSuperseded(table: string, place: Uint8Array, depth: number): void {
    this.#add(RECORDS, recordKey(mainOfIndex(place), subOfIndex(place)), depth * PHASES + Phase.supersededRecord);
    this.#add(table, place, depth * PHASES + Phase.supersededEntry);
  }

  /**
   * @param place its key in `table`, or undefined if only its record is left
   * @param depth at least that of the version which it supersedes
   */
  addTombstone(tombstone: Version, table: string, place: Uint8Array | undefined, depth: number): void {
    if (place !== undefined) this.#add(table, place, depth * PHASES + Phase.tombstoneEntry);
    this.#add(RECORDS, recordKey(tombstone.main, tombstone.sub), depth * PHASES + Phase.tombstoneRecord);
  }

  take(count: number): Iterable<PageWrite> {
    return this.#writes.take(count);
  }

  #add(table: string, key: Uint8Array, phase: number): void {
    this.#writes.add({ table, key, value: undefined }, phase);
  }
}

/** Counts depths for a scan that meets the versions of a key far apart. */
class Depths {
  /** The versions that led to a removal, in rising order, and the depth of that removal. */
  readonly #mains: number[] = [];
  readonly #subs: number[] = [];
  readonly #depths: number[] = [];

  get bytes(): number {
    return 3 * 8 * this.#mains.length;
  }

  /**
   * Returns the depth of the superseded version at this place of the index.
   * @param by the version that supersedes it. Calls come in the order of these.
   */
  add(by: Version, place: Uint8Array): number {
    const depth = this.foundBy({ main: mainOfIndex(place), sub: subOfIndex(place) }) + 1;
    this.#mains.push(by.main);
    this.#subs.push(by.sub);
    this.#depths.push(depth);
    return depth;
  }

  /** Returns -1 if this version led to none of these removals. */
  foundBy({ main, sub }: Version): number {
    let low = 0;
    let high = this.#mains.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const order = this.#mains[middle]! - main || this.#subs[middle]! - sub;
      if (order === 0) return this.#depths[middle]!;
      if (order < 0) low = middle + 1;
      else high = middle;
    }
    return -1;
  }
}
