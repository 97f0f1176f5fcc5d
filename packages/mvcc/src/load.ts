// Fills empty pages with a history from elsewhere, in memory that does not grow with it:
//
//   1. The records are written in the order in which they come. Their index entries follow in sorted runs.
//   2. One pass over the index finds the newest version of each key, counts the keys, and attaches them to their leases.
//   3. The state record comes last, and then the new generation becomes current.
//
// Superseded versions at or below the compact revision are left to the next physical compaction.
import { assert, crc32c, FIRST_LEVEL, formatAt, toBinaryString, utf8Encode } from '@reknit/base';
import { copyOf } from './copy.js';
import { INSTALLED, LEASE_ITSELF, leaseRowWrite } from './leases/lease-rows.js';
import { LongKeys } from './long-keys.js';
import { stateWrite } from './meta.js';
import {
  INDEX,
  indexKey,
  isLong,
  isSameKey,
  LONG,
  longIndexKey,
  mainOfIndex,
  RECORDS,
  recordKey,
  subOfIndex,
} from './page-keys.js';
import type { Pages, PagesHome, PagesView, PageWrite } from './pages.js';
import {
  encodeIndexValue,
  type Head,
  headOfRecord,
  type RecordSpace,
  recordBytes,
  recordKeyView,
  recordValueView,
  writeRecord,
} from './record-codec.js';
import { SortedWrites } from './sorted-writes.js';
import type { AppliedPosition, HistoryState, HistoryVersion } from './types.js';

export interface LoadSource extends HistoryState {
  readonly position: AppliedPosition;
  /** The caller's own record; see `KeySpace.configuration`. */
  readonly configuration: Uint8Array;
  /** As in `KeySpaceOptions`. */
  readonly keyspace?: string;
  /** It is walked once. An exception that it throws ends the load and is passed to `done`. */
  versions(): Iterable<HistoryVersion>;
}

export type LoadOutcome =
  | { readonly ok: true; readonly keys: number; readonly versions: number }
  | { readonly ok: false; readonly error: unknown };

interface IndexEntry extends Head {
  readonly key: string;
}

/** A longer run of sorted index entries touches the pages of the index less often. */
const RUN_BYTES = 64 * 1024 * 1024;
/** The pass over the index gives the event loop a turn after this many entries. */
const ENTRIES_PER_BATCH = 8192;
const SLAB_BYTES = 1024 * 1024;

/** A key whose newest version names a lease that is not among the source's leases is loaded without a lease. */
export function loadKeySpace(home: PagesHome, source: LoadSource, done: (outcome: LoadOutcome) => void): void {
  // A home must be opened before it can create a generation, and only a created one is written at full speed.
  home.openCurrent().close();
  const pages = home.create();
  const loader = new Loader(source);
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
  readonly #longKeys = new LongKeys();
  /** The number of keys that are attached to each lease so far. */
  readonly #attached: Map<bigint, number>;
  #slab: RecordSpace = newSlab(0);
  #slabUsed = 0;

  constructor(source: LoadSource) {
    this.#source = source;
    this.#salt = crc32c(utf8Encode(source.keyspace ?? ''));
    this.#attached = new Map(source.leases.map(({ id }) => [id, 0]));
  }

  /** Each batch must be written before the next is asked for. */
  *batches(pages: Pages): Generator<Iterable<PageWrite>, void> {
    const { position, revision, compactRevision, configuration } = this.#source;
    yield this.#versionWrites();
    const view = pages.view();
    try {
      yield* this.#attachKeys(view, INDEX);
      yield* this.#attachKeys(view, LONG);
    } finally {
      view.close();
    }
    yield this.#leaseWrites();
    const state = { position, revision, compactRevision, keys: this.keys, flush: INSTALLED, configuration };
    yield [stateWrite({ format: formatAt('state', FIRST_LEVEL), ...state }, this.#salt)];
  }

  *#versionWrites(): Generator<PageWrite> {
    let run = new SortedWrites();
    for (const { key, value, revision, sub, createRevision, version, lease, deleted } of this.#source.versions()) {
      assert(revision <= this.#source.revision, 'no version lies above the revision of its history');
      const entry = { key: toBinaryString(key), main: revision, sub, create: createRevision, version, lease, deleted };
      this.versions++;
      yield this.#recordWrite(entry, value);
      run.add(this.#indexWrite(entry));
      if (run.bytes < RUN_BYTES) continue;
      yield* run.take();
      run = new SortedWrites();
    }
    yield* run.take();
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
    let newest: Uint8Array | undefined;
    let visited = 0;
    for (const [at, value] of view.range(table, { verified: true, direct: true })) {
      if (newest === undefined || !isSameKey(newest, at)) {
        newest = copyOf(at);
        const head = headOfRecord(mainOfIndex(at), subOfIndex(at), value);
        if (!head.deleted) this.keys++;
        if (!head.deleted && head.lease !== 0n) batch.push(...this.#attach(view, head));
      }
      if (++visited % ENTRIES_PER_BATCH === 0) yield batch.splice(0);
    }
    yield batch;
  }

  #attach(view: PagesView, head: Head): PageWrite[] {
    const record = view.get(RECORDS, recordKey(head.main, head.sub));
    assert(record !== undefined, 'an index entry was written with its record');
    const key = toBinaryString(recordKeyView(record));
    const attached = this.#attached.get(head.lease);
    if (attached === undefined) {
      const entry = { ...head, key, lease: 0n };
      return [owned(this.#recordWrite(entry, recordValueView(record))), owned(this.#indexWrite(entry))];
    }
    this.#attached.set(head.lease, attached + 1);
    return [leaseRowWrite({ id: head.lease, ordinal: attached + 1, content: { kind: 'key', key } }, INSTALLED, this.#salt)];
  }

  #recordWrite(entry: IndexEntry, value: Uint8Array): PageWrite {
    const length = recordBytes(entry.key.length, value.length);
    if (this.#slabUsed + length > this.#slab.bytes.length) {
      this.#slab = newSlab(Math.max(length, SLAB_BYTES));
      this.#slabUsed = 0;
    }
    const at = this.#slabUsed;
    this.#slabUsed += length;
    writeRecord(this.#slab, at, entry, entry.key, value, this.#salt);
    return { table: RECORDS, key: recordKey(entry.main, entry.sub), value: this.#slab.bytes.subarray(at, at + length) };
  }

  #indexWrite(entry: IndexEntry): PageWrite {
    const { key, main, sub } = entry;
    const at = isLong(key) ? longIndexKey(this.#longKeys.idFor(key), main, sub) : indexKey(key, main, sub);
    return { table: isLong(key) ? LONG : INDEX, key: at, value: encodeIndexValue(at, entry, this.#salt) };
  }
}

/** The key of a record's or an index entry's write is scratch space, which the next such write reuses. */
const owned = (write: PageWrite): PageWrite => ({ ...write, key: copyOf(write.key) });

function newSlab(length: number): RecordSpace {
  const bytes = new Uint8Array(length);
  return { bytes, view: new DataView(bytes.buffer) };
}
