import { expect, test } from 'vitest';
import { HealingCluster } from '../../../src/healing/healing-cluster.js';

async function atRest(): Promise<HealingCluster> {
  const cluster = new HealingCluster({ seed: 1, agents: 'one', faults: [] });
  cluster.agents[0]!.start();
  expect(await cluster.until(30_000, () => cluster.isWell)).toBe(true);
  await cluster.advance(3000);
  return cluster;
}

async function probesIn(cluster: HealingCluster, duration: number): Promise<readonly number[]> {
  const before = cluster.supervisedMembers.map(({ probes }) => probes);
  await cluster.advance(duration);
  return cluster.supervisedMembers.map(({ probes }, at) => probes - before[at]!);
}

test('an agent does not probe members that report to it, also after their restart', async () => {
  const cluster = await atRest();
  expect(await probesIn(cluster, 10_000)).toEqual([0, 0, 0]);
  cluster.supervisedMembers[0]!.member.kill();
  await cluster.advance(10_000);
  expect(cluster.isWell).toBe(true);
  expect(await probesIn(cluster, 10_000)).toEqual([0, 0, 0]);
});

test('a member whose reports stop is probed until they resume, without an incident', async () => {
  const cluster = await atRest();
  const incidents = cluster.incidents.size;
  cluster.supervisedMembers[0]!.member.member!.tickListeners.clear();
  expect((await probesIn(cluster, 4000))[0]).toBeGreaterThan(4);
  expect(await probesIn(cluster, 4000)).toEqual([0, 0, 0]);
  expect(cluster.incidents.size).toBe(incidents);
});
