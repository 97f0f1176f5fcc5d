// The durable side of LeaseTable. It tracks the lease changes since the last flush, and the rows that the next flush must remove.
import { ByteReader, ByteWriter } from '@reknit/base';
import { LEASES } from '../page-keys.js';
import type { PagesView, PageWrite } from '../pages.js';
import { extraCost, Slice, type Work } from '../slicing.js';
import { type LeaseRow, leaseRowKey, leaseRowWrite, type StoredLeaseRow, storedLeaseRows } from './lease-rows.js';

/** The memory that a change takes until it is flushed: the row and its slot in the map. */
const CHANGE_BYTES = 300;

export class LeaseLedger {
  readonly #salt: number;
  #changed = new PlaceMap<LeaseRow>();
  /** The flush that wrote each place's newest row. */
  readonly #flushOf = new PlaceMap<number>();
  /**
   * The keys of rows that are certainly superseded. They are packed, because the next flush may be far away. Older rows come before
   * the row that marks their removal, so that every prefix is safe.
   */
  #garbage = new ByteWriter();

  constructor(salt: number) {
    this.#salt = salt;
  }

  get bytes(): number {
    return this.#changed.size * CHANGE_BYTES;
  }

  /** Notes that a live row is stored, and which flush wrote it. */
  stored(row: LeaseRow, flush: number): void {
    this.#flushOf.set(row, flush);
  }

  /** Reads the stored rows and passes on the live ones, grouped by lease, each lease before its keys. */
  *read(view: PagesView, flush: number, live: (row: StoredLeaseRow) => void): Work<void> {
    const slice = new Slice();
    let before: LeaseRow | undefined;
    let gone: Uint8Array | undefined;
    for (const row of storedLeaseRows(view, Number.POSITIVE_INFINITY, this.#salt)) {
      if (slice.spend(costOf(row))) yield;
      // An unfinished flush has left this row behind.
      if (row.flush > flush) {
        this.#garbage.bytes(row.at);
        continue;
      }
      const newest = row.id !== before?.id || row.ordinal !== before.ordinal;
      if (newest && gone !== undefined) this.#garbage.bytes(gone);
      if (newest) gone = row.content.kind === 'gone' ? row.at : undefined;
      if (!newest) this.#garbage.bytes(row.at);
      else if (row.content.kind !== 'gone') live(row);
      before = row;
    }
    if (gone !== undefined) this.#garbage.bytes(gone);
  }

  /** A later change of the same place replaces an earlier one. */
  change(row: LeaseRow): void {
    this.#changed.set(row, row);
  }

  /** Returns the writes of the flush with this number. Only one flush runs at a time; later changes belong to the next. */
  take(flush: number): Iterable<PageWrite> {
    const removals = new ByteReader(this.#garbage.view());
    const rows = this.#changed.values();
    this.#changed = new PlaceMap();
    this.#garbage = new ByteWriter();
    return this.#writes(removals, rows, flush);
  }

  /** The rows are looked at as the flush goes on, because they may be a hundred thousand. */
  *#writes(removals: ByteReader, rows: Iterable<LeaseRow>, flush: number): Generator<PageWrite> {
    while (removals.remaining > 0) yield { table: LEASES, key: removals.bytesView(), value: undefined };
    for (const row of rows) {
      if (!this.#isNews(row)) continue;
      this.#supersede(row, flush);
      yield leaseRowWrite(row, flush, this.#salt);
    }
  }

  /** A row that was added and removed between two flushes is never written. */
  #isNews(row: LeaseRow): boolean {
    return row.content.kind !== 'gone' || this.#flushOf.get(row) !== undefined;
  }

  #supersede(row: LeaseRow, flush: number): void {
    const former = this.#flushOf.get(row);
    if (former !== undefined) this.#garbage.bytes(leaseRowKey(row.id, row.ordinal, former));
    if (row.content.kind !== 'gone') {
      this.#flushOf.set(row, flush);
      return;
    }
    this.#flushOf.delete(row);
    this.#garbage.bytes(leaseRowKey(row.id, row.ordinal, flush));
  }
}

const costOf = ({ content }: LeaseRow): number => 1 + (content.kind === 'key' ? extraCost(content.key.length) : 0);

/** A value for each place. The lease itself and its first key are found by the lease's id, which spares a string for each. */
class PlaceMap<Value> {
  /** These are for the ordinals 0, 1 and all others. */
  readonly #maps = [0, 1, 2].map(() => new Map<bigint | string, Value>());

  get size(): number {
    return this.#maps[0]!.size + this.#maps[1]!.size + this.#maps[2]!.size;
  }

  *values(): Generator<Value> {
    for (const map of this.#maps) yield* map.values();
  }

  get(row: LeaseRow): Value | undefined {
    return this.#mapOf(row).get(nameOf(row));
  }

  set(row: LeaseRow, value: Value): void {
    this.#mapOf(row).set(nameOf(row), value);
  }

  delete(row: LeaseRow): void {
    this.#mapOf(row).delete(nameOf(row));
  }

  #mapOf({ ordinal }: LeaseRow): Map<bigint | string, Value> {
    return this.#maps[Math.min(ordinal, 2)]!;
  }
}

const nameOf = ({ id, ordinal }: LeaseRow): bigint | string => (ordinal < 2 ? id : `${id}/${ordinal}`);
