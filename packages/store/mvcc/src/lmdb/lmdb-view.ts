// A view is one LMDB read transaction. Two things keep a read cheap: each table has one cursor for all its seeks,
// and a value that `get` finds is handed out as a view of lmdb's own buffer.
import { assert, EMPTY_BYTES } from '@reknit/base';
import type { Transaction } from 'lmdb';
import type { StoredState } from '../meta.js';
import type { PageRange, PagesView } from '../pages.js';
import type { PieceReader, ThreadReadableView } from '../snapshot.js';
import { LmdbCursor, noteValueBuffer } from './lmdb-cursor.js';
import { internalsOf, type Table } from './native.js';
import type { PageGuard, Roots } from './page-guard.js';

/** A range that has given so many entries is a scan: its pages are checked from its start on, whatever the budget says. */
const SCAN_ENTRIES = 32;

type Entry = readonly [key: Uint8Array, value: Uint8Array];

interface RangeOptions {
  start?: Uint8Array | undefined;
  end?: Uint8Array | undefined;
  reverse?: boolean;
  exclusiveStart?: boolean;
  inclusiveEnd?: boolean;
  readonly transaction: Transaction;
}

interface LmdbEntry {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** A member of lmdb's ranges that its type declarations omit. */
interface Seekable {
  iterate(): Iterator<LmdbEntry>;
}

export class LmdbView implements ThreadReadableView {
  readonly #tables: ReadonlyMap<string, Table>;
  readonly #transaction: Transaction;
  readonly #getOptions: { readonly transaction: Transaction };
  readonly #cursors = new Map<string, LmdbCursor>();
  readonly #closed: () => void;
  readonly #guard: PageGuard;
  readonly #roots: Roots;
  #open = true;

  constructor(tables: ReadonlyMap<string, Table>, transaction: Transaction, guard: PageGuard, roots: Roots, closed: () => void) {
    this.#guard = guard;
    this.#roots = roots;
    this.#tables = tables;
    this.#transaction = transaction;
    this.#getOptions = { transaction };
    this.#closed = closed;
  }

  get damageKnown(): boolean {
    return this.#guard.damaged;
  }

  get(name: string, key: Uint8Array): Uint8Array | undefined {
    this.#checkLookUp(name, key);
    return this.#valueOf(name, key);
  }

  first(name: string, range: PageRange): Entry | undefined {
    if (range.reverse === true || range.to !== undefined) return firstOf(this.range(name, range));
    const from = range.from ?? FIRST_KEY;
    this.#checkLookUp(name, from);
    const cursor = this.#cursor(name);
    const key = cursor.seek(from, range.keysOnly !== true);
    if (key === undefined) return undefined;
    if (range.keysOnly === true) return [key, EMPTY_BYTES];
    // A search can miss a key of a damaged page. The empty value then fails its checksum.
    return [key, cursor.value() ?? this.#valueOf(name, key) ?? EMPTY_BYTES];
  }

  range(name: string, range: PageRange): IterableIterator<Entry> {
    if (range.direct === true) return this.#guard.entries(this.#roots, name, new Uint8Array(range.from ?? FIRST_KEY), range.to);
    const options = rangeOptions(range, this.#transaction);
    const leaves = this.#guard.leaves(this.#roots, name, new Uint8Array(range.from ?? FIRST_KEY));
    const checked = range.verified === true || this.#guard.affords(name) ? nextLeaf(leaves) : undefined;
    return new EntryIterator(seekable(this.#table(name), options).iterate(), leaves, checked);
  }

  readInThread(state: StoredState, bytes: number): PieceReader | undefined {
    return this.#guard.readInThread(this.#roots, state, bytes);
  }

  close(): void {
    for (const cursor of this.#cursors.values()) cursor.close();
    this.#cursors.clear();
    this.#open = false;
    this.#transaction.done();
    this.#closed();
  }

  #checkLookUp(name: string, key: Uint8Array): void {
    if (this.#guard.affords(name)) this.#guard.leaves(this.#roots, name, key).next();
  }

  #valueOf(name: string, key: Uint8Array): Uint8Array | undefined {
    const table = internalsOf(this.#table(name));
    const bytes = table.getBinaryFast(key, this.#getOptions);
    if (bytes === undefined) return undefined;
    const { buffer, byteOffset } = bytes;
    noteValueBuffer(buffer, byteOffset, table.lastSize);
    // `subarray` on a Buffer creates another Buffer, which takes several times as long.
    return new Uint8Array(buffer, byteOffset, table.lastSize);
  }

  #cursor(name: string): LmdbCursor {
    let cursor = this.#cursors.get(name);
    if (cursor === undefined) {
      assert(this.#open, 'a closed view is not read');
      cursor = new LmdbCursor(this.#table(name), this.#transaction);
      this.#cursors.set(name, cursor);
    }
    return cursor;
  }

  #table(name: string): Table {
    const table = this.#tables.get(name);
    if (table === undefined) throw new Error(`no table ${name}`);
    return table;
  }
}

const seekable = (table: Table, options: RangeOptions): Seekable =>
  table.getRange(options as Parameters<Table['getRange']>[0]) as unknown as Seekable;

/** No stored key is empty. */
const FIRST_KEY = new Uint8Array(1);

function rangeOptions(range: PageRange, transaction: Transaction): RangeOptions {
  const from = range.from ?? FIRST_KEY;
  if (range.reverse !== true)
    return range.to === undefined ? { start: from, transaction } : { start: from, end: range.to, transaction };
  const backwards = { end: from, inclusiveEnd: true, reverse: true, transaction };
  return range.to === undefined ? backwards : { ...backwards, start: range.to, exclusiveStart: true };
}

function firstOf(entries: IterableIterator<Entry>): Entry | undefined {
  const next = entries.next();
  entries.return?.();
  return next.done === true ? undefined : next.value;
}

/** Stands in for a view of a file that LMDB must not touch any more. */
export function unreadableView(damage: Error): PagesView {
  const refuse = (): never => {
    throw damage;
  };
  return { get: refuse, first: refuse, range: refuse, close: () => undefined };
}

/** @returns how many more entries are checked now */
const nextLeaf = (leaves: Iterator<number, undefined>): number => leaves.next().value ?? Number.POSITIVE_INFINITY;

const ENDED = { done: true, value: undefined } as const;

class EntryIterator implements IterableIterator<Entry> {
  readonly #entries: Iterator<LmdbEntry>;
  readonly #leaves: Iterator<number, undefined>;
  /** The number of entries in checked pages. It is undefined while the range is too short to be checked. */
  #checked: number | undefined;
  #given = 0;
  /** lmdb must not be called after the end. It would close the cursor and release the transaction a second time. */
  #ended = false;

  constructor(entries: Iterator<LmdbEntry>, leaves: Iterator<number, undefined>, checked: number | undefined) {
    this.#leaves = leaves;
    this.#checked = checked;
    this.#entries = entries;
  }

  next(): IteratorResult<Entry, undefined> {
    if (this.#ended) return ENDED;
    if (++this.#given > (this.#checked ?? SCAN_ENTRIES)) this.#checkAhead();
    const next = this.#entries.next();
    this.#ended = next.done === true;
    return this.#ended ? ENDED : { done: false, value: [next.value.key, next.value.value] };
  }

  #checkAhead(): void {
    try {
      this.#checked ??= 0;
      while (this.#checked < this.#given) this.#checked += nextLeaf(this.#leaves);
    } catch (error) {
      // A `for…of` loop does not call `return` on an iterator that throws.
      this.return();
      throw error;
    }
  }

  return(): IteratorResult<Entry, undefined> {
    if (!this.#ended) this.#entries.return?.();
    this.#ended = true;
    return ENDED;
  }

  [Symbol.iterator](): IterableIterator<Entry> {
    return this;
  }
}
