// Locks, watches and views while an operator changes the cluster under them. tests/peers/recipes.test.ts has the restores.
import { expect, test } from 'vitest';
import type { KeyClient, Keyspace } from '../../../src/index.js';
import { eventually, text, useCluster } from '../../client/cluster.js';

const cluster = await useCluster({ nodes: 4, keyspaces: { jobs: { shards: 1 } } });
const client = cluster.client({ timeoutMs: 30_000 });
const { configuration, keyspaces } = client;
const shardOf = async (name: string) => (await eventually(() => keyspaces.describe(name))).shards[0]!;

async function startApplication(keys: KeyClient | Keyspace) {
  const lock = await keys.lock('{a}', { ttl: 3600 });
  const [watch, view] = [keys.watch({ key: '{a}' }), await keys.view()];
  await watch.ready;
  const expectWorking = async (value: string): Promise<void> => {
    await eventually(() => keys.put('{a}', value, { fence: lock.fence }));
    while (text((await watch.next()).value!.events[0]!.kv.value) !== value);
    await eventually(() => expect(view.get('{a}')).toBe(value));
    expect(lock.signal.aborted).toBe(false);
  };
  return { lock, watch, view, expectWorking };
}

test('they go on across a switch of protocol, a drain and the removal of a member', async () => {
  const applications = await Promise.all([client, client.keyspace('jobs')].map(startApplication));
  const expectWorking = (value: string) => Promise.all(applications.map((each) => each.expectWorking(value)));
  await eventually(() => configuration.change({ kind: 'switch', protocol: 'zab' }, { id: 'switch' }));
  await expectWorking('switched');
  const member = (await shardOf('jobs')).members[0]!;
  await eventually(() => keyspaces.drain(member));
  await expect.poll(async () => (await shardOf('jobs')).members, { timeout: 90_000 }).not.toContain(member);
  await expectWorking('drained');
  const { id } = (await configuration.show()).members.find(({ name }) => name === member)!;
  await eventually(() => configuration.change({ kind: 'remove', member: id }, { id: 'remove' }));
  await expectWorking('removed');
});

test('a lost shard that is recovered empty takes its lock away, ends a watch, and empties a view', async () => {
  await keyspaces.create('lone', { shards: 1, replicas: 1 });
  const { lock, watch, view, expectWorking } = await startApplication(client.keyspace('lone'));
  await expectWorking('before');
  const { id, members } = await shardOf('lone');
  await cluster.nodes.find(({ name }) => name === members[0])!.kill();
  await eventually(() => keyspaces.recover('lone', { shards: [{ id, from: 'empty' }], off: members, id: 'recover' }));
  expect((await lock.lease.lost).message).toContain('its key is gone');
  const drained = async (): Promise<void> => {
    for await (const _ of watch);
  };
  await expect(drained()).rejects.toMatchObject({ reason: 'compacted' });
  await eventually(() => expect([view.size, view.signal.aborted]).toEqual([0, false]));
});
