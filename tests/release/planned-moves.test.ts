// Planned moves in virtual time, beside rollouts, databases and random faults.
import { drainHost } from '@reknit/operations/moves';
import { expect, it } from 'vitest';
import { MovingFleet, moveThroughFault } from '../support/moving-fleet.js';
import { searchSize, seedsFrom } from '../support/search-size.js';
import { inFleet, type VirtualFleet, web } from '../support/virtual-fleet.js';
import { HOSTS, type Host } from '../truth/world.js';

const SEEDS = seedsFrom(1, searchSize({ short: 30, long: 300 }));

const drain = ({ world }: VirtualFleet, host: Host) => world.runOn('c', () => drainHost(host, { by: 'operator' }));

it.each([
  ['v2', 'run', 'a'],
  ['v2', 'stop', 'b'],
  ['crash', 'stop', 'a'],
  ['crash', 'run', 'b'],
] as const)(
  'in a rollout of %s with whenCutOff: %s, the instance of %s runs elsewhere after its stop',
  (version, whenCutOff, host) =>
    inFleet(web('v1', { whenCutOff }), async (fleet) => {
      const applying = fleet.apply(web(version, { whenCutOff }), 'c');
      await fleet.untilStep('web-1', undefined);
      await fleet.world.wait(200);
      await fleet.world.apply({ kind: 'stop-host', host });
      await applying;
      const last = version === 'crash' ? 'v1' : version;
      await fleet.until(async () => `${await fleet.versions()}` === `${last},${last}`, 1000);
      expect(fleet.outages.length).toBe(0);
    }),
);

it('a drain waits for a rollout', () =>
  inFleet(web('v1'), async (fleet) => {
    const applying = fleet.apply(web('v2'));
    await fleet.untilStep('web-1', undefined);
    expect(await drain(fleet, 'b')).toMatchObject({ ok: true });
    expect([await fleet.versions(), fleet.outages.length]).toEqual([['v2', 'v2'], 0]);
    await applying;
  }));

it('instances that stop first take turns, also when two hosts are drained at once', () =>
  inFleet(web('v1', { whenCutOff: 'stop' }), async (fleet) => {
    expect(await Promise.all([drain(fleet, 'a'), drain(fleet, 'b')])).toMatchObject([{ ok: true }, { ok: true }]);
    expect([(await fleet.world.look()).serving, fleet.outages.length]).toEqual([{ 'web-1': 'c', 'web-2': 'c' }, 0]);
  }));

it('an instance with one host fails its drain, and is paged after its stop until it is back', () =>
  inFleet(web('v1', { hosts: ['a'], instances: 1 }), async (fleet) => {
    const { world } = fleet;
    expect(await drain(fleet, 'a')).toMatchObject({ ok: false, steps: [{ subject: 'web-1', state: 'failed' }] });
    await world.apply({ kind: 'stop-host', host: 'a' });
    await world.wait(20_000);
    expect(world.pages()).toMatchObject([{ text: expect.stringContaining('it may run on no other host') }]);
    await world.apply({ kind: 'start-hosts', hosts: ['a'] });
    await fleet.until(() => world.pages().length === 2, 1000);
  }));

it('a drain switches a primary over to an undrained host, and leaves the replicas', () =>
  MovingFleet.run({ workload: 'postgres' }, async (fleet) => {
    const hasPrimary = async (host: (typeof HOSTS)[number]): Promise<boolean> =>
      (await fleet.ask(host, (agent) => agent.status())).subjects.some(({ isPrimary }) => isPrimary);
    const first = HOSTS[(await Promise.all(HOSTS.map(hasPrimary))).indexOf(true)]!;
    const [second, last] = HOSTS.filter((host) => host !== first);
    for (const host of [second!, first]) expect(await fleet.drain(host)).toMatchObject({ ok: true });
    expect(await hasPrimary(last!)).toBe(true);
    expect((await fleet.drain(last!)).ok).toBe(false);
  }));

it('a mode also follows an instance that an operator recreates on another host', () =>
  MovingFleet.run({ store: 'external' }, async (fleet) => {
    await fleet.ask('a', (agent) => agent.setMode({ subject: 'web-1', mode: 'passive' }));
    await fleet.ask('a', (agent) => agent.mend('web-1', { action: 'replace' }));
    await fleet.world.wait(15_000);
    expect(fleet.hostsOf('web-1')).toEqual(['b']);
    expect((await fleet.ask('b', (agent) => agent.status())).modes).toMatchObject([{ subject: 'web-1', mode: 'passive' }]);
  }));

it('a copy that fails its probes on the target is stopped in order, and not fenced', () =>
  inFleet(web('v1', { hosts: ['a', 'b'], instances: 1, verify: [{ soak: '10s' }] }), async (fleet) => {
    const target = fleet.world.machineOn('b');
    const draining = drain(fleet, 'a');
    await fleet.until(() => target.serving.length > 0);
    await fleet.world.wait(2000);
    target.setProgram('web-1', '503');
    expect((await draining).ok).toBe(false);
    expect([target.runs('web-1'), fleet.outages.length, fleet.log.filter((line) => line.includes('fenced'))]).toEqual([
      false,
      0,
      [],
    ]);
  }));

it.each(SEEDS)('a move survives the loss of an agent, a host or the network, seed %i', async (seed) => {
  expect(await moveThroughFault(seed)).toBeUndefined();
});
