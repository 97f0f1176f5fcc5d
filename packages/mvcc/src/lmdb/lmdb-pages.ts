// One generation of pages as one LMDB environment. Writes and their fsync run on lmdb's own thread; what runs here is
// handing them over, in slices of a few hundred with a turn of the event loop between them.
//
// A large batch therefore reaches the disk as several transactions, in order: that is the prefix which `Pages.write`
// allows a crash to leave. lmdb commits a transaction even if the one before it failed, which would leave a hole. So only one is
// under way at a time, and the slices for the next one are gathered meanwhile. A *staged* generation is dropped whole after a failure,
// so its slices are handed over at once, and lmdb commits as many together as arrive during one sync.
//
// LMDB itself has no checksums; the records above carry theirs.
import { open, type RootDatabase } from 'lmdb';
import { copyOf } from '../copy.js';
import { CorruptRecordError } from '../errors.js';
import { RECORDS, TABLES } from '../page-keys.js';
import type { Pages, PagesView, PageWrite } from '../pages.js';
import { isWorthAppending, type Table, TableWriter } from './lmdb-table.js';
import { LmdbView, unreadableView } from './lmdb-view.js';
import { PageGuard, type Roots } from './page-guard.js';

/** A slice takes about two milliseconds on this thread. */
const HASTY: Pace = { writes: 500, bytes: 1024 * 1024, pause: undefined };
/** A slice takes half a millisecond on this thread and one short sync. The pause after it is twenty times as long. */
const LEISURELY: Pace = { writes: 125, bytes: 256 * 1024, pause: 10 };
/** This bounds what waits in memory beyond the batches themselves, and the time for handing one transaction over. */
const SLICES_GATHERED_MAX = 3;
/** A staged generation may have this many hand-overs in memory, of mostly one slice each. */
const STAGED_HAND_OVERS_MAX = 48;
/** lmdb names the cause of a failed commit in a later callback, and for a few error numbers never. */
const CAUSE_WITHIN_MS = 1000;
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
}

interface Slice {
  readonly writes: PageWrite[];
  /** The batch that ends with this slice, if any. */
  readonly ends: QueuedBatch | undefined;
  /** It follows appended records, and must not share their transaction; see lmdb-table.ts. */
  readonly followsAppends: boolean;
}

interface HandOver {
  readonly slices: readonly Slice[];
  outcome: { readonly error: Error | undefined } | undefined;
}

export class LmdbPages implements Pages {
  /** Nothing is read from a staged generation unless all its writes succeed. */
  staged = false;
  readonly #env: RootDatabase<Uint8Array, Uint8Array>;
  readonly #tables = new Map<string, Table>();
  readonly #writers = new Map<string, TableWriter>();
  readonly #queue: QueuedBatch[] = [];
  readonly #guard: PageGuard;
  /** Taken from the roots of the last view; undefined after a write. */
  #size: ReturnType<Pages['sizeBytes']> | undefined;
  #pumpDue = false;
  readonly #gathered: Slice[] = [];
  /** Records that may be appended were gathered, and nothing else since. */
  #appending = false;
  /** The oldest comes first. */
  readonly #handOvers: HandOver[] = [];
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
      // Otherwise lmdb opens a batch of its own, whose rejection nobody can handle.
      eventTurnBatching: false,
      ...encoding,
    });
    for (const name of TABLES) this.#tables.set(name, this.#env.openDB({ name, ...encoding }));
    const refused = (): void => {
      this.#failure ??= new Error(`${path} holds a key that was not written to it`);
    };
    for (const [name, table] of this.#tables) this.#writers.set(name, new TableWriter(table, refused));
    this.#env.resetReadTxn();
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
    if (this.#pumpDue || this.#queue.length === 0 || this.#gathered.length >= SLICES_GATHERED_MAX) return;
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

  /** Gathers one slice. After a failure nothing more is written, and the batches only get their answers, in order. */
  #pump(): void {
    const batch = this.#queue[0]!;
    if (this.#state === 'closed') this.#failure ??= new Error('the pages were closed');
    const writes: PageWrite[] = [];
    let ended = true;
    this.#attempt(() => {
      ended = this.#take(batch.writes, writes);
    });
    if (ended) this.#queue.shift();
    this.#gather(writes, ended ? batch : undefined);
    this.#commit();
  }

  /** Splits the slice where appended records end. */
  #gather(writes: readonly PageWrite[], ends: QueuedBatch | undefined): void {
    let [from, followsAppends] = [0, false];
    for (let at = 0; at < writes.length && !this.staged; at++) {
      const { table, value } = writes[at]!;
      if (table === RECORDS && value !== undefined) this.#appending ||= isWorthAppending(value);
      else if (this.#appending) {
        if (at > from) this.#gathered.push({ writes: writes.slice(from, at), ends: undefined, followsAppends });
        [from, followsAppends, this.#appending] = [at, true, false];
      }
    }
    this.#gathered.push({ writes: writes.slice(from), ends, followsAppends });
  }

  /** Returns true at the end of the batch. */
  #take(from: Iterator<PageWrite>, into: PageWrite[]): boolean {
    const most = this.#pace();
    for (let bytes = 0; into.length < most.writes && bytes < most.bytes; ) {
      const next = from.next();
      if (next.done === true) return true;
      const { table, key, value } = next.value;
      into.push({ table, key: copyOf(key), value });
      bytes += key.length + (value?.length ?? 0);
    }
    return false;
  }

  /** Runs the step unless something has failed before, and keeps its exception as the failure. */
  #attempt(step: () => void): void {
    try {
      if (this.#failure === undefined) step();
    } catch (error) {
      this.#failure = error instanceof Error ? error : new Error(String(error));
    }
  }

  /** Hands lmdb the gathered slices that may share one transaction. */
  #commit(): void {
    if (this.#handOvers.length >= (this.staged ? STAGED_HAND_OVERS_MAX : 1) || this.#gathered.length === 0) return;
    const next = this.#gathered.findIndex(({ followsAppends }, at) => at > 0 && followsAppends);
    const handOver: HandOver = { slices: this.#gathered.splice(0, next < 0 ? this.#gathered.length : next), outcome: undefined };
    this.#handOvers.push(handOver);
    this.#failure ??= this.#guard.headDamage();
    if (this.#failure !== undefined) return this.#settled(handOver, undefined);
    // lmdb's batch must not be left by an exception.
    const written = this.#env.batch(() =>
      this.#attempt(() => {
        // The slices are emptied, so that the writes do not outlive a scavenge while the disk works.
        for (const { writes } of handOver.slices) for (const write of writes.splice(0)) this.#submit(write);
      }),
    );
    written.then(
      // The extra microtask lets a skipped append be noted first.
      () => queueMicrotask(() => this.#settled(handOver, undefined)),
      (error: Error) => explain(error, (explained) => this.#settled(handOver, explained)),
    );
  }

  #submit({ table, key, value }: PageWrite): void {
    const writer = this.#writers.get(table);
    if (writer === undefined) throw new Error(`no table ${table}`);
    writer.write(key, value, this.staged || table === RECORDS);
  }

  /** Outcomes are taken in order, so that no batch succeeds while the failure of an earlier one is still being explained. */
  #settled(handOver: HandOver, error: Error | undefined): void {
    handOver.outcome = { error };
    this.#size = undefined;
    for (let first = this.#handOvers[0]; first?.outcome !== undefined; first = this.#handOvers[0]) {
      this.#handOvers.shift();
      this.#failure ??= first.outcome.error;
      for (const { ends } of first.slices) if (ends !== undefined) this.#finish(ends, this.#failure);
    }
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
    this.#guard.close();
    this.#env.close().catch(noted);
  }
}

const noted = (): void => {};

/** lmdb rejects with a general error, and with the system's error in a second promise, which must be handled too. */
function explain(error: Error & { readonly commitError?: Promise<never> }, done: (error: Error) => void): void {
  const late = new Promise<Error>((resolve) => setTimeout(resolve, CAUSE_WITHIN_MS, error));
  const cause = error.commitError?.catch((cause: Error) => cause) ?? error;
  void Promise.race([cause, late]).then((cause) => done(writeError(cause)));
}

export const writeError = (cause: Error): Error =>
  new Error(`the pages cannot be written (${cause.message}); check the disk and its free space`, { cause });

function sizeOf({ reader, tables }: Roots): ReturnType<Pages['sizeBytes']> {
  let used = 0;
  for (const tree of tables.values()) used += tree.branchPages + tree.leafPages + tree.overflowPages;
  return { total: reader.pages * reader.pageBytes, inUse: Math.min(used, reader.pages) * reader.pageBytes };
}
