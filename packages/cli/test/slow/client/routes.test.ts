// Five real members, so that each shard has a leader, followers, and members without a replica.
import { shardOf } from '@reknit/hashring';
import { expect, test } from 'vitest';
import { type ClientOptions, createClient } from '../../../src/index.js';
import { useCluster } from '../../client/cluster.js';

const cluster = await useCluster({ nodes: 5, keyspaces: { orders: { shards: 8 }, again: { shards: 4 } } });
const admin = cluster.client({ timeoutMs: 60_000 });
const KEYS = Array.from({ length: 20 }, (_, at) => `key/${at}`);

function recordingClient(options: ClientOptions = {}) {
  const asked: string[] = [];
  const metadata = ({ endpoint }: { endpoint: string }) => {
    asked.push(endpoint);
    return {};
  };
  const client = createClient({ endpoints: cluster.endpoints, timeoutMs: 60_000, metadata, ...options });
  return Object.assign(client, { asked });
}

async function leadersOf(name: string) {
  const { shards } = await admin.keyspaces.describe(name);
  return KEYS.map((key) => cluster.nodes.find((node) => node.name === shards[shardOf(key, shards.length)]!.leader)!);
}

/** Waits for a round of calls in which each goes to its shard's leader, and to no other member. */
async function expectRouted({ asked }: { asked: string[] }, name: string, call: (key: string) => Promise<unknown>) {
  const misrouted = async () => {
    asked.length = 0;
    for (const key of KEYS) await call(key);
    const leaders = await leadersOf(name);
    return asked.filter((endpoint, at) => endpoint !== leaders[at]?.endpoint);
  };
  await expect.poll(misrouted, { timeout: 20_000 }).toEqual([]);
}

test("puts, reads, transactions and deletions go to their shard's leader", async () => {
  await using client = recordingClient();
  const orders = client.keyspace('orders');
  await expectRouted(client, 'orders', (key) => orders.put(key, key.repeat(10_000)));
  await expectRouted(client, 'orders', async (key) => expect(await orders.get(key)).toBe(key.repeat(10_000)));
  await expectRouted(client, 'orders', (key) => orders.txn().put(key, '').commit());
  await expectRouted(client, 'orders', (key) => orders.delete(key));
});

test('a client uses only its own endpoints, and a sticky one stays with the first', async () => {
  const endpoints = cluster.endpoints.slice(0, 2);
  await using few = recordingClient({ endpoints, keyspace: 'orders' });
  await using sticky = recordingClient({ balance: 'sticky', keyspace: 'orders' });
  for (const endpoint of cluster.endpoints) await few.get('key', { endpoint });
  few.asked.length = 0;
  for (const key of KEYS) await Promise.all([few.get(key), sticky.get(key)]);
  expect(new Set(few.asked)).toEqual(new Set(endpoints));
  expect(new Set(sticky.asked)).toEqual(new Set([endpoints[0]]));
});

test('routes follow a keyspace that is created again with more shards', async () => {
  await using client = recordingClient({ keyspace: 'again' });
  await expectRouted(client, 'again', (key) => client.put(key, ''));
  await admin.keyspaces.delete('again');
  await admin.keyspaces.create('again', { shards: 7 });
  await expectRouted(client, 'again', (key) => client.put(key, ''));
});

test('routes follow a leader that is lost, and each write is applied once', async () => {
  await using client = recordingClient({ keyspace: 'orders' });
  await expectRouted(client, 'orders', (key) => client.delete(key));
  await (await leadersOf('orders'))[0]!.kill();
  const counts = new Map(KEYS.map((key) => [key, { sent: 0, acknowledged: 0 }]));
  await expectRouted(client, 'orders', async (key) => {
    counts.get(key)!.sent++;
    await client.put(key, '');
    counts.get(key)!.acknowledged++;
  });
  for (const [key, { sent, acknowledged }] of counts) {
    const { version } = (await client.kv.range({ key })).kvs[0]!;
    expect(version).toBeGreaterThanOrEqual(acknowledged);
    expect(version).toBeLessThanOrEqual(sent);
  }
});
