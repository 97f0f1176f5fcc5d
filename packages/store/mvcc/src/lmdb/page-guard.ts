// Checks the pages of an open file just before LMDB reads them, so that damage which came after the file was opened neither hides
// keys nor ends the process. A scan pays little for it. A look-up would pay several times its own cost, so look-ups have a budget:
// all of them are checked under a light load and once damage is known, and a sample under a heavy load.
//
// The guard may follow a newer transaction than the view that it protects. That is safe, because LMDB reuses no page of a newer
// transaction while the view is open.

import { close, closeSync, fstatSync, openSync } from 'node:fs';
import { clearTimeout, setTimeout } from 'node:timers';
import { CorruptRecordError } from '../errors.js';
import type { StoredState } from '../meta.js';
import { META, RECORDS } from '../page-keys.js';
import type { PieceReader } from '../snapshot.js';
import type { CopyThread } from './copy/thread.js';
import { ThreadReader } from './copy/thread-reader.js';
import { DirectEntries, LeafWalk } from './leaf-walk.js';
import { newPage, type Page, PageDamage, type Tree } from './page-layout.js';
import { type Entry, PageReader } from './page-reader.js';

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
  readonly #thread: CopyThread | undefined;
  /** Look-ups that were checked in this second, by table. */
  readonly #spent = new Map<string, number>();
  #refill: NodeJS.Timeout | undefined;
  /** A leaf is not needed once it is checked, so all walks share one buffer. */
  #leaf: Page | undefined;
  #size = 0;
  #damaged = false;

  constructor(path: string, salt: number, thread?: CopyThread) {
    this.#thread = thread;
    this.#path = path;
    this.#file = openSync(path, 'r');
    this.#salt = salt;
  }

  get damaged(): boolean {
    return this.#damaged;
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
      if (tree === undefined) return;
      this.#leaf ??= newPage(reader.pageBytes);
      const walk = new LeafWalk(reader, tree, from, this.#leaf);
      for (let entries = walk.next(); entries > 0; entries = walk.next()) yield entries;
    } catch (error) {
      throw this.#explain(error, table, from);
    }
  }

  /** Gives the entries of the checked leaves, from `from` on and below `to`. They are borrowed. Throws CorruptRecordError. */
  entries({ reader, tables }: Roots, table: string, from: Uint8Array, to: Uint8Array | undefined): IterableIterator<Entry> {
    const explain = (error: unknown): Error => this.#explain(error, table, from);
    const tree = tables.get(table);
    try {
      this.#checkSize();
      return tree === undefined ? [].values() : new DirectEntries(reader, tree, from, to, explain);
    } catch (error) {
      throw explain(error);
    }
  }

  /** Has the copy thread read a snapshot from these roots, with the same checks. Returns undefined if there is no thread. */
  readInThread({ reader, tables }: Roots, state: StoredState, bytes: number): PieceReader | undefined {
    const job = this.#thread?.begin({
      kind: 'read',
      file: this.#file,
      head: reader.head,
      tables,
      salt: this.#salt,
      state,
      bytes,
    });
    const explain = (error: Error): Error =>
      error instanceof PageDamage ? this.#explain(error, RECORDS, new Uint8Array(1)) : error;
    return job && new ThreadReader(job, explain);
  }

  /** Call this after LMDB has closed the file. If it was removed, the last close frees its space, which takes long. */
  closeInBackground(): void {
    clearTimeout(this.#refill);
    close(this.#file, () => undefined);
  }

  close(): void {
    clearTimeout(this.#refill);
    closeSync(this.#file);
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
