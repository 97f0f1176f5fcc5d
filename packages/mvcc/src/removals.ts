// The removals that a compaction has found, in an order that is fast to write and whose every prefix is safe.
//
// After a crash the compaction starts again from the records that are left. It finds a superseded version through the record that
// supersedes it and then through the version's own index entry. So the versions of one key go oldest first, each record before
// its index entry. A tombstone goes last, and its index entry before its record, which is what leads to it.
//
// Different keys need no order among each other. So the oldest versions of all keys go together, sorted by their places, then the
// second oldest, and so on. The position of a version in this sequence is its depth.
import { mainOfIndex, RECORDS, recordKey, subOfIndex } from './page-keys.js';
import type { PageWrite } from './pages.js';
import { SortedWrites } from './sorted-writes.js';

/** The phases within one depth. */
const Phase = { supersededRecord: 0, supersededEntry: 1, tombstoneEntry: 2, tombstoneRecord: 3 } as const;
const PHASES = 4;

export interface Version {
  readonly main: number;
  readonly sub: number;
}

export class Removals {
  readonly #writes = new SortedWrites();
  /** The versions that led to a removal, in rising order, and the depth of that removal. */
  readonly #mains: number[] = [];
  readonly #subs: number[] = [];
  readonly #depths: number[] = [];

  /** The number of writes that have not been taken. */
  get size(): number {
    return this.#writes.size;
  }

  get bytes(): number {
    return this.#writes.bytes + 3 * 8 * this.#mains.length;
  }

  /**
   * @param by the version that supersedes it. Calls come in the order of these.
   * @param place the superseded version's key in `table`
   */
  addSuperseded(by: Version, table: string, place: Uint8Array): void {
    const older = { main: mainOfIndex(place), sub: subOfIndex(place) };
    const depth = this.#depthFoundBy(older) + 1;
    this.#mains.push(by.main);
    this.#subs.push(by.sub);
    this.#depths.push(depth);
    this.#add(RECORDS, recordKey(older.main, older.sub), depth * PHASES + Phase.supersededRecord);
    this.#add(table, place, depth * PHASES + Phase.supersededEntry);
  }

  /**
   * Call it after `addSuperseded` for what the tombstone supersedes.
   * @param place its key in `table`, or undefined if only its record is left
   */
  addTombstone(tombstone: Version, table: string, place: Uint8Array | undefined): void {
    const depth = Math.max(this.#depthFoundBy(tombstone), 0);
    if (place !== undefined) this.#add(table, place, depth * PHASES + Phase.tombstoneEntry);
    this.#add(RECORDS, recordKey(tombstone.main, tombstone.sub), depth * PHASES + Phase.tombstoneRecord);
  }

  take(count: number): Iterable<PageWrite> {
    return this.#writes.take(count);
  }

  #add(table: string, key: Uint8Array, phase: number): void {
    this.#writes.add({ table, key, value: undefined }, phase);
  }

  /** Returns -1 if this version led to none of these removals. */
  #depthFoundBy({ main, sub }: Version): number {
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
