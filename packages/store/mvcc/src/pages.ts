// The durable ordered tables below a keyspace: atomic batches, consistent views. Small on purpose, so that LMDB, plain
// memory and a test double that crashes at every point can all stand behind it.

export type TableName = string;

export interface PageWrite {
  readonly table: TableName;
  /** The key is borrowed: the next write of the batch may reuse its bytes. */
  readonly key: Uint8Array;
  /** The value's bytes never change again. Undefined removes the key. */
  readonly value: Uint8Array | undefined;
}

export interface PageRange {
  /** The inclusive start. The default is the first key. */
  readonly from?: Uint8Array;
  /** The exclusive end. By default the range includes the last key. */
  readonly to?: Uint8Array;
  readonly reverse?: boolean;
  /** The pages of a forward range are checked however short it is and however busy the store. */
  readonly verified?: boolean;
  /**
   * A verified range may be read from the checked pages themselves, which halves the cost of a long scan. It may then also show
   * a batch that was being written when the view was opened.
   */
  readonly direct?: boolean;
  /** `first` may then return an empty value. */
  readonly keysOnly?: boolean;
}

/** A consistent view, unmoved by later writes, until it is closed. A read that meets a damaged page throws CorruptRecordError. */
export interface PagesView {
  /** A damaged page has been met, so earlier reads that were not checked may have missed an entry. */
  readonly damageKnown?: boolean;
  /** The result may be reused by the next call, and may be a Buffer: copy what must last, by `new Uint8Array(bytes)`. */
  get(table: TableName, key: Uint8Array): Uint8Array | undefined;
  /** Keys and values are borrowed as in `get`. The iterator must be finished or returned before the view is closed. */
  range(table: TableName, range: PageRange): IterableIterator<readonly [key: Uint8Array, value: Uint8Array]>;
  /** Returns the first entry of the range without the cost of an iterator. It is borrowed as in `get`. */
  first(table: TableName, range: PageRange): readonly [key: Uint8Array, value: Uint8Array] | undefined;
  close(): void;
}

export interface Pages {
  view(): PagesView;
  /**
   * Writes a batch, off the event loop where the platform can. It is durable once `done` is called without an error. Batches are
   * written in the order of the calls. A batch is consumed lazily over several turns, and a crash before `done` may leave a
   * *prefix* of it, but nothing else. The caller must order it so that every prefix is safe (the meta record comes last).
   * Damaged pages may also leave gaps among the last consecutive puts to `records`; the batch then fails, and ends with those.
   * @param mayTakeTime is asked repeatedly. While it returns true, the batch is written in small pieces with pauses, which leaves
   * the event loop and the disk to others.
   */
  write(batch: Iterable<PageWrite>, done: (error: Error | undefined) => void, mayTakeTime?: () => boolean): void;
  sizeBytes(): { readonly total: number; readonly inUse: number };
  /** Takes effect once the writes under way are done and the views are closed. */
  close(): void;
}

/**
 * Fills a new generation with rows whose keys are distinct. Keys and values are borrowed. A table takes either appends or inserts.
 * After a failure further rows are dropped, and `drain` and `finish` report it.
 */
export interface PagesBuilder<Built = Pages> {
  /** The key must be above all that were appended to the table. */
  append(table: TableName, key: Uint8Array, value: Uint8Array): void;
  /** Takes keys in any order. The value must have 1 to 255 bytes. */
  insert(table: TableName, key: Uint8Array, value: Uint8Array): void;
  /** Calls `done` later, once the rows so far take little memory. Calls are answered in their order. */
  drain(done: (error: Error | undefined) => void): void;
  /** @param done gets the durable generation, which is then like one from `create` */
  finish(done: (built: Built | Error) => void): void;
  /** Gives the generation up, unless `finish` has passed it on. */
  abort(): void;
}

/** Holds the generations of pages. Exactly one is current. */
export interface PagesHome {
  /** Throws DamagedStateError if the pages are known to be unsafe to read. */
  openCurrent(): Pages;
  /** Durably replaces unusable pages with an empty generation. The old pages are kept under a name that is never opened. */
  setAside(): void;
  /**
   * Creates an empty generation beside the current one, after removing the leftovers of an unfinished one. If a write to it fails,
   * more than a prefix may be left, so it must not be promoted then.
   */
  create(): Pages;
  /** Like `create`, for a caller that knows all rows. A home has this method if it can write them faster than by batches. */
  build?(): PagesBuilder;
  /** Makes the created generation the current one, atomically and durably, and drops the old. */
  promote(done: (error: Error | undefined) => void): void;
  /** Frees the space of a created generation that will not be promoted. Without this method, the next `create` does. */
  discard?(): void;
}
