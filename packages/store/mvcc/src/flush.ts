// Generates the writes of a flush lazily: all records in revision order, then all index entries in key order, and the state last.
// In this order each page of the trees is touched once, however many transactions the flush takes. If a crash interrupts it, the
// records beyond the stored state are leftovers: readers do not see them, and the next flush removes them.
import { copyOf, toBinaryString } from '@reknit/base';
import type { Layer } from './layer.js';
import type { LongKeys } from './long-keys.js';
import { type StoredState, stateWrite } from './meta.js';
import {
  INDEX,
  indexKeyOfBytes,
  isLongLength,
  LONG,
  longIndexKey,
  mainOfRecord,
  RECORDS,
  recordKey,
  subOfRecord,
} from './page-keys.js';
import type { PagesView, PageWrite } from './pages.js';
import { checkRecord, encodeIndexValue, RECORD_HEADER_BYTES, recordKeyBytes, recordKeyView } from './record-codec.js';
import type { VersionCache } from './version-cache.js';

export const OVERLAY_BYTES_MAX: number = 64 * 1024 * 1024;
/** Above this share of the overlay's limit a flush hurries. A leisurely one would take longer than a request may wait. */
export const LEISURELY_SHARE = 0.75;
const FLUSH_BYTES_MIN = 8 * 1024 * 1024;
/** Two layers of this size stay below the overlay's limit. */
const FLUSH_BYTES_MAX = 28 * 1024 * 1024;
const FLUSH_BYTES_PER_KEY = 64;
/** The slots of the cache lie far apart. In a short loop the processor fetches many at once. */
const CACHED_AT_ONCE = 256;

/** Each touched page of the index is rewritten whole. So a larger index waits for more versions, which then share its pages. */
export const flushBytesFor = (keys: number, memoryShare: number = 1): number =>
  Math.min(Math.max(keys * FLUSH_BYTES_PER_KEY, FLUSH_BYTES_MIN), FLUSH_BYTES_MAX * memoryShare);

export interface FlushParts {
  readonly leftovers: readonly PageWrite[];
  readonly layer: Layer;
  readonly leases: Iterable<PageWrite>;
  readonly longKeys: LongKeys;
  readonly newest: VersionCache;
  readonly state: StoredState;
  readonly salt: number;
}

export function* flushWrites(parts: FlushParts): Generator<PageWrite> {
  yield* parts.leftovers;
  const { layer } = parts;
  for (let number = 0; number < layer.size; number++) {
    if (number % CACHED_AT_ONCE === 0) cacheVersions(parts, number);
    yield { table: RECORDS, key: recordKey(layer.mainOf(number), layer.subOf(number)), value: layer.recordOf(number) };
  }
  for (const some of layer.newestInOrder()) {
    for (const newest of some) {
      for (let number: number | undefined = newest; number !== undefined; number = layer.olderThan(number))
        yield indexWrite(layer.recordOf(number), layer.mainOf(number), layer.subOf(number), parts);
    }
  }
  yield* parts.leases;
  yield stateWrite(parts.state, parts.salt);
}

function cacheVersions({ layer, newest }: FlushParts, from: number): void {
  const to = Math.min(from + CACHED_AT_ONCE, layer.size);
  for (let number = from; number < to; number++) newest.flushing(layer.hashOf(number), layer.mainOf(number), layer.subOf(number));
}

function indexWrite(record: Uint8Array, main: number, sub: number, { longKeys, salt }: FlushParts): PageWrite {
  const at = indexPlace(record, main, sub, longKeys);
  return { table: indexOf(record), key: at, value: encodeIndexValue(at, record, salt) };
}

const indexOf = (record: Uint8Array): string => (isLongLength(recordKeyBytes(record)) ? LONG : INDEX);

/** Returns a view of scratch space. */
function indexPlace(record: Uint8Array, main: number, sub: number, longKeys: LongKeys): Uint8Array {
  const keyBytes = recordKeyBytes(record);
  if (isLongLength(keyBytes)) return longIndexKey(longKeys.idFor(toBinaryString(recordKeyView(record))), main, sub);
  return indexKeyOfBytes(record, RECORD_HEADER_BYTES, RECORD_HEADER_BYTES + keyBytes, main, sub);
}

/** Removes what lies beyond `revision`, index entries before the records that name them. */
export function leftoverRemovals(view: PagesView, revision: number, longKeys: LongKeys, salt: number): PageWrite[] {
  const removals: PageWrite[] = [];
  for (const [at, record] of view.range(RECORDS, { from: recordKey(revision + 1, 0).slice() })) {
    const main = mainOfRecord(at);
    const sub = subOfRecord(at);
    const place = copyOf(at);
    checkRecord(main, sub, record, salt);
    removals.push({ table: indexOf(record), key: copyOf(indexPlace(record, main, sub, longKeys)), value: undefined });
    removals.push({ table: RECORDS, key: place, value: undefined });
  }
  return removals;
}
