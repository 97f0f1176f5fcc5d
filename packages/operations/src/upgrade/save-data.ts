// Saves the clients' keyspace as an etcd snapshot file. Members of the first release have no Snapshot call, so their keys are read in
// pages at one revision. That file has every key with its revisions and its lease, but no history.
import { closeSync, openSync, readSync, rmSync, writeFileSync } from 'node:fs';
import { concatBytes } from '@reknit/base';
import { type Client, Code, EtcdError } from '@reknit/client';
import type { KeyValue } from '@reknit/etcd-api';
import { NO_AUTH, type SnapshotLease, type Version } from '@reknit/etcd-snapshot';
import { saveSnapshotStream, verifySnapshotFile, writeSnapshotFile } from '@reknit/etcd-snapshot/node';
import { warnOfLeftOut } from '../keyspaces/left-out.js';

export interface SavedData {
  readonly file: string;
  readonly revision: number;
  readonly keys: number;
}

/** A key without its bytes, which wait in a file until the keys are sorted by revision. */
interface SpooledKey extends Omit<KeyValue, 'key' | 'value'> {
  readonly position: number;
  readonly keyBytes: number;
  readonly valueBytes: number;
}

/** The number of keys in a page follows the size of the last one. */
const PAGE = { keysFirst: 16, keysMax: 10_000, bytes: 2 * 1024 * 1024 };
const PAGE_TIMEOUT_MS = 60_000;
const ZERO = new Uint8Array(1);
/** A lease that has ended since the revision ends right after a restore, too. */
const ENDED_LEASE_SECONDS = 1;

/** Writes the file and reads it back. */
export async function saveData(client: Client, file: string): Promise<SavedData> {
  try {
    await saveSnapshotStream(file, client.snapshot());
  } catch (error) {
    if (!(error instanceof EtcdError && error.code === Code.unimplemented)) throw error;
    await saveByRange(client, file);
  }
  const { revision, keys } = await verifySnapshotFile(file);
  await warnOfLeftOut(client, 'the snapshot');
  return { file, revision, keys };
}

export async function saveByRange(client: Client, file: string): Promise<void> {
  const spoolPath = `${file}.keys`;
  const spool = openSync(spoolPath, 'w+', 0o600);
  // The file has no name from here on, so it goes with this process.
  rmSync(spoolPath);
  try {
    const { revision, keys } = await spoolKeys(client, spool);
    const leases = await readLeases(client, keys);
    keys.sort((left, right) => left.modRevision - right.modRevision);
    const versions = (): Iterable<Version> => readSpool(spool, keys);
    await writeSnapshotFile(file, { revision, compactRevision: revision, leases, auth: NO_AUTH, alarms: [], versions });
  } finally {
    closeSync(spool);
  }
}

async function spoolKeys(client: Client, spool: number): Promise<{ readonly revision: number; readonly keys: SpooledKey[] }> {
  const keys: SpooledKey[] = [];
  let [from, revision, limit, position]: [Uint8Array, number, number, number] = [ZERO, 0, PAGE.keysFirst, 0];
  for (;;) {
    const page = await client.kv
      .range({ key: from, rangeEnd: ZERO, revision, limit }, { timeoutMs: PAGE_TIMEOUT_MS })
      .catch((error: unknown) => {
        if (limit > 1 && error instanceof EtcdError && error.code === Code.resourceExhausted) return 'too large' as const;
        throw error;
      });
    if (page === 'too large') {
      limit = Math.ceil(limit / 4);
      continue;
    }
    revision ||= page.header?.revision ?? 0;
    const begin = position;
    for (const { key, value, ...rest } of page.kvs) {
      keys.push({ ...rest, position, keyBytes: key.length, valueBytes: value.length });
      position += key.length + value.length;
    }
    writeFileSync(spool, concatBytes(page.kvs.flatMap(({ key, value }) => [key, value])));
    const last = page.kvs.at(-1);
    if (!page.more || last === undefined) return { revision, keys };
    from = concatBytes([last.key, ZERO]);
    limit = Math.min(PAGE.keysMax, 2 * limit, Math.ceil((limit * PAGE.bytes) / (position - begin)));
  }
}

async function readLeases({ leases: calls }: Client, keys: readonly SpooledKey[]): Promise<readonly SnapshotLease[]> {
  const ids = new Set((await calls.list()).leases.map(({ ID }) => ID));
  for (const key of keys) if (key.lease !== 0n) ids.add(key.lease);
  const leases: SnapshotLease[] = [];
  for (const id of ids) leases.push({ id, ttl: Math.max(ENDED_LEASE_SECONDS, (await calls.timeToLive(id)).grantedTTL) });
  return leases;
}

function* readSpool(spool: number, keys: readonly SpooledKey[]): Generator<Version> {
  let sub = 0;
  for (const [at, { modRevision, createRevision, version, lease, position, keyBytes, valueBytes }] of keys.entries()) {
    sub = keys[at - 1]?.modRevision === modRevision ? sub + 1 : 0;
    const bytes = Buffer.alloc(keyBytes + valueBytes);
    readSync(spool, bytes, 0, bytes.length, position);
    const [key, value] = [bytes.subarray(0, keyBytes), bytes.subarray(keyBytes)];
    yield { revision: modRevision, sub, deleted: false, key, value, createRevision, version, lease };
  }
}
