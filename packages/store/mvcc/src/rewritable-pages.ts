// Defragments pages while they are in use. A file of pages never shrinks, so its rows are copied into a new generation, which then
// takes its place:
//
//   1. Copy     Rows are copied in key order, each step from the newest view. Writes still go to the old generation. Once a batch
//               is durable there, its writes to rows that were already copied are repeated in the new one.
//   2. Hold     New batches wait in memory until those under way are durable in both generations, which are then equal.
//   3. Promote  The new generation becomes current atomically, and the waiting batches go to it.
//
// A crash at any point therefore leaves a current generation that holds every batch that was reported as durable.
import { assert, compareBytes, copyOf } from '@reknit/base';
import { TABLES } from './page-keys.js';
import type { Pages, PagesHome, PagesView, PageWrite } from './pages.js';

/** A step reads for about a millisecond. */
const STEP_ROWS_MAX = 500;
const STEP_BYTES_MAX = 512 * 1024;
const WRITES_UNDER_WAY_MAX = 4;
/** If writers add data as fast as it is copied, they are held once this much more than twice the original size is copied. */
const CHASED_BYTES_MAX = 64 * 1024 * 1024;

type Done = (error: Error | undefined) => void;

interface Rewrite {
  readonly home: PagesHome;
  readonly target: Pages;
  readonly done: Done;
  /** Everything before this row is copied. `table` is a position in TABLES. */
  readonly next: { table: number; key: Uint8Array };
  readonly held: Parameters<Pages['write']>[];
  phase: 'copy' | 'hold' | 'promote';
  /** Batches are held when this reaches zero, even if the copy is unfinished. */
  bytesLeft: number;
  targetWrites: number;
}

export class RewritablePages implements Pages {
  #pages: Pages;
  #rewrite: Rewrite | undefined;
  #batches = 0;
  /** These batches began before the rewrite and cannot be repeated, so the copy waits for them. */
  #unrecordedBatches = 0;
  #closed = false;

  constructor(pages: Pages) {
    this.#pages = pages;
  }

  /** While this is true, the home must not be asked for another generation. */
  get promoting(): boolean {
    return this.#rewrite?.phase === 'promote';
  }

  view(): PagesView {
    return this.#pages.view();
  }

  sizeBytes(): ReturnType<Pages['sizeBytes']> {
    return this.#pages.sizeBytes();
  }

  write(batch: Iterable<PageWrite>, done: Done, mayTakeTime?: () => boolean): void {
    const rewrite = this.#rewrite;
    if (rewrite !== undefined && rewrite.phase !== 'copy') return void rewrite.held.push([batch, done]);
    const recorded: PageWrite[] = [];
    this.#batches++;
    if (rewrite === undefined) this.#unrecordedBatches++;
    const written: Done = (error) => {
      this.#batches--;
      if (rewrite === undefined) this.#unrecordedBatches--;
      if (error !== undefined) this.abandon(error);
      this.#repeat(recorded, () => done(error));
      this.#advance();
    };
    const leisurely = (): boolean => this.#rewrite === undefined && mayTakeTime?.() === true;
    this.#pages.write(rewrite === undefined ? batch : recording(batch, recorded), written, leisurely);
  }

  /** @param done called once. After an error the old generation is still current and complete. */
  rewrite(home: PagesHome, done: Done): void {
    assert(this.#rewrite === undefined && !this.#closed, 'open pages are rewritten once at a time');
    const bytesLeft = 2 * this.#pages.sizeBytes().inUse + CHASED_BYTES_MAX;
    let target: Pages;
    try {
      target = home.create();
    } catch (error) {
      return done(asError(error));
    }
    this.#rewrite = { home, target, done, next: startOf(0), held: [], phase: 'copy', bytesLeft, targetWrites: 0 };
    this.#advance();
  }

  /** Ends a rewrite with this error, unless it is being promoted already. */
  abandon(error: Error): void {
    if (this.#rewrite !== undefined && !this.promoting) this.#end(this.#rewrite, error);
  }

  close(): void {
    this.abandon(new Error('the pages were closed'));
    this.#closed = true;
    if (!this.promoting) this.#pages.close();
  }

  /** `then` waits for the new generation, so that a slow copy cannot pile up batches in memory. */
  #repeat(writes: readonly PageWrite[], then: () => void): void {
    const rewrite = this.#rewrite;
    const copied = rewrite === undefined ? [] : writes.filter((write) => isBefore(write, rewrite.next));
    if (rewrite === undefined || copied.length === 0) then();
    else this.#writeTarget(rewrite, copied, then);
  }

  #writeTarget(rewrite: Rewrite, writes: readonly PageWrite[], then?: () => void): void {
    rewrite.targetWrites++;
    rewrite.target.write(writes, (error) => {
      rewrite.targetWrites--;
      if (error !== undefined && rewrite === this.#rewrite) this.abandon(error);
      then?.();
      this.#advance();
    });
  }

  #advance(): void {
    const rewrite = this.#rewrite;
    if (rewrite === undefined || this.#unrecordedBatches > 0) return;
    while (rewrite === this.#rewrite && rewrite.next.table < TABLES.length && rewrite.targetWrites < WRITES_UNDER_WAY_MAX)
      this.#copyStep(rewrite);
    const isIdle = rewrite.next.table === TABLES.length && this.#batches === 0 && rewrite.targetWrites === 0;
    if (rewrite !== this.#rewrite || rewrite.phase !== 'hold' || !isIdle) return;
    rewrite.phase = 'promote';
    rewrite.home.promote((error) => this.#end(rewrite, error));
  }

  #copyStep(rewrite: Rewrite): void {
    let rows: readonly PageWrite[];
    try {
      rows = readStep(this.#pages, rewrite);
    } catch (error) {
      return this.abandon(asError(error));
    }
    if (rewrite.next.table === TABLES.length || rewrite.bytesLeft <= 0) rewrite.phase = 'hold';
    if (rows.length > 0) this.#writeTarget(rewrite, rows);
  }

  #end(rewrite: Rewrite, error: Error | undefined): void {
    const unused = error === undefined ? this.#pages : rewrite.target;
    if (error === undefined) this.#pages = rewrite.target;
    this.#rewrite = undefined;
    unused.close();
    if (error !== undefined) rewrite.home.discard?.();
    for (const held of rewrite.held) this.write(...held);
    if (this.#closed) this.#pages.close();
    rewrite.done(error);
  }
}

/** Reads the next rows and moves `next` past them. Each row keeps its checksum, so the copy cannot hide damage. */
function readStep(pages: Pages, rewrite: Rewrite): readonly PageWrite[] {
  const { next } = rewrite;
  const table = TABLES[next.table]!;
  const rows: PageWrite[] = [];
  const view = pages.view();
  let bytes = 0;
  try {
    for (const [key, value] of view.range(table, { from: next.key, verified: true })) {
      if (rows.length === STEP_ROWS_MAX || bytes >= STEP_BYTES_MAX) {
        next.key = copyOf(key);
        return rows;
      }
      rows.push({ table, key: copyOf(key), value: copyOf(value) });
      bytes += key.length + value.length;
    }
    Object.assign(next, startOf(next.table + 1));
    return rows;
  } finally {
    rewrite.bytesLeft -= bytes;
    view.close();
  }
}

/** No stored key is empty, so none sorts before a single zero byte. */
const startOf = (table: number): Rewrite['next'] => ({ table, key: new Uint8Array(1) });

function isBefore({ table, key }: PageWrite, next: Rewrite['next']): boolean {
  const position = TABLES.indexOf(table);
  return position === next.table ? compareBytes(key, next.key) < 0 : position < next.table;
}

function* recording(batch: Iterable<PageWrite>, into: PageWrite[]): Generator<PageWrite> {
  for (const write of batch) {
    into.push({ ...write, key: copyOf(write.key) });
    yield write;
  }
}

const asError = (error: unknown): Error => (error instanceof Error ? error : new Error(String(error)));
