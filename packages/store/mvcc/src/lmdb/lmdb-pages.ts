// One generation of pages as one LMDB environment. Writes and their fsync run on lmdb's own thread; what runs here is
// gathering them, in slices with a turn of the event loop between them.
//
// A large batch therefore reaches the disk as several transactions, in order: that is the prefix which `Pages.write`
// allows a crash to leave. Only one is under way at a time, so that none follows a failed one, and the next is gathered meanwhile.
//
// LMDB itself has no checksums; the records above carry theirs.
import { setImmediate, setTimeout } from 'node:timers';
import { open, type RootDatabase } from 'lmdb';
import { CorruptRecordError } from '../errors.js';
import { RECORDS, TABLES } from '../page-keys.js';
import type { Pages, PagesView, PageWrite } from '../pages.js';
import type { CopyThread } from './copy/thread.js';
import { TableWriter } from './lmdb-table.js';
import { LmdbView, unreadableView } from './lmdb-view.js';
import { internalsOf, type Table } from './native.js';
import { PageGuard, type Roots } from './page-guard.js';
import { writeError } from './write-error.js';
import { type CommitOutcome, WriteTransaction } from './write-transaction.js';

/** A slice takes about a millisecond on this thread. */
const HASTY: Pace = { writes: 1000, bytes: 2 * 1024 * 1024, pause: undefined };
/** The first slice of a batch that may take time. It needs one short sync, and the pause after it is many times as long. */
const LEISURELY = { writes: 125, bytes: 256 * 1024, pause: 6 } as const;
/** A sync costs as much as hundreds of writes, so the slices of a long batch grow: after this many they double, then triple. */
const GROWTH_SLICES = 8;
/** A transaction takes no further slice beyond this. LMDB holds a page in memory for each write, and the log's syncs wait for all. */
const FULL = { writes: 2000, bytes: 4 * 1024 * 1024 } as const;
/** Appends need a transaction and a sync of their own. So a record is appended only if it is large, or late in a long batch. */
const APPENDED = { valueBytesMin: 512, afterWrites: 100 } as const;
const READERS_MAX = 1000;

interface Pace {
  readonly writes: number;
  readonly bytes: number;
  /** The pause before the next slice in ms. If it is undefined, the slice runs in the next turn of the event loop. */
  readonly pause: number | undefined;
}

interface QueuedBatch {
  readonly writes: Iterator<PageWrite>;
  readonly done: (error: Error | undefined) => void;
  readonly mayTakeTime: (() => boolean) | undefined;
  slices: number;
  taken: number;
}

interface Gathered {
  readonly transaction: WriteTransaction;
  /** The batches that end with this transaction. */
  readonly ends: QueuedBatch[];
  /** Only further records may share the transaction; see lmdb-table.ts. */
  appends: boolean;
}

export class LmdbPages implements Pages {
  /** Nothing is read from a staged generation unless all its writes succeed. */
  staged = false;
  readonly #path: string;
  readonly #env: RootDatabase<Uint8Array, Uint8Array>;
  readonly #tables = new Map<string, Table>();
  readonly #writers = new Map<string, TableWriter>();
  readonly #queue: QueuedBatch[] = [];
  readonly #guard: PageGuard;
  /** Taken from the roots of the last view; undefined after a write. */
  #size: ReturnType<Pages['sizeBytes']> | undefined;
  #pumpDue = false;
  /** The transactions that wait, oldest first. Only the last one takes more writes. */
  readonly #gathered: Gathered[] = [];
  #committing = false;
  #unfinishedBatches = 0;
  #views = 0;
  #failure: Error | undefined;
  #state: 'open' | 'closing' | 'closed' = 'open';

  constructor(path: string, mapBytesMax: number, salt: number, thread?: CopyThread) {
    this.#path = path;
    const encoding = { encoding: 'binary', keyEncoding: 'binary' } as const;
    this.#env = open({
      path,
      noSubdir: true,
      maxDbs: TABLES.length,
      maxReaders: READERS_MAX,
      mapSize: mapBytesMax,
      overlappingSync: false,
      ...encoding,
    });
    for (const name of TABLES) this.#tables.set(name, this.#env.openDB({ name, ...encoding }));
    for (const [name, table] of this.#tables) this.#writers.set(name, new TableWriter(table));
    this.#env.resetReadTxn();
    this.#guard = new PageGuard(path, salt, thread);
  }

  view(): PagesView {
    const damage = this.#guard.headDamage();
    if (damage !== undefined) return unreadableView(damage);
    this.#env.resetReadTxn();
    const transaction = this.#env.useReadTransaction();
    const roots = this.#guard.roots();
    if (roots instanceof CorruptRecordError) {
      transaction.done();
      return unreadableView(roots);
    }
    this.#size = sizeOf(roots);
    this.#views++;
    return new LmdbView(this.#tables, transaction, this.#guard, roots, () => {
      this.#views--;
      this.#closeIfIdle();
    });
  }

  write(batch: Iterable<PageWrite>, done: (error: Error | undefined) => void, mayTakeTime?: () => boolean): void {
    this.#queue.push({ writes: batch[Symbol.iterator](), done, mayTakeTime, slices: 0, taken: 0 });
    this.#unfinishedBatches++;
    this.#pumpSoon();
  }

  sizeBytes(): { readonly total: number; readonly inUse: number } {
    if (this.#size === undefined) this.view().close();
    return this.#size ?? { total: 0, inUse: 0 };
  }

  close(): void {
    if (this.#state !== 'open') return;
    this.#state = 'closing';
    this.#closeIfIdle();
  }

  #pumpSoon(): void {
    if (this.#pumpDue || this.#queue.length === 0 || this.#hasGatheredEnough) return;
    this.#pumpDue = true;
    const { pause } = this.#pace();
    if (pause === undefined) setImmediate(this.#pumpNow);
    else setTimeout(this.#pumpNow, pause);
  }

  readonly #pumpNow = (): void => {
    this.#pumpDue = false;
    this.#pump();
    this.#pumpSoon();
  };

  get #hasGatheredEnough(): boolean {
    const [first, second] = this.#gathered;
    if (first === undefined) return false;
    return second !== undefined || first.transaction.writes >= FULL.writes || first.transaction.bytes >= FULL.bytes;
  }

  /** A batch hurries if another one waits behind it. */
  #pace(): Pace {
    const [first, second] = this.#queue;
    if (second !== undefined || this.#state !== 'open' || first?.mayTakeTime?.() !== true) return HASTY;
    const scale = Math.min(1 + Math.floor(first.slices / GROWTH_SLICES), HASTY.writes / LEISURELY.writes);
    return { writes: scale * LEISURELY.writes, bytes: scale * LEISURELY.bytes, pause: LEISURELY.pause };
  }

  /** Gathers one slice. After a failure nothing more is written, and the batches only get their answers, in order. */
  #pump(): void {
    const batch = this.#queue[0]!;
    if (this.#state === 'closed') this.#failure ??= new Error('the pages were closed');
    let ended = true;
    try {
      if (this.#failure === undefined) ended = this.#take(batch);
    } catch (error) {
      this.#failure = error instanceof Error ? error : new Error(String(error));
    }
    if (ended) this.#newest().ends.push(this.#queue.shift()!);
    this.#commit();
  }

  /** Returns true at the end of the batch. */
  #take(batch: QueuedBatch): boolean {
    const most = this.#pace();
    batch.slices++;
    for (let writes = 0, bytes = 0; writes < most.writes && bytes < most.bytes; writes++) {
      const next = batch.writes.next();
      if (next.done === true) return true;
      this.#gather(next.value, ++batch.taken > APPENDED.afterWrites);
      bytes += next.value.key.length + (next.value.value?.length ?? 0);
    }
    return false;
  }

  #gather({ table, key, value }: PageWrite, isOneOfMany: boolean): void {
    const writer = this.#writers.get(table);
    if (writer === undefined) throw new Error(`no table ${table}`);
    const isRecord = table === RECORDS && value !== undefined;
    const newest = this.#newest();
    const gathered = newest.appends && !isRecord ? this.#begin() : newest;
    const mayAppend = this.staged || (isRecord && (isOneOfMany || value.length >= APPENDED.valueBytesMin));
    if (writer.write(gathered.transaction, key, value, mayAppend) && !this.staged) gathered.appends = true;
  }

  #newest(): Gathered {
    return this.#gathered.length === 0 ? this.#begin() : this.#gathered[this.#gathered.length - 1]!;
  }

  #begin(): Gathered {
    const gathered: Gathered = { transaction: new WriteTransaction(), ends: [], appends: false };
    this.#gathered.push(gathered);
    return gathered;
  }

  #commit(): void {
    const gathered = this.#committing ? undefined : this.#gathered.shift();
    if (gathered === undefined) return;
    this.#committing = true;
    this.#failure ??= this.#guard.headDamage();
    if (this.#failure !== undefined) return this.#settled(gathered);
    gathered.transaction.commit(internalsOf(this.#env).env, (outcome) => {
      this.#failure ??= this.#failureOf(outcome);
      // lmdb is done with its writer only after this callback.
      queueMicrotask(() => this.#settled(gathered));
    });
  }

  #failureOf(outcome: CommitOutcome): Error | undefined {
    if (outcome === 'committed') return undefined;
    return outcome === 'append-skipped' ? new Error(`${this.#path} holds a key that was not written to it`) : writeError(outcome);
  }

  #settled({ ends }: Gathered): void {
    this.#committing = false;
    this.#size = undefined;
    for (const batch of ends) this.#finish(batch, this.#failure);
    this.#commit();
    this.#pumpSoon();
  }

  #finish(batch: QueuedBatch, error: Error | undefined): void {
    this.#unfinishedBatches--;
    batch.done(error);
    this.#closeIfIdle();
  }

  #closeIfIdle(): void {
    if (this.#state !== 'closing' || this.#views > 0 || this.#unfinishedBatches > 0) return;
    this.#state = 'closed';
    // A generation that is given up may have filled the disk, so its space must be free before the next flush.
    const { staged } = this;
    if (staged) this.#guard.close();
    const closed = (): void => (staged ? undefined : this.#guard.closeInBackground());
    this.#env.close().then(closed, closed);
  }
}

function sizeOf({ reader, tables }: Roots): ReturnType<Pages['sizeBytes']> {
  let used = 0;
  for (const tree of tables.values()) used += tree.branchPages + tree.leafPages + tree.overflowPages;
  return { total: reader.pages * reader.pageBytes, inUse: Math.min(used, reader.pages) * reader.pageBytes };
}
