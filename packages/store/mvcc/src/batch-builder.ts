// Builds a generation by ordinary batches, in a home that has no faster way. Inserted rows are collected and written sorted.
import { copyOf } from '@reknit/base';
import type { Pages, PagesBuilder, PagesHome, PageWrite, TableName } from './pages.js';
import { SortedWrites } from './sorted-writes.js';

/** This holds the index entries of about half a million records. */
const SORTED_BYTES_MAX = 32 * 1024 * 1024;
/** Rows that are added while this many batches are being written share the next batch, and so its syncs. */
const BATCHES_UNDER_WAY_MAX = 2;

type Done = (error: Error | undefined) => void;

export const builderOf = (home: PagesHome): PagesBuilder => home.build?.() ?? new BatchBuilder(home.create());

class BatchBuilder implements PagesBuilder {
  readonly #pages: Pages;
  #batch: PageWrite[] = [];
  #sorted = new SortedWrites();
  /** These wait for the rows in `#batch`. */
  #waiting: Done[] = [];
  #batchesUnderWay = 0;
  #failure: Error | undefined;
  #ended = false;

  constructor(pages: Pages) {
    this.#pages = pages;
  }

  append(table: TableName, key: Uint8Array, value: Uint8Array): void {
    this.#batch.push({ table, key: copyOf(key), value: copyOf(value) });
  }

  insert(table: TableName, key: Uint8Array, value: Uint8Array): void {
    this.#sorted.add({ table, key, value });
  }

  drain(done: Done): void {
    this.#waiting.push(done);
    if (this.#batchesUnderWay < BATCHES_UNDER_WAY_MAX) this.#writeBatch();
  }

  finish(done: (built: Pages | Error) => void): void {
    if (this.#waiting.length > 0) this.#writeBatch();
    this.#pages.write(chain(this.#sorted.take(), this.#batch), (error) => {
      this.#failure ??= error;
      if (this.#failure !== undefined) this.abort();
      this.#ended = true;
      done(this.#failure ?? this.#pages);
    });
  }

  abort(): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#failure ??= new Error('the new generation was given up');
    this.#pages.close();
    for (const done of this.#waiting.splice(0)) done(this.#failure);
  }

  #writeBatch(): void {
    const [batch, sorted, waiting] = [this.#batch, this.#sorted, this.#waiting];
    const isFull = sorted.bytes >= SORTED_BYTES_MAX;
    this.#batch = [];
    this.#waiting = [];
    if (isFull) this.#sorted = new SortedWrites();
    this.#batchesUnderWay++;
    this.#pages.write(chain(batch, isFull ? sorted.take() : []), (error) => {
      this.#batchesUnderWay--;
      this.#failure ??= error;
      if (this.#waiting.length > 0) this.#writeBatch();
      for (const done of waiting) done(this.#failure);
    });
  }
}

function* chain(first: Iterable<PageWrite>, second: Iterable<PageWrite>): Generator<PageWrite> {
  yield* first;
  yield* second;
}
