// Checks in two sequential scans that all records and index entries are whole and belong to each other. The checksum of an index
// entry covers its place and its content, and can also be computed from its record. So both tables must give the same sum.
import { toBinaryString } from '@reknit/base';
import { CorruptRecordError } from './errors.js';
import { INDEX, indexKeyOfBytes, isLong, LONG, longIndexKey, mainOfRecord, RECORDS, subOfRecord } from './page-keys.js';
import type { ReadView } from './read-view.js';
import { checkRecord, decodeIndexEntry, indexChecksumOf, indexValueOfRecord, recordKeyView } from './record-codec.js';

const WHOLE_TABLE = { verified: true, direct: true } as const;
/** Sums stay exact below this. */
const MODULUS = 2 ** 52;

/**
 * False says only that a closer look is needed, because an unfinished compaction also leaves rows without their partners. What an
 * unfinished flush has left is checked, but not summed.
 */
export function indexMatchesRecords(readView: ReadView): boolean {
  try {
    return sumOfRecords(readView) === sumOfEntries(readView);
  } catch (error) {
    if (error instanceof CorruptRecordError) return false;
    throw error;
  }
}

/** Each row also adds 2^32, so that one whose checksum is 0 counts too. */
const withEntry = (sum: number, value: Uint8Array): number => (sum + 2 ** 32 + indexChecksumOf(value)) % MODULUS;

function sumOfRecords({ view, salt, longKeys, flushedRevision }: ReadView): number {
  let sum = 0;
  for (const [at, record] of view.range(RECORDS, WHOLE_TABLE)) {
    const [main, sub] = [mainOfRecord(at), subOfRecord(at)];
    checkRecord(main, sub, record, salt);
    if (main > flushedRevision) continue;
    const key = recordKeyView(record);
    const place = isLong(key)
      ? longIndexKey(longKeys.idOf(toBinaryString(key)) ?? 0, main, sub)
      : indexKeyOfBytes(key, 0, key.length, main, sub);
    sum = withEntry(sum, indexValueOfRecord(place, record, salt));
  }
  return sum;
}

function sumOfEntries({ view, salt, flushedRevision }: ReadView): number {
  let sum = 0;
  for (const table of [INDEX, LONG]) {
    for (const [at, value] of view.range(table, WHOLE_TABLE)) {
      if (decodeIndexEntry('', at, value, salt).main <= flushedRevision) sum = withEntry(sum, value);
    }
  }
  return sum;
}
