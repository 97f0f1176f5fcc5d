// One generation of pages as one LMDB environment. Writes and their fsync run on lmdb's own thread; what runs here is
// handing them over, in slices of a few hundred with a turn of the event loop between them.
//
// A large batch therefore reaches the disk as several transactions, in order: that is the prefix which `Pages.write`
// allows a crash to leave. LMDB itself has no checksums; the records above carry theirs.
import { type Database, open, type RootDatabase } from 'lmdb';
import { CorruptRecordError } from '../errors.js';
import { TABLES } from '../page-keys.js';
import type { Pages, PagesView, PageWrite } from '../pages.js';
import { LmdbView, unreadableView } from './lmdb-view.js';
import { PageGuard, type Roots } from './page-guard.js';

/** A slice takes about two milliseconds on this thread. */
const HASTY: Pace = { writes: 500, bytes: 1024 * 1024, pause: undefined };
/** A slice takes half a millisecond on this thread and one short sync. The pause after it is twenty times as long. */
const LEISURELY: Pace = { writes: 125, bytes: 256 * 1024, pause: 10 };
/** Transactions handed over and not yet durable; bounds what waits in memory beyond the batches themselves. */
const SLICES_UNDER_WAY_MAX = 4;
const READERS_MAX = 1000;

export type Table = Database<Uint8Array, Uint8Array>;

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
}

export class LmdbPages implements Pages {
  readonly #env: RootDatabase<Uint8Array, Uint8Array>;
  readonly #tables = new Map<string, Table>();
  readonly #queue: QueuedBatch[] = [];
  readonly #guard: PageGuard;
  /** Taken from the roots of the last view; undefined after a write. */
  #size: ReturnType<Pages['sizeBytes']> | undefined;
  #pumpDue = false;
  #slicesUnderWay = 0;
  #unfinishedBatches = 0;
  #views = 0;
  #failure: Error | undefined;
  #state: 'open' | 'closing' | 'closed' = 'open';

  constructor(path: string, mapBytesMax: number, salt: number) {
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
    this.#guard = new PageGuard(path, salt);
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
    this.#queue.push({ writes: batch[Symbol.iterator](), done, mayTakeTime });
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
    if (this.#pumpDue || this.#queue.length === 0 || this.#slicesUnderWay >= SLICES_UNDER_WAY_MAX) return;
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

  /** A batch hurries if another one waits behind it. */
  #pace(): Pace {
    const [first, ...others] = this.#queue;
    return others.length === 0 && this.#state === 'open' && first?.mayTakeTime?.() === true ? LEISURELY : HASTY;
  }

  /** Hands one slice to lmdb. The last slice of a batch carries the batch's callback. */
  #pump(): void {
    const batch = this.#queue[0]!;
    if (this.#state !== 'closed') this.#failure ??= this.#guard.headDamage();
    if (this.#failure !== undefined || this.#state === 'closed') {
      this.#queue.shift();
      this.#finish(batch, this.#failure ?? new Error('the pages were closed'));
      return;
    }
    let ended = false;
    this.#slicesUnderWay++;
    const written = this.#env.batch(() => {
      ended = this.#tryHandOver(batch.writes);
    });
    if (ended) this.#queue.shift();
    const settled = (error: Error | undefined): void => this.#sliceSettled(ended ? batch : undefined, error);
    written.then(() => settled(undefined), settled);
  }

  /** lmdb's batch must not be left by an exception. */
  #tryHandOver(writes: Iterator<PageWrite>): boolean {
    try {
      return this.#handOver(writes);
    } catch (error) {
      this.#failure ??= error instanceof Error ? error : new Error(String(error));
      return true;
    }
  }

  /** Returns true at the end of the batch. */
  #handOver(writes: Iterator<PageWrite>): boolean {
    const most = this.#pace();
    let bytes = 0;
    for (let left = most.writes; left > 0 && bytes < most.bytes; left--) {
      const next = writes.next();
      if (next.done === true) return true;
      bytes += this.#submit(next.value);
    }
    return false;
  }

  /** The promise of a single write is ignored, because the batch's promise reports the same. */
  #submit(write: PageWrite): number {
    const table = this.#tables.get(write.table);
    if (table === undefined) throw new Error(`no table ${write.table}`);
    if (write.value === undefined) table.remove(write.key).catch(noted);
    else table.put(write.key, write.value).catch(noted);
    return write.key.length + (write.value?.length ?? 0);
  }

  #sliceSettled(batch: QueuedBatch | undefined, error: Error | undefined): void {
    this.#slicesUnderWay--;
    this.#size = undefined;
    this.#failure ??= error;
    if (batch !== undefined) this.#finish(batch, this.#failure);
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
    this.#guard.close();
    this.#env.close().catch(noted);
  }
}

const noted = (): void => {};

function sizeOf({ reader, tables }: Roots): ReturnType<Pages['sizeBytes']> {
  let used = 0;
  for (const tree of tables.values()) used += tree.branchPages + tree.leafPages + tree.overflowPages;
  return { total: reader.pages * reader.pageBytes, inUse: Math.min(used, reader.pages) * reader.pageBytes };
}
