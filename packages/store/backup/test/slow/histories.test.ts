// Which clusters may write to a place that holds a backup, and whose files they prune.

import { createSecretKey, randomBytes } from 'node:crypto';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import type { Client } from '@reknit/client';
import { describe, expect, test } from 'vitest';
import { ON_NODE } from '../../../../../tests/support/on-node.js';
import { directoryStorage } from '../../../../host/src/embedded/storage.js';
import { type BackupNowOptions, backupNow, markVerified, prune, type SnapshotEntry } from '../../src/index.js';
import { volatileMemory } from '../../src/place.js';
import { Bench, HOUR } from '../support/bench.js';

const REFUSED = { fault: 'other-cluster' };

/** The member then answers as etcd and earlier versions do. */
const withoutIdentity = (client: Client): Client => ({
  ...client,
  call: (operation, ...rest) => client.call({ ...operation, path: operation.path.replace('Identify', 'Unknown') }, ...rest),
});

async function beat({ load, client }: Bench, times: number): Promise<number> {
  for (let count = 0; count < times; count++) await load.put(client, 'heartbeat', `${count}`);
  return load.revision;
}

async function withOrders(): Promise<Bench> {
  const bench = await Bench.start();
  for (const key of ['schema', 'heartbeat', 'order-1', 'order-2']) await bench.load.put(bench.client, key, '0');
  return bench;
}

/** Verifies the newest backup, lets the retention pass, and returns the snapshots that are left. */
async function afterRetention(newest: Bench, { storage }: Bench): Promise<string[]> {
  await markVerified(storage, await newest.restore({ storage }), Date.now());
  await prune({ storage, keepMs: 1, now: Date.now() + HOUR });
  return storage.names('snapshot');
}

describe.each([
  ['with an identity', (client: Client) => client],
  ['without an identity', withoutIdentity],
])('a store %s', (_, seen) => {
  const store = (source: Bench, { storage }: Bench, options: Partial<BackupNowOptions> = {}): Promise<SnapshotEntry> =>
    backupNow({ ...ON_NODE, storage, client: seen(source.client), scratchDirectory: source.scratchDirectory, ...options });

  test('is refused at every revision after it restarted empty, and never prunes the real data once it is let in', async () => {
    const bench = await withOrders();
    const real = await store(bench, bench);
    const files = bench.storage.names('');
    const emptied = await bench.replace();
    await emptied.load.put(emptied.client, 'schema', '0');
    for (let round = 0; round < 5; round++) {
      await beat(emptied, 1);
      await expect(store(emptied, bench)).rejects.toMatchObject(REFUSED);
    }
    await emptied.client.kv.compact(emptied.load.revision);
    for (const memory of [undefined, volatileMemory()])
      await expect(store(emptied, bench, { memory })).rejects.toMatchObject(REFUSED);
    expect(bench.storage.names('')).toEqual(files);

    await store(emptied, bench, { newBranch: true });
    await beat(emptied, 1);
    const last = await store(emptied, bench);
    expect(await afterRetention(emptied, bench)).toEqual([real.name, last.name]);
  });

  test('is refused as another cluster, also after it has compacted the stored revisions', async () => {
    const [bench, other] = [await withOrders(), await Bench.start()];
    await store(bench, bench);
    await other.client.kv.compact(await beat(other, 9));
    await expect(store(other, bench)).rejects.toMatchObject(REFUSED);
  });

  test('goes on after a compaction, and prunes its earlier snapshots, also those that name no identity', async () => {
    const bench = await withOrders();
    await store(bench, bench, { client: withoutIdentity(bench.client) });
    await bench.load.run(bench.client, 40);
    await store(bench, bench);
    await bench.client.kv.compact(await bench.load.run(bench.client, 40));
    const last = await store(bench, bench);
    expect(await afterRetention(bench, bench)).toEqual([last.name]);
  });

  test('is refused when it runs on an old copy of its data directory', async () => {
    const place = await Bench.start();
    const [directory, copy] = [join(place.scratchDirectory, 'data'), join(place.scratchDirectory, 'copy')];
    const first = await Bench.start(directoryStorage(directory));
    await beat(first, 2);
    await store(first, place);
    await first.kill();
    cpSync(directory, copy, { recursive: true });
    const second = await first.replace(directoryStorage(directory));
    await second.client.put('order', 'paid');
    await store(second, place);
    const outdated = await second.replace(directoryStorage(copy));
    await expect(store(outdated, place)).rejects.toMatchObject(REFUSED);
    await outdated.client.kv.compact(await beat(outdated, 5));
    await expect(store(outdated, place)).rejects.toMatchObject(REFUSED);
  });

  test('succeeds the backup that it was restored from, at any moment of it, and no other backup', async () => {
    const [bench, other] = [await withOrders(), await Bench.start()];
    const { revision } = await store(bench, bench);
    await bench.client.kv.deleteRange({ key: '', prefix: true });
    await store(bench, bench);
    const old = bench.storage.names('snapshot');
    await beat(other, 9);
    await store(other, other);
    const copy = await bench.startRestored({ revision });
    await expect(store(copy, other)).rejects.toMatchObject(REFUSED);
    const { name } = await store(copy, bench);
    expect(await afterRetention(copy, bench)).toEqual([...old, name].sort());
  });

  test('succeeds the backup that it was restored from with its revisions', async () => {
    const bench = await withOrders();
    const old = await store(bench, bench);
    const copy = await bench.startRestored({}, 'keep');
    await beat(copy, 1);
    const { name } = await store(copy, bench);
    expect(await afterRetention(copy, bench)).toEqual([old.name, name].sort());
  });

  test('does not enter the branch of an idle writer after it restarted empty', async () => {
    const bench = await withOrders();
    const own = seen(bench.client);
    let passed: Promise<unknown> = Promise.resolve();
    const range: Client['kv']['range'] = async (...call) => {
      await own.kv.range({ key: 'any' });
      return await passed.then(() => own.kv.range(...call));
    };
    const writer = await bench.begin({ client: { ...own, kv: { ...own.kv, range } } });
    await expect.poll(() => writer.status.storedUntil).toBeDefined();
    passed = bench.replace().then((emptied) => beat(emptied, 9));
    await expect.poll(() => writer.status.problem).toMatchObject(REFUSED);
    expect((await bench.restore()).revision).toBe(bench.load.revision);
  });
});

test('a store that restarted empty is refused although the stored default has no keys either, as beside sharded keyspaces', async () => {
  const bench = await Bench.start();
  await backupNow({ ...ON_NODE, ...bench, memory: volatileMemory() });
  const { client } = await bench.replace();
  await expect(backupNow({ ...ON_NODE, ...bench, client, memory: volatileMemory() })).rejects.toMatchObject(REFUSED);
});

test('a store without an identity goes on beside a backup that it cannot read, and does not prune that', async () => {
  const bench = await withOrders();
  const options = { ...bench, client: withoutIdentity(bench.client) };
  for (const _ of ['lost', 'new']) await backupNow({ ...ON_NODE, ...options, key: createSecretKey(randomBytes(32)) });
  expect(await prune({ storage: bench.storage, keepMs: 1, now: Date.now() + HOUR })).toMatchObject({ removed: [] });
});
