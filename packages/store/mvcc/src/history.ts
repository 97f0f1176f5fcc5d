// Everything that a keyspace holds at one revision, flushed or not, in a form that is independent of its storage.
import { EMPTY_BYTES } from '@reknit/base';
import { CorruptRecordError } from './errors.js';
import { RECORDS, recordKey } from './page-keys.js';
import type { ReadView } from './read-view.js';
import { headOfRecord, recordKeyBytes, recordKeyView, recordValueBytes, recordValueView } from './record-codec.js';
import { RecordScan } from './record-scan.js';
import type { History, HistoryVersion, KeySpace } from './types.js';

/** A scan pauses after invisible versions of this cost, which is about half a millisecond. */
const SKIPPED_COST_MAX = 200;

export function historyOf(readView: ReadView, { revision, compactRevision, leases }: KeySpace): History {
  let open = true;
  let fingerprint: number | undefined;
  // A walk for sizes compares no checksums, so a read that was wrong only once shows here and nowhere else.
  const ended = (found: number): void => {
    fingerprint ??= found;
    if (found !== fingerprint)
      throw new CorruptRecordError(RECORDS, recordKey(revision, 0), 'records that changed between two reads');
  };
  readView.retain();
  return {
    revision,
    compactRevision,
    leases: Array.from(leases, ({ id, ttl }) => ({ id, ttl })),
    versions: (wanted = 'content') => {
      const openScan = (): RecordScan =>
        new RecordScan(readView, revision, compactRevision, wanted === 'sizes' ? 'unchecked' : 'direct');
      return versionsOf(openScan, wanted === 'sizes' ? sizesReader() : versionOf, ended);
    },
    close: () => {
      if (open) readView.release();
      open = false;
    },
  };
}

function* versionsOf(
  openScan: () => RecordScan,
  read: (scan: RecordScan) => HistoryVersion,
  ended: (fingerprint: number) => void,
): Generator<HistoryVersion | undefined> {
  const scan = openScan();
  try {
    let skipped = 0;
    let fingerprint = 0;
    for (let step = scan.step(); step !== 'end'; step = scan.step()) {
      if (step === 'visible') {
        const version = read(scan);
        fingerprint = withSizes(fingerprint, version);
        yield version;
      } else skipped += scan.cost;
      if (skipped < SKIPPED_COST_MAX) continue;
      skipped = 0;
      yield undefined;
    }
    ended(fingerprint);
  } finally {
    scan.close();
  }
}

function versionOf({ main, sub, record }: RecordScan): HistoryVersion {
  const { deleted, create, version, lease } = headOfRecord(main, sub, record);
  const key = recordKeyView(record);
  return { revision: main, sub, deleted, key, value: recordValueView(record), createRevision: create, version, lease };
}

/** Neighbours often have equal lengths, and then share their views. */
function sizesReader(): (scan: RecordScan) => HistoryVersion {
  let [key, value] = [EMPTY_BYTES, EMPTY_BYTES];
  return ({ main, sub, record }) => {
    const { deleted, create, version, lease } = headOfRecord(main, sub, record);
    if (key.length !== recordKeyBytes(record)) key = recordKeyView(record);
    if (value.length !== recordValueBytes(record)) value = recordValueView(record);
    return { revision: main, sub, deleted, key, value, createRevision: create, version, lease };
  };
}

const mix = (hash: number, value: number): number => Math.imul(hash ^ value ^ (value / 0x1_0000_0000), 0x0100_0193);

function withSizes(hash: number, { revision, deleted, key, value, createRevision, version, lease }: HistoryVersion): number {
  const numbers = mix(mix(mix(mix(hash, revision), createRevision), version), lease === 0n ? 0 : Number(lease));
  return mix(mix(numbers, key.length), deleted ? -1 : value.length);
}
