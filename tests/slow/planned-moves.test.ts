// Stops, drains and rebalances of hosts, with the production agents in virtual time. `orders-1` and `web-1` begin on host a.
import { describe, expect, it } from 'vitest';
import { MovingFleet, SINGLETON } from '../support/moving-fleet.js';
import { HOSTS, type StoreKind } from '../truth/world.js';

const inFleet =
  (scenario: (fleet: MovingFleet) => Promise<void>, store: StoreKind = 'external') =>
  () =>
    MovingFleet.run({ store }, scenario);

function breakElsewhere({ world }: MovingFleet, how: 'crash' | 'sound'): void {
  for (const host of ['b', 'c'] as const)
    for (const subject of [SINGLETON, 'web-1']) world.machineOn(host).setProgram(subject, how);
}

describe('a host that stops', () => {
  it(
    'hands its instances over without a page, and gets its share back by a rebalance',
    inFleet(async (fleet) => {
      const { world } = fleet;
      await world.apply({ kind: 'stop-host', host: 'a' });
      expect(fleet.misplaced()).toEqual([]);
      await world.wait(20_000);
      await world.apply({ kind: 'start-hosts', hosts: ['a'] });
      await world.wait(8000);
      expect(fleet.servingOn('a')).toEqual([]);
      expect([...fleet.doubled]).toEqual(['web-1']);
      expect(await fleet.rebalance()).toMatchObject({ ok: true, steps: [{ to: 'a', state: 'moved' }] });
      expect(HOSTS.map((host) => fleet.servingOn(host).filter((each) => each !== SINGLETON).length)).toEqual([1, 1, 1]);
      expect(await fleet.rebalance()).toMatchObject({ ok: true, steps: [] });
      expect([...fleet.interrupted]).toEqual([SINGLETON]);
      expect(world.pages()).toEqual([]);
    }),
  );

  it(
    'is paged for what no other host can start, which a drain then releases',
    inFleet(async (fleet) => {
      const { world } = fleet;
      breakElsewhere(fleet, 'crash');
      await world.apply({ kind: 'stop-host', host: 'a' });
      await world.wait(20_000);
      expect(world.pages().map(({ text }) => text)).toContainEqual(
        expect.stringMatching(/orders-1.*could not move: the move to b has failed/),
      );
      breakElsewhere(fleet, 'sound');
      expect(await fleet.drain('a')).toMatchObject({ ok: true });
      expect(fleet.misplaced()).toEqual([]);
    }),
  );

  it.each(['a maintenance', 'a stop of the instances', '--no-handover'])('moves and pages nothing after %s', (how) =>
    MovingFleet.run({}, async (fleet) => {
      const { world } = fleet;
      if (how === 'a maintenance') await world.apply({ kind: 'begin-maintenance', host: 'a' });
      if (how === 'a stop of the instances')
        for (const component of ['orders', 'web'] as const) await world.command('a', { name: 'stop', component });
      await fleet.ask('a', (agent) => agent.call('stop-all', { by: 'operator', handsOver: how !== '--no-handover' }));
      await world.wait(25_000);
      expect(fleet.misplaced()).toEqual([SINGLETON, 'web-1']);
      expect(world.pages()).toEqual([]);
    }),
  );

  it(
    'keeps its instances, and does not wait long, if all hosts stop at once',
    inFleet(async (fleet) => {
      const { world } = fleet;
      const [before, begunAt] = [HOSTS.map((host) => fleet.servingOn(host)), world.now()];
      await Promise.all(HOSTS.map((host) => world.apply({ kind: 'stop-host', host })));
      expect(world.now() - begunAt).toBeLessThan(10_000);
      await world.apply({ kind: 'start-hosts', hosts: HOSTS });
      await world.wait(10_000);
      expect(HOSTS.map((host) => fleet.servingOn(host))).toEqual(before);
      expect(world.pages()).toEqual([]);
    }, 'members'),
  );
});

describe('a drain', () => {
  it(
    'does what its dry run says, and keeps the host empty until it is undrained',
    inFleet(async (fleet) => {
      const { world } = fleet;
      const plan = await fleet.drain('a', { dryRun: true });
      await world.wait(5000);
      expect([...fleet.interrupted, ...fleet.doubled]).toEqual([]);
      expect(await fleet.drain('a')).toMatchObject({
        ok: true,
        steps: plan.steps.map(({ subject, to }) => ({ subject, to, state: 'moved' })),
      });
      expect([fleet.servingOn('a'), fleet.misplaced()]).toEqual([[], []]);
      await world.apply({ kind: 'lose-hosts', hosts: ['b'] });
      await world.wait(35_000);
      expect(fleet.servingOn('c')).toHaveLength(4);
      expect(await fleet.drain('b', { dryRun: true })).toMatchObject({ ok: false, steps: [{ subject: 'host/b' }] });
      await fleet.undrain('a');
      expect((await fleet.rebalance()).ok).toBe(true);
      expect(fleet.servingOn('a')).toHaveLength(2);
    }),
  );

  it(
    'leaves serving what no target can start, and tries again only when it is repeated',
    inFleet(async (fleet) => {
      breakElsewhere(fleet, 'crash');
      expect(await fleet.drain('a')).toMatchObject({ ok: false, steps: [{ state: 'failed' }, { state: 'failed' }] });
      expect([...fleet.interrupted]).toEqual([SINGLETON]);
      fleet.interrupted.clear();
      await fleet.world.wait(20_000);
      expect([...fleet.interrupted]).toEqual([]);
      breakElsewhere(fleet, 'sound');
      expect((await fleet.drain('a')).ok).toBe(true);
      expect(fleet.doubled).not.toContain(SINGLETON);
    }),
  );

  it(
    "takes an instance's mode, pause and stop along",
    inFleet(async (fleet) => {
      await fleet.ask('a', (agent) => agent.setMode({ subject: 'web-1', mode: 'observe' }));
      await fleet.ask('a', (agent) => agent.pause(600_000, { subject: 'web-1' }));
      await fleet.world.command('a', { name: 'stop', component: 'orders' });
      const { ok, steps } = await fleet.drain('a');
      expect(ok).toBe(true);
      expect(await fleet.ask(fleet.hostsOf('web-1')[0]!, (agent) => agent.status())).toMatchObject({
        modes: [{ subject: 'web-1', mode: 'observe' }],
        pauses: [{ subject: 'web-1' }],
      });
      expect(await fleet.ask('a', (agent) => agent.status())).toMatchObject({ modes: [], pauses: [], drainedHosts: ['a'] });
      await fleet.world.wait(5000);
      expect(fleet.hostsOf(SINGLETON)).toEqual([]);
      const host = HOSTS.find((each) => each === steps.find(({ subject }) => subject === SINGLETON)?.to)!;
      await fleet.world.command(host, { name: 'start', component: 'orders' });
      expect(fleet.hostsOf(SINGLETON)).toEqual([host]);
    }),
  );
});
