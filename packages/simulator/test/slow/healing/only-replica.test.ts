import { createClient } from '@reknit/client';
import { expect, test } from 'vitest';
import { endpointOf } from '../../../src/healing/agent-context.js';
import { CUT_LOG, LOST_DISK } from '../../../src/healing/faults/machines.js';
import { HealingCluster } from '../../../src/healing/healing-cluster.js';

const ORDER = { by: 'an operator', force: false };

/** Each member holds the only replica of one shard. */
async function clusterWithOnlyReplicas() {
  const cluster = new HealingCluster({ seed: 1, agents: 'one', faults: [] });
  cluster.mayRefuse = true;
  const settled = async (work: Promise<unknown>): Promise<string> => {
    const outcome = work.then(() => 'accepted', String);
    cluster.onActivity();
    await cluster.advance(5000);
    return await outcome;
  };
  const agent = cluster.agents[0]!;
  agent.start();
  await cluster.advance(10_000);
  const { keyspaces } = createClient({ endpoints: [endpointOf('n2')], transport: cluster.transport('operator') });
  expect(await settled(keyspaces.create('solo', { shards: 3, replicas: 1 }))).toBe('accepted');
  const victim = cluster.supervisedMembers[0]!;
  const { tree } = victim.member.machine.disk;
  const engine = agent.engine!;
  const repair = (force = false) => settled(engine.mend('n1', { ...ORDER, force, action: 'repair' }));
  const isSetAside = () => [...tree.files('entries').keys()].some((name) => name.includes('.aside-'));
  return { cluster, settled, engine, keyspaces, victim, repair, isSetAside };
}

test('the holder of an only replica may be restarted, but its data are not discarded', async () => {
  const { settled, engine, repair } = await clusterWithOnlyReplicas();
  expect(await repair()).toMatch(/would lose the keys of shard solo.*reknit member drain n1/);
  expect(await settled(engine.restart('n1', ORDER))).toBe('accepted');
});

test.each(['the shard is given up', 'its repair is forced'])('a damaged holder keeps its data until %s', async (cure) => {
  const { cluster, settled, engine, keyspaces, victim, repair, isSetAside } = await clusterWithOnlyReplicas();
  CUT_LOG.strike({ victim });
  await cluster.advance(15_000);
  expect(engine.status().subjects[0]).toMatchObject({ next: 'reknit keyspace recover solo --from backup' });
  expect(await repair()).toMatch(/last replica of shard solo.*--force/);
  expect(isSetAside()).toBe(false);
  expect(await (cure === 'its repair is forced' ? repair(true) : settled(keyspaces.delete('solo')))).toBe('accepted');
  expect(await cluster.until(60_000, () => isSetAside() && engine.status().subjects[0].state === 'living')).toBe(true);
});

test('a holder whose disk is lost is replaced only once its shard is given up', async () => {
  const { cluster, victim, engine, settled, keyspaces } = await clusterWithOnlyReplicas();
  LOST_DISK.strike({ victim });
  await cluster.advance(30_000);
  expect(engine.status().subjects[0]).toMatchObject({ next: 'reknit keyspace recover solo --from backup' });
  expect(await settled(keyspaces.delete('solo'))).toBe('accepted');
  const runs = () => [...cluster.incidents.values()].flatMap((incident) => incident.runs);
  expect(
    await cluster.until(60_000, () => runs().some(({ action, outcome }) => action === 'replace' && outcome === 'succeeded')),
  ).toBe(true);
});

test('a holder that has started without its volume serves its shard again after the mount and the advised restart', async () => {
  const { cluster, victim, engine, settled, keyspaces, isSetAside } = await clusterWithOnlyReplicas();
  const { tree } = victim.member.machine.disk;
  victim.member.kill();
  tree.rename('/data', '/volume');
  await cluster.advance(30_000);
  expect(JSON.stringify(engine.status().subjects[0])).toContain('reknit restart n1');
  tree.rename('/data', '/below-the-mount');
  tree.rename('/volume', '/data');
  expect(await settled(engine.restart('n1', ORDER))).toBe('accepted');
  await cluster.advance(30_000);
  const described = keyspaces.describe('solo');
  await settled(described);
  expect((await described).shards.flatMap(({ unavailable }) => unavailable)).toEqual([]);
  expect(isSetAside()).toBe(false);
});
