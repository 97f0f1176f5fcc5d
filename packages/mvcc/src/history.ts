// Everything that a keyspace holds at one revision, flushed or not, in a form that is independent of its storage.
import type { ReadView } from './read-view.js';
import { headOfRecord, recordKeyView, recordValueView } from './record-codec.js';
import { RecordScan } from './record-scan.js';
import type { History, HistoryVersion, KeySpace } from './types.js';

/** A scan pauses after invisible versions of this cost, which is about half a millisecond. */
const SKIPPED_COST_MAX = 200;

export function historyOf(readView: ReadView, { revision, compactRevision, leases }: KeySpace): History {
  let open = true;
  readView.retain();
  return {
    revision,
    compactRevision,
    leases: Array.from(leases, ({ id, ttl }) => ({ id, ttl })),
    versions: () => versionsOf(() => new RecordScan(readView, revision, compactRevision, 'direct')),
    close: () => {
      if (open) readView.release();
      open = false;
    },
  };
}

function* versionsOf(openScan: () => RecordScan): Generator<HistoryVersion | undefined> {
  const scan = openScan();
  try {
    let skipped = 0;
    for (let step = scan.step(); step !== 'end'; step = scan.step()) {
      if (step === 'visible') yield versionOf(scan);
      else skipped += scan.cost;
      if (skipped < SKIPPED_COST_MAX) continue;
      skipped = 0;
      yield undefined;
    }
  } finally {
    scan.close();
  }
}

function versionOf({ main, sub, record }: RecordScan): HistoryVersion {
  const { deleted, create, version, lease } = headOfRecord(main, sub, record);
  const key = recordKeyView(record);
  return { revision: main, sub, deleted, key, value: recordValueView(record), createRevision: create, version, lease };
}
