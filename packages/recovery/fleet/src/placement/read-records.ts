import type { Millis } from '@reknit/base';
import type { KeyMark, KeyValue, StoreClient } from '@reknit/model';

/** The records by key. A record that has not changed is the same object as before. */
export type Records = ReadonlyMap<string, KeyValue>;

export interface RecordSource {
  readonly store: StoreClient;
  readonly callTimeoutMs: Millis;
}

/** Reads the listed records that have changed since they were known. Rejects when the store does not answer. */
export async function readRecords(source: RecordSource, marks: readonly KeyMark[], known: Records): Promise<Records> {
  const { store, callTimeoutMs } = source;
  const records = new Map<string, KeyValue>();
  for (const { key, modRevision } of marks) {
    const before = known.get(key);
    const found = before?.modRevision === modRevision ? before : await store.get('_system', key, { timeoutMs: callTimeoutMs });
    if (found !== undefined) records.set(key, found);
  }
  return records;
}
