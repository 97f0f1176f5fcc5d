// Fills empty pages with a history from elsewhere, in memory that does not grow with it:
//
//   1. A builder takes the records, which come in the order of their table, and their index entries.
//   2. One pass over the index finds the newest version of each key, counts the keys, and attaches them to their leases.
//   3. The state record comes last, and then the new generation becomes current.
//
// Superseded versions at or below the compact revision are left to the next physical compaction. The pass notes where the first of
// them was superseded, so that the compaction need not look at what is older.
import { assert, copyOf, crc32c, FLOOR_LEVEL, formatAt, toBinaryString, utf8Encode } from '@reknit/base';
import { builderOf } from './batch-builder.js';
import { INSTALLED, LEASE_ITSELF, leaseRowWrite } from './leases/lease-rows.js';
import { compactedWrite, stateWrite } from './meta.js';
import { INDEX, isLong, isSameKey, LONG, mainOfIndex, RECORDS, recordKey, subOfIndex } from './page-keys.js';
import type { Pages, PagesBuilder, PagesHome, PagesView, PageWrite } from './pages.js';
import { RecordBuilder } from './record-builder.js';
import {
  type Head,
  headOfRecord,
  indexValueOfRecord,
  type RecordSpace,
  recordBytes,
  recordKeyView,
  recordValueView,
  writeRecord,
} from './record-codec.js';
import type { AppliedPosition, HistoryState, HistoryVersion } from './types.js';

export interface LoadSource extends HistoryState {
  readonly position: AppliedPosition;
  /** The caller's own record; see `KeySpace.configuration`. */
  readonly configuration: Uint8Array;
  /** As in `KeySpaceOptions`. */
  readonly keyspace?: string;
  /** It is walked once, in the order of revisions. An exception that it throws ends the load and is passed to `done`. */
  versions(): Iterable<HistoryVersion>;
}

export type LoadOutcome =
  { readonly ok: true; readonly keys: number; readonly versions: number } | { readonly ok: false; readonly error: unknown };

/** The builder is drained after this much. */
const BYTES_PER_STEP = 1024 * 1024;
/** The pass over the index gives the event loop a turn after this many entries. */
const ENTRIES_PER_BATCH = 8192;

/** A key whose newest version names a lease that is not among the source's leases is loaded without a lease. */
export function loadKeySpace(home: PagesHome, source: LoadSource, done: (outcome: LoadOutcome) => void): void {
  // A home must be opened before it can create a generation.
  home.openCurrent().close();
  const builder = builderOf(home);
  const loader = new Loader(source, builder);
  const steps = loader.addVersions();
  const failed = (error: unknown): void => {
    steps.return();
    builder.abort();
    done({ ok: false, error });
  };
  const addNext = (error: Error | undefined): void => {
    if (error !== undefined) return failed(error);
    try {
      if (steps.next().done !== true) return builder.drain(addNext);
    } catch (cause) {
      return failed(cause);
    }
    builder.finish((built) => (built instanceof Error ? failed(built) : complete(home, built, loader, done)));
  };
  builder.drain(addNext);
}

function complete(home: PagesHome, pages: Pages, loader: Loader, done: (outcome: LoadOutcome) => void): void {
  const end = (outcome: LoadOutcome): void => {
    pages.close();
    done(outcome);
  };
  const batches = loader.batches(pages);
  const failed = (error: unknown): void => {
    batches.return();
    end({ ok: false, error });
  };
  const writeNext = (error: Error | undefined): void => {
    if (error !== undefined) return failed(error);
    try {
      const next = batches.next();
      if (next.done !== true) return pages.write(next.value, writeNext);
    } catch (cause) {
      return failed(cause);
    }
    home.promote((error) =>
      error === undefined ? end({ ok: true, keys: loader.keys, versions: loader.versions }) : failed(error),
    );
  };
  writeNext(undefined);
}

class Loader {
  keys = 0;
  versions = 0;
  readonly #source: LoadSource;
  readonly #salt: number;
  readonly #records: RecordBuilder;
  /** The number of keys that are attached to each lease so far. */
  readonly #attached: Map<bigint, number>;
  /** Up to this revision no version was superseded, and none is a tombstone. */
  #compacted: number;
  #space: RecordSpace = newSpace(0);

  constructor(source: LoadSource, builder: PagesBuilder) {
    this.#source = source;
    this.#salt = crc32c(utf8Encode(source.keyspace ?? ''));
    this.#records = new RecordBuilder(builder, this.#salt);
    this.#attached = new Map(source.leases.map(({ id }) => [id, 0]));
    this.#compacted = source.revision;
  }

  /** Yields whenever the builder should be drained. */
  *addVersions(): Generator<void, void> {
    let bytes = 0;
    for (const { key, value, revision, sub, createRevision, version, lease, deleted } of this.#source.versions()) {
      assert(revision <= this.#source.revision, 'no version lies above the revision of its history');
      const record = this.#encode({ main: revision, sub, create: createRevision, version, lease, deleted }, key, value);
      this.#records.add(revision, sub, record);
      this.versions++;
      bytes += record.length;
      if (bytes < BYTES_PER_STEP) continue;
      bytes = 0;
      yield;
    }
  }

  /** Each batch must be written before the next is asked for. */
  *batches(pages: Pages): Generator<Iterable<PageWrite>, void> {
    const { position, revision, compactRevision, configuration } = this.#source;
    const view = pages.view();
    try {
      yield* this.#attachKeys(view, INDEX);
      yield* this.#attachKeys(view, LONG);
    } finally {
      view.close();
    }
    yield this.#leaseWrites();
    const state = { position, revision, compactRevision, keys: this.keys, flush: INSTALLED, configuration };
    const format = formatAt('state', FLOOR_LEVEL);
    yield [compactedWrite(this.#compacted, this.#salt), stateWrite({ format, ...state }, this.#salt)];
  }

  *#leaseWrites(): Generator<PageWrite> {
    for (const { id, ttl } of this.#source.leases) {
      const content = { kind: 'lease', granted: this.#source.position.index, ttl } as const;
      yield leaseRowWrite({ id, ordinal: LEASE_ITSELF, content }, INSTALLED, this.#salt);
    }
  }

  /** It also yields empty batches, so that the event loop gets its turns. */
  *#attachKeys(view: PagesView, table: string): Generator<PageWrite[]> {
    const batch: PageWrite[] = [];
    let previous = new Uint8Array(0);
    let visited = 0;
    for (const [at, value] of view.range(table, { verified: true, direct: true })) {
      const head = headOfRecord(mainOfIndex(at), subOfIndex(at), value);
      if (head.deleted) this.#compacted = Math.min(this.#compacted, head.main - 1);
      if (isSameKey(previous, at)) this.#compacted = Math.min(this.#compacted, mainOfIndex(previous) - 1);
      else if (!head.deleted) {
        this.keys++;
        if (head.lease !== 0n) batch.push(...this.#attach(view, head));
      }
      if (previous.length !== at.length) previous = new Uint8Array(at.length);
      previous.set(at);
      if (++visited % ENTRIES_PER_BATCH === 0) yield batch.splice(0);
    }
    yield batch;
  }

  #attach(view: PagesView, head: Head): PageWrite[] {
    const record = view.get(RECORDS, recordKey(head.main, head.sub));
    assert(record !== undefined, 'an index entry was written with its record');
    const attached = this.#attached.get(head.lease);
    if (attached === undefined) return this.#rewrite({ ...head, lease: 0n }, recordKeyView(record), recordValueView(record));
    this.#attached.set(head.lease, attached + 1);
    const content = { kind: 'key', key: toBinaryString(recordKeyView(record)) } as const;
    return [leaseRowWrite({ id: head.lease, ordinal: attached + 1, content }, INSTALLED, this.#salt)];
  }

  #rewrite(head: Head, key: Uint8Array, value: Uint8Array): PageWrite[] {
    const record = copyOf(this.#encode(head, key, value));
    const at = copyOf(this.#records.placeOf(key, head.main, head.sub));
    return [
      { table: RECORDS, key: copyOf(recordKey(head.main, head.sub)), value: record },
      { table: isLong(key) ? LONG : INDEX, key: at, value: copyOf(indexValueOfRecord(at, record, this.#salt)) },
    ];
  }

  /** The record is valid until the next call. */
  #encode(head: Head, key: Uint8Array, value: Uint8Array): Uint8Array {
    const length = recordBytes(key.length, value.length);
    if (length > this.#space.bytes.length) this.#space = newSpace(2 * length);
    writeRecord(this.#space, 0, head, key, value, this.#salt);
    return this.#space.bytes.subarray(0, length);
  }
}

function newSpace(length: number): RecordSpace {
  const bytes = new Uint8Array(length);
  return { bytes, view: new DataView(bytes.buffer) };
}
