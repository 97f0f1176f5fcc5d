import { expect, test } from 'vitest';
import { searchSize, seedsFrom } from '../../../../../tests/support/search-size.js';
import { STORE } from '../../../src/failover/world.js';
import { FailoverSite, runFailover } from '../../../src/index.js';
import { SCENARIOS } from '../../failover/scenarios.js';

test.each(Object.entries(SCENARIOS))('%s', async (_, run) => {
  await expect(run(1)).resolves.toBeUndefined();
});

/** This many seeds in a row cover each kind of database with both leases. */
const BATCH = 14;

test.each(seedsFrom(0, searchSize({ short: 1, long: 100 }), BATCH))(
  'random faults never give two primaries or an undeclared loss, and the database becomes whole again (from seed %i)',
  async (first) => {
    let promotions = 0;
    for (let seed = first; seed < first + BATCH; seed++) {
      const { violations, log, epochs } = await runFailover(seed);
      expect.soft(violations, `seed ${seed}:\n${log.slice(-40).join('\n')}`).toEqual([]);
      promotions += epochs - 1;
    }
    expect(promotions).toBeGreaterThan(BATCH);
  },
);

test('a seed gives the same run twice', async () => {
  expect(await runFailover(3, 30_000)).toEqual(await runFailover(3, 30_000));
});

test('a store that is missing at the start is a problem only after a while', async () => {
  const site = new FailoverSite({ seed: 1, kind: 'durable' });
  site.heal();
  site.store.isUp = false;
  await site.world.run(10_000);
  expect(site.primary.agent?.role.report()).toMatchObject({ problem: undefined, whyNotPromoted: 'it waits for the store' });
  await site.world.run(30_000);
  expect(site.primary.agent?.role.report().problem).toMatch(/its role is unknown/);
});

test.each([
  ['its agent has restarted and lacks the last position', 74],
  ['the store answers it slowly', 93],
])('the fullest copy is not overtaken if %s', async (_, seed) => {
  expect((await runFailover(seed)).violations).toEqual([]);
});

test('the turn of the fullest copy does not pass while the store is down', async () => {
  const site = new FailoverSite({ seed: 1, kind: 'durable', mode: 'async' });
  const { world, store } = site;
  await site.settle();
  const replicas = site.hosts.filter((host) => host !== site.primary);
  const [behind, ahead] = replicas;
  site.clients.lagging.add(behind.name);
  await world.runUntil(() => ahead.database.log.length > behind.database.log.length + 2, 5000);
  for (const host of replicas) host.restraint = { kind: 'held', text: 'it is paused' };
  site.primary.powerOff();
  await world.runUntil(() => site.record?.phase === 'electing', 30_000);
  await world.run(1000);
  store.isUp = false;
  for (const host of replicas) host.restraint = undefined;
  await world.run(20_000);
  site.cut(ahead.name, [STORE]);
  store.resume('extended');
  await world.run(1500);
  world.cuts.clear();
  await world.run(10_000);
  expect([site.primary.name, site.record?.phase]).toEqual([ahead.name, 'serving']);
});

test.each([
  ['sync', 193_488_231],
  ['async', 193_488_971],
])('in %s mode, a copy that is ahead of a report from before the last promotion does not pass for complete', async (_, seed) => {
  expect((await runFailover(seed)).violations).toEqual([]);
});
