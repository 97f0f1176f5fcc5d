// Checks the pages of an open file just before LMDB reads them, so that damage which came after the file was opened neither hides
// keys nor ends the process. A scan pays little for it. A look-up would pay several times its own cost, so look-ups have a budget:
// all of them are checked under a light load and once damage is known, and a sample under a heavy load.
//
// The guard may follow a newer transaction than the view that it protects. That is safe, because LMDB reuses no page of a newer
// transaction while the view is open.
import { closeSync, fstatSync, openSync } from 'node:fs';
import { CorruptRecordError } from '../errors.js';
import { META } from '../page-keys.js';
import {
  type Bounds,
  boundsOfChild,
  childAt,
  countOf,
  newPage,
  nodeAt,
  type Page,
  PageDamage,
  search,
  type Tree,
  UNBOUNDED,
} from './page-layout.js';
import { type Entry, PageReader } from './page-reader.js';
import type { ReadAhead } from './read-ahead.js';

/** The budget for each table. A check takes some tens of microseconds, so this is about a hundredth of a core. */
const LOOK_UPS_PER_SECOND = 250;

/** The root pages of one transaction. */
export interface Roots {
  readonly reader: PageReader;
  readonly tables: ReadonlyMap<string, Tree>;
}

export class PageGuard {
  readonly #path: string;
  readonly #file: number;
  readonly #salt: number;
  /** Look-ups that were checked in this second, by table. */
  readonly #spent = new Map<string, number>();
  #refill: NodeJS.Timeout | undefined;
  /** A leaf is not needed once it is checked, so all walks share one buffer. */
  #leaf: Page | undefined;
  #size = 0;
  #damaged = false;

  constructor(path: string, salt: number) {
    this.#path = path;
    this.#file = openSync(path, 'r');
    this.#salt = salt;
  }

  /** Whether the next look-up in this table is to be checked. */
  affords(table: string): boolean {
    const spent = this.#spent.get(table) ?? 0;
    if (spent >= LOOK_UPS_PER_SECOND) return this.#damaged;
    this.#spent.set(table, spent + 1);
    this.#refill ??= setTimeout(() => {
      this.#refill = undefined;
      this.#spent.clear();
    }, 1000).unref();
    return true;
  }

  /** Returns the damage that forbids LMDB to begin a transaction, if there is any. */
  headDamage(): CorruptRecordError | undefined {
    const found = this.#ofHead((reader) => reader);
    return found instanceof CorruptRecordError ? found : undefined;
  }

  /** It must be called while a read transaction is open. The result is valid until that transaction ends. */
  roots(): Roots | CorruptRecordError {
    return this.#ofHead((reader) => ({ reader, tables: reader.tables() }));
  }

  /** Checks one leaf a step, from `from` on, and yields how many entries that covers. Throws CorruptRecordError. */
  *leaves({ reader, tables }: Roots, table: string, from: Uint8Array): Generator<number, undefined> {
    try {
      this.#checkSize();
      const tree = tables.get(table);
      if (tree?.root !== undefined) yield* this.#walk({ reader, tree, from }, tree.root, 1, UNBOUNDED);
    } catch (error) {
      throw this.#explain(error, table, from);
    }
  }

  /** Yields the entries of the checked leaves, from `from` on and below `to`. They are borrowed. Throws CorruptRecordError. */
  *entries({ reader, tables }: Roots, table: string, from: Uint8Array, to: Uint8Array | undefined): Generator<Entry, undefined> {
    const tree = tables.get(table);
    if (tree?.root === undefined) return;
    const leaf = newPage(reader.pageBytes);
    try {
      this.#checkSize();
      for (const count of this.#walk({ reader, tree, from, leaf, ahead: reader.readAhead() }, tree.root, 1, UNBOUNDED)) {
        const end = to === undefined ? countOf(leaf) : search(leaf, 0, to);
        for (let at = countOf(leaf) - count; at < end; at++) yield reader.entryOf(leaf, nodeAt(leaf, at));
        if (end < countOf(leaf)) return;
      }
    } catch (error) {
      throw this.#explain(error, table, from);
    }
  }

  close(): void {
    clearTimeout(this.#refill);
    closeSync(this.#file);
  }

  *#walk(walk: Walk, number: number, depth: number, bounds: Bounds): Generator<number, undefined> {
    const { reader, tree, from } = walk;
    if (depth !== tree.depth) {
      const page = reader.read(tree, number, depth, bounds);
      for (let at = search(page, 1, from) - 1; at < countOf(page); at++)
        yield* this.#walk(walk, childAt(page, at), depth + 1, boundsOfChild(page, at, bounds));
      return;
    }
    this.#leaf ??= newPage(reader.pageBytes);
    const leaf = reader.read(tree, number, depth, bounds, walk.leaf ?? this.#leaf, walk.ahead);
    const first = search(leaf, 0, from);
    if (tree.overflowPages > 0) for (let at = first; at < countOf(leaf); at++) reader.checkPlaceOfValue(leaf, nodeAt(leaf, at));
    if (first < countOf(leaf)) yield countOf(leaf) - first;
  }

  #ofHead<T>(take: (reader: PageReader) => T): T | CorruptRecordError {
    try {
      this.#checkSize();
      return take(new PageReader(this.#file, this.#salt));
    } catch (error) {
      return this.#explain(error, META, new Uint8Array(1));
    }
  }

  /** LMDB never shrinks its file. */
  #checkSize(): void {
    const { size } = fstatSync(this.#file);
    if (size < this.#size) throw new PageDamage(`it was cut from ${this.#size} to ${size} bytes`);
    this.#size = size;
  }

  /** A sector that the disk cannot read is damage too: through the map it would be a SIGBUS. Other errors are thrown on. */
  #explain(error: unknown, table: string, key: Uint8Array): CorruptRecordError {
    if (!(error instanceof Error) || !(('code' in error && error.code === 'EIO') || error instanceof PageDamage)) throw error;
    this.#damaged = true;
    return new CorruptRecordError(table, key, `${this.#path} is damaged (${error.message}), found`);
  }
}

interface Walk {
  readonly reader: PageReader;
  readonly tree: Tree;
  readonly from: Uint8Array;
  /** A walk that goes on using a leaf after the check needs a buffer of its own. */
  readonly leaf?: Page;
  readonly ahead?: ReadAhead;
}
