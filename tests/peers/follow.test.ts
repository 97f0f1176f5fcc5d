// The follower of the backup package against a real etcd that is written to, compacted, killed and replaced.

import type { Flags } from '@reknit/drill/kit';
import { expect, onTestFinished, test } from 'vitest';
import { createClient } from '../../packages/client/src/index.js';
import { readHead } from '../../packages/store/backup/src/follow/calls.js';
import type { Change } from '../../packages/store/backup/src/follow/changes.js';
import { type FollowOptions, follow } from '../../packages/store/backup/src/follow/follow.js';
import { clientAt } from '../support/clients.js';
import { useEtcd } from '../support/members.js';
import { ON_NODE } from '../support/on-node.js';

const etcd = await useEtcd({ 'heartbeat-interval': 20, 'election-timeout': 200 });
const client = clientAt(etcd.endpoint);

/** Returns a function that pulls until everything written before its call has been delivered. */
async function following(options: Partial<FollowOptions> = {}): Promise<() => Promise<Change[]>> {
  const own = createClient({ endpoints: etcd.endpoint, timeoutMs: 1000 });
  const changes = follow({ ...ON_NODE, client: own, after: (await readHead(client)).revision, markIntervalMs: 20, ...options });
  onTestFinished(async () => {
    await changes.return();
    own.close();
  });
  return async () => {
    const [seen, since]: [Change[], number] = [[], Date.now()];
    for (;;) {
      const change = (await changes.next()).value as Change;
      seen.push(change);
      if (change.kind === 'caught-up' && change.atMs > since) return seen;
    }
  };
}

const revisionsOf = (changes: readonly Change[]) =>
  changes.flatMap((change) => (change.kind === 'revisions' ? change.revisions : []));

async function replaceEtcd(flags?: Flags): Promise<void> {
  await etcd.kill();
  etcd.erase();
  await etcd.start(flags);
  await readHead(client);
}

test('transactions come whole, a lease before its keys, and its revocation after their deletion', async () => {
  const catchUp = await following();
  expect((await catchUp()).map(({ kind }) => kind)).toContain('alarms');
  const { ID: id } = await client.leases.grant({ ttl: 600 });
  await client.kv.txn({ success: [{ put: { key: 'a', lease: id } }, { put: { key: 'b', lease: id } }] });
  const written = await catchUp();
  expect(revisionsOf(written).map(({ events }) => events.length)).toEqual([2]);
  const first = written.find(({ kind }) => kind !== 'caught-up');
  expect(first?.kind === 'leases' ? first.granted : first).toMatchObject(
    first?.kind === 'leases' ? [{ id }] : { leases: [{ id, ttl: 600 }] },
  );
  await client.leases.revoke(id);
  expect((await catchUp()).filter(({ kind }) => kind !== 'caught-up')).toMatchObject([
    { revisions: [{ events: [{ type: 'delete' }, { type: 'delete' }] }] },
    { revoked: [id] },
  ]);
});

test('a consumer that stalls gets a bounded portion at a time, and misses nothing', async () => {
  const catchUp = await following();
  await catchUp();
  for (let at = 0; at < 24; at++) await client.put('large', 'x'.repeat(1_000_000));
  const changes = await catchUp();
  expect(revisionsOf(changes)).toHaveLength(24);
  expect(revisionsOf(changes.filter(({ kind }) => kind === 'revisions').slice(0, 1)).length).toBeLessThan(12);
});

test('it goes on after a restart of the source', async () => {
  const catchUp = await following();
  const before = await client.put('k', '1');
  await catchUp();
  await etcd.kill();
  await etcd.start();
  await readHead(client);
  await client.put('k', '2');
  expect(revisionsOf(await catchUp()).map(({ revision }) => revision)).toEqual([before + 1]);
});

test('a compaction at the next revision is reported', async () => {
  const after = await client.put('k', '1');
  await client.kv.compact(await client.put('k', '2'));
  await expect((await following({ after }))()).rejects.toMatchObject({ reason: 'compacted' });
});

test('a source that began again is reported, whether its revision is lower or has overtaken', async () => {
  await replaceEtcd();
  const overtaken = await following();
  await client.put('k', 'old');
  await overtaken();
  const ahead = await following();
  await replaceEtcd();
  await expect(ahead()).rejects.toMatchObject({ reason: 'other-branch' });
  for (const value of ['new', 'newer']) await client.put('k', value);
  await expect(overtaken()).rejects.toThrow(/revision 2 has changed since/);
});

test('another cluster and one that does not answer are reported', async () => {
  const [replaced, gone] = [await following(), await following({ giveUpAfterMs: 200 })];
  await replaced();
  await etcd.kill();
  await expect(gone()).rejects.toMatchObject({ reason: 'unreachable' });
  await replaceEtcd({ 'initial-cluster-token': 'other' });
  await expect(replaced()).rejects.toMatchObject({ reason: 'other-cluster' });
});
