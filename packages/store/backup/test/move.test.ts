// Guards of a move that need only one cluster. Whole moves are in tests/peers.

import { Code, createClient, EtcdError } from '@reknit/client';
import { expect, test } from 'vitest';
import { ON_NODE } from '../../../../tests/support/on-node.js';
import { moveCluster } from '../src/index.js';
import { headOf, isEndOfLease, revisionsAfter } from '../src/move/history.js';
import { ask } from '../src/move/move-error.js';
import { leaseOfDeleted } from '../src/move/operations.js';
import { Bench } from './support/bench.js';

test('the source is refused as the target even if it does not tell its status', async () => {
  const { endpoint, client, scratchDirectory } = await Bench.start();
  await using same = createClient({ endpoints: endpoint });
  const silent = { ...same, maintenance: { ...same.maintenance, status: () => Promise.reject(new Error('too slow')) } };
  const moving = moveCluster({
    ...ON_NODE,
    source: client,
    connectTarget: () => ({ client: silent, endpoints: ['the-source'], user: undefined }),
    startTarget: async () => undefined,
    directory: scratchDirectory,
    waitMs: 0,
    takeSwitchRequest: () => ({ quietMs: 0, refuse: () => undefined }),
    report: () => undefined,
    signal: new AbortController().signal,
  });
  await expect(moving).rejects.toMatchObject({ fault: 'wrong-target' });
});

test("a client's deletion is not taken for the end of the lease of its first key", async () => {
  const { client } = await Bench.start();
  const clusters = { source: client, clock: ON_NODE.clock };
  const lease = (await client.leases.grant({ ttl: 600 })).ID;
  for (const key of ['a/leased', 'b/1', 'b/2']) await client.kv.put({ key, value: '', lease });
  await client.kv.put({ key: 'a/plain', value: '' });
  const before = await headOf(clusters, 'source');
  await client.kv.deleteRange({ key: 'a/', prefix: true });
  await client.leases.revoke(lease);
  const verdicts: boolean[] = [];
  for await (const revision of revisionsAfter(clusters, 'source', before)) verdicts.push(await isEndOfLease(clusters, revision));
  expect(verdicts).toEqual([false, true]);
});

test('the lease of deleted keys is found at a target that leaves leases out of a read of keys alone, as etcd 3.7 does', async () => {
  const { client } = await Bench.start();
  const lease = (await client.leases.grant({ ttl: 600 })).ID;
  await client.kv.put({ key: 'leased', value: '', lease });
  const range = async (request) => {
    const answer = await client.kv.range(request);
    return request.keysOnly ? { ...answer, kvs: answer.kvs.map((kv) => ({ ...kv, lease: 0n })) } : answer;
  };
  const deletion = { type: 'delete', kv: { key: Buffer.from('leased') } };
  expect(await leaseOfDeleted({ target: { ...client, kv: { ...client.kv, range } }, clock: ON_NODE.clock }, [deletion])).toBe(
    lease,
  );
});

test('a read is repeated for a minute of the given clock, and its error then names the side', async () => {
  let now = 0;
  const after = (delay: number, callback: () => void) => {
    now += delay;
    queueMicrotask(callback);
    return { cancel: () => undefined };
  };
  const read = () => Promise.reject(new EtcdError(Code.unavailable, 'away', 'refused', 'unreachable'));
  await expect(ask({ now: () => now, wall: () => now, after }, 'source', read)).rejects.toMatchObject({
    fault: 'unreachable',
    side: 'source',
  });
  expect(now).toBe(61_150);
});
