// Instances that must not run twice go on without the store while all other hosts promise not to replace them.

import { type Incident, verdictOf } from '@reknit/model';
import { describe, expect, it } from 'vitest';
import { searchSize, seedsFrom } from '../../../../../tests/support/search-size.js';
import { hostKey, placeKey } from '../../../fleet/src/placement/place.js';
import { controllerOf, hostsOf } from '../support/fleet.js';
import { answered } from '../support/incidents.js';
import { bearKilledAgents } from '../support/killed-rejections.js';
import { movable, placementHosts } from '../support/placement-hosts.js';
import { GossipingFleet, walkThroughStalls } from '../support/stalls.js';

bearKilledAgents();

const incidentsOf = ({ agents }: GossipingFleet, host: string, subject: string): readonly Incident[] =>
  agents
    .get(host)!
    .engine.incidents()
    .filter((incident) => incident.subject === subject);

const moved = ({ world }: GossipingFleet, withinMs: number): Promise<void> =>
  world.clock.until(() => hostsOf(world, 'n1').some((host) => host !== 'a'), withinMs);

describe('during a stall of the store', () => {
  it('every process goes on, also when the hosts find the store again one by one with expired leases', async () => {
    const all = await new GossipingFleet().start();
    const { world, pids } = all;
    all.stall();
    await world.clock.advance(60_000);
    expect(world.leases.size).toBe(0);
    for (const host of ['c', 'b', 'a']) {
      world.cutOff.delete(host);
      await world.clock.advance(20_000);
    }
    expect(all.pids).toEqual(pids);
    expect(incidentsOf(all, 'a', 'n1')).toEqual([]);
    expect(all.agents.get('a')!.engine.hostReport()?.hold).toBeUndefined();
  });

  it.each(['serves', 'hangs'])('a store with older records starts no second copy beside one that %s on promises', async (how) => {
    const all = await new GossipingFleet().start();
    const { world } = all;
    const key = `_system/${placeKey('n1')}`;
    const older = world.store.get(key)!;
    void all.agents.get('a')!.engine.mend('n1', { action: 'replace', by: 'ada', force: true });
    await moved(all, 10_000);
    await world.clock.advance(30_000);
    const holders = hostsOf(world, 'n1');
    all.stall();
    await world.clock.advance(20_000);
    if (how === 'hangs') {
      all.agents.get(holders[0]!)!.engine.setMode({ subject: 'n1', mode: 'passive', by: 'ada' });
      world.living('n1')!.silent = true;
      await world.clock.advance(20_000);
    }
    world.store.set(key, older);
    world.cutOff.delete('a');
    await world.clock.advance(30_000);
    expect([hostsOf(world, 'n1'), world.collisions]).toEqual([holders, 0]);
    world.cutOff.clear();
    await world.clock.advance(10_000);
    expect([hostsOf(world, 'n1'), world.collisions]).toEqual([['a'], 0]);
  });

  it('a crashed instance is restarted', async () => {
    const all = await new GossipingFleet().start();
    all.stall();
    await all.world.clock.advance(30_000);
    all.world.kill('n1');
    await all.world.clock.advance(3000);
    expect(hostsOf(all.world, 'n1')).toEqual(['a']);
  });

  it('a new host that has promised nothing becomes the controller and moves nothing', async () => {
    const all = await new GossipingFleet().start();
    const { world, pids } = all;
    all.stall();
    all.silent.add('d');
    all.startAgent('d');
    await world.clock.advance(30_000);
    world.cutOff.delete('b');
    await world.clock.advance(30_000);
    expect(controllerOf(all).name).toBe('d');
    expect(all.pids).toEqual(pids);
  });

  it('an instance that may run twice stays where it is although a host gives no promise', async () => {
    const all = await new GossipingFleet().start(() => ({ whenCutOff: 'run' }));
    const { world, pids } = all;
    all.cuts.add('c>a');
    all.stall();
    await world.clock.advance(60_000);
    for (const host of ['c', 'b', 'a']) {
      world.cutOff.delete(host);
      await world.clock.advance(5000);
    }
    await world.clock.advance(20_000);
    expect(all.pids).toEqual(pids);
  });

  it('an instance whose release was not answered is not started again on promises', async () => {
    const all = await new GossipingFleet().start();
    const { world } = all;
    loseAnswerOnA(all, placeKey('n1'));
    void all.agents.get('a')!.engine.mend('n1', { action: 'replace', by: 'ada', force: true });
    await moved(all, 10_000);
    await world.clock.advance(90_000);
    void all.agents
      .get('a')!
      .engine.restart('n1', { by: 'ada', force: true })
      .catch(() => undefined);
    await world.clock.advance(5000);
    expect(world.cutOff).toContain('a');
    expect(world.collisions).toBe(0);
  });

  it('an instance may not start where its handover to another host was not answered', async () => {
    const all = await placementHosts({ a: [movable('n1')], b: [movable('n1')] });
    const { places } = all.on('a');
    const { place, modRevision } = places.book.get('n1')!;
    loseAnswerOnA(all, placeKey('n1'));
    places.book.write({ ...place, where: { kind: 'at', host: 'b', since: 0 } }, modRevision).catch(() => undefined);
    await all.world.clock.advance(10);
    expect(places.objectionTo('n1')).toContain('no quorum');
  });
});

/** The next write of this key commits, and host a is cut off before it gets the answer. */
function loseAnswerOnA({ world }: Pick<GossipingFleet, 'world'>, key: string): void {
  world.onCommit = ({ writes }) => {
    if (writes[0]?.key !== key) return;
    world.onCommit = undefined;
    world.cutOff.add('a');
    throw new Error('no answer in time');
  };
}

describe('a lost host', () => {
  it('loses its instances to a host that reaches the store', async () => {
    const all = await new GossipingFleet().start(() => ({ whenCutOff: 'run' }));
    all.world.cutOff.add('b');
    await all.world.clock.advance(20_000);
    all.world.loseHost(all.agents.get('a')!);
    await moved(all, 19_000);
    expect(hostsOf(all.world, 'n1')).toEqual(['c']);
  });

  it('needs an operator if all its guarantors were replaced too', async () => {
    let declared = {};
    const all = await new GossipingFleet().start(() => declared);
    for (const agent of all.agents.values()) all.world.loseHost(agent);
    declared = { hosts: ['d', 'e'] };
    const { engine } = all.startAgent('d');
    await all.world.clock.advance(40_000);
    expect(all.pids).toEqual([]);
    expect(engine.status().subjects[0]?.reason).toContain('reknit resume n1');
    engine.resume({ subject: 'n1', by: 'ada' });
    await moved(all, 10_000);
  });

  it('ends what a new agent has adopted, although that never learnt that it had the hold', async () => {
    const all = await new GossipingFleet().start();
    await answered(all.world, all.agents.get('a')!.engine.stop(), 2000);
    loseAnswerOnA(all, hostKey('a'));
    all.startAgent('a');
    await moved(all, 30_000);
    expect(all.world.collisions).toBe(0);
  });
});

describe('a fence', () => {
  it('by the agent is an incident that names the silent host, and is resolved when the instance runs again', async () => {
    const all = await new GossipingFleet().start();
    all.cuts.add('c>a');
    all.stall();
    await all.world.clock.advance(20_000);
    expect(incidentsOf(all, 'a', 'n1')).toMatchObject([
      { phase: { kind: 'detected' }, cause: { evidence: expect.stringMatching(/by the agent.*, and c did not promise/) } },
    ]);
    all.startAgent('a');
    all.world.cutOff.clear();
    await all.world.clock.advance(10_000);
    expect(incidentsOf(all, 'a', 'n1').map((each) => [verdictOf(each), each.phase.kind])).toEqual([['fenced', 'resolved']]);
  });

  it('makes its component down instead of unknown, and only its own host claims the instance', async () => {
    const all = await new GossipingFleet().start();
    all.stall();
    all.world.loseHost(all.agents.get('c')!);
    const { engine } = all.startAgent('a');
    await all.world.clock.advance(20_000);
    const condition = engine.conditions().find(({ id }) => id === 'component/web');
    expect(condition).toMatchObject({ state: 'down', reason: expect.stringContaining('n2 on b') });
    expect(all.agents.get('b')!.engine.hostReport()?.subjects[1]).toMatchObject({ isFenced: true });
  });

  it.each([1000, 40_000])('by the watchdog is an incident of the agent that starts %i ms after the last', async (afterMs) => {
    const all = await new GossipingFleet().start();
    all.world.cutOff.add('a');
    all.agents.get('a')!.kill();
    await all.world.clock.advance(afterMs);
    all.startAgent('a');
    await moved(all, 30_000);
    all.world.cutOff.clear();
    await all.world.clock.advance(5000);
    expect(incidentsOf(all, 'a', 'n1')).toMatchObject([
      { phase: { kind: 'expired' }, cause: { evidence: expect.stringContaining('fenced by the fencing watchdog') } },
    ]);
  });
});

it.each(seedsFrom(1, searchSize({ short: 6, long: 1000 })))(
  'no instance runs twice through stalls, one-sided cuts, restarts and new or silent agents (seed %i)',
  async (seed) => expect(await walkThroughStalls(seed)).toBeUndefined(),
);
