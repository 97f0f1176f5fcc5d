// Fills empty pages with a history from elsewhere, in memory that does not grow with it:
//
//   1. The records are written in the order in which they come. Their index entries follow in sorted runs.
//   2. One pass over the index finds the newest version of each key, counts the keys, and attaches them to their leases.
//   3. The state record comes last.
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

const BATCH_BYTES = 4 * 1024 * 1024;
const BATCH_WRITES = 8192;
/** While one batch is written, the next is prepared. */
const BATCHES_UNDER_WAY = 2;
/** A longer run touches the pages of the index less often. */
const RUN_BYTES = 32 * 1024 * 1024;
const INDEX_ENTRY_BYTES = 128;
const SLAB_BYTES = 1024 * 1024;

/** A key whose newest version names a lease that is not among the source's leases is loaded without a lease. */
export function loadKeySpace(home: PagesHome, source: LoadSource, done: (outcome: LoadOutcome) => void): void {
  const pages = home.openCurrent();
  const loader = new Loader(source);
  const end = (outcome: LoadOutcome): void => {
    pages.close();
    done(outcome);
  };
  const failed = (error: unknown): void => end({ ok: false, error });
  const finished = (): void => end({ ok: true, keys: loader.keys, versions: loader.versions });
  writeAll(pages, loader.versionBatches(), failed, () => writeAll(pages, loader.lastBatches(pages), failed, finished));
}

/** Calls one of the two callbacks, once no write is under way. */
function writeAll(pages: Pages, batches: Generator<PageWrite[]>, failed: (error: unknown) => void, finished: () => void): void {
  let underWay = 0;
  let exhausted = false;
  let failure: unknown;
  const written = (error: Error | undefined): void => {
    underWay--;
    failure ??= error;
    advance();
  };
  const advance = (): void => {
    try {
      while (failure === undefined && !exhausted && underWay < BATCHES_UNDER_WAY) {
        const next = batches.next();
        if (next.done === true) exhausted = true;
        else {
          underWay++;
          pages.write(next.value, written);
        }
      }
    } catch (error) {
      failure = error;
    }
    if (underWay > 0) return;
    batches.return(undefined);
    if (failure === undefined) finished();
    else failed(failure);
  };
  advance();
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

  *versionBatches(): Generator<PageWrite[]> {
    const batch: PageWrite[] = [];
    const run: IndexEntry[] = [];
    let batchBytes = 0;
    let runBytes = 0;
    for (const { key, value, revision, sub, createRevision, version, lease, deleted } of this.#source.versions()) {
      assert(revision <= this.#source.revision, 'no version lies above the revision of its history');
      const entry = { key: toBinaryString(key), main: revision, sub, create: createRevision, version, lease, deleted };
      this.versions++;
      batch.push(this.#recordWrite(entry, value));
      run.push(entry);
      batchBytes += key.length + value.length;
      runBytes += key.length + INDEX_ENTRY_BYTES;
      if (batchBytes >= BATCH_BYTES || batch.length >= BATCH_WRITES) {
        batchBytes = 0;
        yield batch.splice(0);
      }
      if (runBytes < RUN_BYTES) continue;
      runBytes = 0;
      yield* this.#indexBatches(run.splice(0));
    }
    yield batch;
    yield* this.#indexBatches(run);
  }

  /** All of `versionBatches` must be written before this begins. */
  *lastBatches(pages: Pages): Generator<PageWrite[]> {
    const { position, revision, compactRevision, configuration, leases } = this.#source;
    const view = pages.view();
    try {
      yield* this.#attachKeys(view, INDEX);
      yield* this.#attachKeys(view, LONG);
    } finally {
      view.close();
    }
    for (let at = 0; at < leases.length; at += BATCH_WRITES) {
      yield leases.slice(at, at + BATCH_WRITES).map(({ id, ttl }) => {
        const content = { kind: 'lease', granted: position.index, ttl } as const;
        return leaseRowWrite({ id, ordinal: LEASE_ITSELF, content }, INSTALLED, this.#salt);
      });
    }
    const state = { position, revision, compactRevision, keys: this.keys, flush: INSTALLED, configuration };
    yield [stateWrite({ format: formatAt('state', FIRST_LEVEL), ...state }, this.#salt)];
  }

  *#indexBatches(run: IndexEntry[]): Generator<PageWrite[]> {
    run.sort((left, right) => (left.key < right.key ? -1 : Number(left.key > right.key)));
    for (let at = 0; at < run.length; at += BATCH_WRITES) {
      yield run.slice(at, at + BATCH_WRITES).map((entry) => this.#indexWrite(entry));
    }
  }

  /** It also yields empty batches, so that the event loop gets its turns. */
  *#attachKeys(view: PagesView, table: string): Generator<PageWrite[]> {
    const batch: PageWrite[] = [];
    let newest: Uint8Array | undefined;
    let visited = 0;
    for (const [at, value] of view.range(table, {})) {
      if (newest === undefined || !isSameKey(newest, at)) {
        newest = copyOf(at);
        const head = headOfRecord(mainOfIndex(at), subOfIndex(at), value);
        if (!head.deleted) this.keys++;
        if (!head.deleted && head.lease !== 0n) batch.push(...this.#attach(view, head));
      }
      if (++visited % BATCH_WRITES === 0) yield batch.splice(0);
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
      return [this.#recordWrite(entry, recordValueView(record)), this.#indexWrite(entry)];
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
    return { table: RECORDS, key: copyOf(recordKey(entry.main, entry.sub)), value: this.#slab.bytes.subarray(at, at + length) };
  }

  #indexWrite(entry: IndexEntry): PageWrite {
    const { key, main, sub } = entry;
    const at = copyOf(isLong(key) ? longIndexKey(this.#longKeys.idFor(key), main, sub) : indexKey(key, main, sub));
    return { table: isLong(key) ? LONG : INDEX, key: at, value: encodeIndexValue(at, entry, this.#salt) };
  }
}

function newSlab(length: number): RecordSpace {
  const bytes = new Uint8Array(length);
  return { bytes, view: new DataView(bytes.buffer) };
}
