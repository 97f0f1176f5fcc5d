// Generates the writes of a flush lazily: all records in revision order, then all index entries in key order, and the state last.
// In this order each page of the trees is touched once, however many transactions the flush takes. If a crash interrupts it, the
// records beyond the stored state are leftovers: readers do not see them, and the next flush removes them.
import { toBinaryString } from '@reknit/base';
import { copyOf } from './copy.js';
import type { Layer } from './layer.js';
import type { LongKeys } from './long-keys.js';
import { type StoredState, stateWrite } from './meta.js';
import { INDEX, indexKey, isLong, LONG, longIndexKey, mainOfRecord, RECORDS, recordKey, subOfRecord } from './page-keys.js';
import type { PagesView, PageWrite } from './pages.js';
import { checkRecord, encodeIndexValue, type Head, recordKeyView } from './record-codec.js';

export const OVERLAY_BYTES_MAX: number = 64 * 1024 * 1024;
/** Above this share of the overlay's limit a flush hurries. A leisurely one would take longer than a request may wait. */
export const LEISURELY_SHARE = 0.75;
const FLUSH_BYTES_MIN = 8 * 1024 * 1024;
/** Two layers of this size stay below the overlay's limit. */
const FLUSH_BYTES_MAX = 28 * 1024 * 1024;
const FLUSH_BYTES_PER_KEY = 32;

/** Each touched page of the index is rewritten whole. So a larger index waits for more versions, which then share its pages. */
export const flushBytesFor = (keys: number): number =>
  Math.min(Math.max(keys * FLUSH_BYTES_PER_KEY, FLUSH_BYTES_MIN), FLUSH_BYTES_MAX);

export interface FlushParts {
  readonly leftovers: readonly PageWrite[];
  readonly layer: Layer;
  readonly leases: Iterable<PageWrite>;
  readonly longKeys: LongKeys;
  readonly state: StoredState;
  readonly salt: number;
}

export function* flushWrites(parts: FlushParts): Generator<PageWrite> {
  yield* parts.leftovers;
  const { layer } = parts;
  for (let number = 0; number < layer.size; number++) {
    yield { table: RECORDS, key: recordKey(layer.mainOf(number), layer.subOf(number)), value: layer.recordOf(number) };
  }
  for (const [key, newest] of layer.keys('')) {
    for (let number: number | undefined = newest; number !== undefined; number = layer.olderThan(number)) {
      yield indexWrite(key, layer.entry(number), parts);
    }
  }
  yield* parts.leases;
  yield stateWrite(parts.state, parts.salt);
}

function indexWrite(key: string, head: Head, { longKeys, salt }: FlushParts): PageWrite {
  const at = indexPlace(key, head.main, head.sub, longKeys);
  return { table: isLong(key) ? LONG : INDEX, key: at, value: encodeIndexValue(at, head, salt) };
}

/** Returns a view of scratch space. */
const indexPlace = (key: string, main: number, sub: number, longKeys: LongKeys): Uint8Array =>
  isLong(key) ? longIndexKey(longKeys.idFor(key), main, sub) : indexKey(key, main, sub);

/** Removes what lies beyond `revision`, index entries before the records that name them. */
export function leftoverRemovals(view: PagesView, revision: number, longKeys: LongKeys, salt: number): PageWrite[] {
  const removals: PageWrite[] = [];
  for (const [at, record] of view.range(RECORDS, { from: recordKey(revision + 1, 0).slice() })) {
    const main = mainOfRecord(at);
    const sub = subOfRecord(at);
    const place = copyOf(at);
    checkRecord(main, sub, record, salt);
    const key = toBinaryString(recordKeyView(record));
    removals.push({ table: isLong(key) ? LONG : INDEX, key: copyOf(indexPlace(key, main, sub, longKeys)), value: undefined });
    removals.push({ table: RECORDS, key: place, value: undefined });
  }
  return removals;
}
