// What a host declares may change while its agent runs, and may differ from host to host.

import type { Place } from '@reknit/fleet';
import { StoreError } from '@reknit/model';
import { describe, expect, it } from 'vitest';
import { fleet, hostsOf, stored } from '../../../engine/test/support/fleet.js';
import { bearKilledAgents } from '../../../engine/test/support/killed-rejections.js';
import { movable, PlacementHosts, placementHosts } from '../../../engine/test/support/placement-hosts.js';
import { CONTROLLER_KEY } from '../../../model/src/state/keys.js';
import { hostKey, placeKey } from '../../src/placement/place.js';

bearKilledAgents();

const HOSTS = ['a', 'b', 'c'];
const web = movable('web-1', { hosts: ['c', 'a', 'b'] });
const [v1, v2] = [
  { ...web, digest: 'one' },
  { ...web, digest: 'two' },
];

/** As a controller of version 0.1 orders: whatever the target declares. */
function orderBlindly(all: PlacementHosts, to: string): void {
  const epoch = all.world.store.get(`_system/${CONTROLLER_KEY}`)!.createRevision;
  all.world.record(placeKey('web-1'), {
    ...all.placeOf('web-1')!,
    where: { kind: 'ordered', to, from: 'c', epoch, expiresAt: 0 },
  } satisfies Place);
}

describe('an instance that is added while the agents run', () => {
  it('begins on its first host, also where nothing was movable before and that host gets the file last', async () => {
    const all = await placementHosts({ a: [], b: [], c: [] });
    expect(all.world.store.has(`_system/${hostKey('a')}`)).toBe(false);
    for (const host of HOSTS) {
      expect(all.hostsOf('web-1')).toEqual([]);
      all.on(host).declare([web]);
      await all.world.clock.advance(10_000);
    }
    expect([all.hostsOf('web-1'), all.on('c').fenced]).toEqual([['c'], ['web-1']]);
  });

  it('begins on a host that declares it when its first host never gets the file', async () => {
    const other = movable('other-1');
    const all = await placementHosts({ a: [other], b: [other], c: [other] });
    all.on('b').declare([other, web]);
    await all.world.clock.advance(50_000);
    expect(all.hostsOf('web-1')).toEqual([]);
    await all.world.clock.advance(20_000);
    expect([all.hostsOf('web-1'), all.hostsOf('other-1'), stored(all.world)]).toEqual([['b'], ['a'], []]);
  });

  it('moves to a host whose statement of it was written but never acknowledged', async () => {
    const all = new PlacementHosts();
    let losesAnswer = false;
    all.start('a', [movable('other-1')], (store) => ({
      ...store,
      transact: async (keyspace, transaction, options) => {
        const outcome = await store.transact(keyspace, transaction, options);
        if (!losesAnswer || transaction.writes[0]?.key !== hostKey('a')) return outcome;
        losesAnswer = false;
        throw new StoreError('unknown-outcome', 'no answer in time');
      },
    }));
    all.start('c', [web]);
    await all.world.clock.advance(3000);
    losesAnswer = true;
    all.on('a').declare([movable('other-1'), web]);
    all.on('c').lose();
    await all.world.clock.advance(25_000);
    expect([losesAnswer, all.hostsOf('web-1'), all.hostsOf('other-1')]).toEqual([false, ['a'], ['a']]);
  });
});

describe('an instance that is removed while the agents run', () => {
  it('runs as long as a host declares it; then its place is deleted, and nothing is written or paged any more', async () => {
    const all = await placementHosts({ a: [v2], b: [v2], c: [v1] });
    for (const [host, next] of [
      ['c', ['a']],
      ['a', ['b']],
      ['b', []],
    ] as const) {
      all.on(host).declare([]);
      expect(all.on(host).fenced).toEqual([]);
      await all.world.clock.advance(5000);
      expect(all.hostsOf('web-1')).toEqual(next);
    }
    const { revision } = all.world;
    await all.world.clock.advance(120_000);
    expect([all.placeOf('web-1'), all.world.revision, all.pages, stored(all.world)]).toEqual([undefined, revision, [], []]);
    for (const host of HOSTS) all.on(host).declare([v2]);
    await all.world.clock.advance(3000);
    expect(all.hostsOf('web-1')).toEqual(['c']);
  });

  it('is neither ordered anywhere nor paged for when only its lost host declares it', async () => {
    const all = await placementHosts({ a: [v1], b: [v1], c: [v1] });
    for (const host of ['a', 'b']) all.on(host).declare([]);
    all.on('c').lose();
    await all.world.clock.advance(120_000);
    expect([all.placeOf('web-1')?.where, all.pages, stored(all.world)]).toMatchObject([{ kind: 'at', host: 'c' }, [], []]);
  });

  it('is passed on by an agent that starts without it', async () => {
    const all = await placementHosts({ a: [web], b: [web], c: [web] });
    all.on('c').lose();
    all.start('c', []);
    await all.world.clock.advance(5000);
    expect(all.hostsOf('web-1')).toEqual(['a']);
  });

  it('is not passed on by a host that keeps it as one that cannot move', async () => {
    const all = await placementHosts({ a: [web], b: [web], c: [web] });
    all.on('c').pinned.add('web-1');
    all.on('c').places.declare([]);
    await all.world.clock.advance(90_000);
    expect([all.hostsOf('web-1'), all.on('c').places.objectionTo('web-1')]).toEqual([['c'], undefined]);
  });

  it('is not taken by a host that lacks it, whoever orders that', async () => {
    const all = await placementHosts({ a: [movable('other-1')], b: [web], c: [web] });
    all.on('c').lose();
    orderBlindly(all, 'a');
    await all.world.clock.advance(5000);
    expect([all.hostsOf('web-1'), all.placeOf('web-1')?.refused]).toEqual([['b'], ['a']]);
  });
});

describe('an instance of a lost host', () => {
  it.each([
    ['the host with the same digest', { a: [v2], b: [v1], c: [v1] }, 'b'],
    ['a host that states no digest', { a: [v2], b: [web], c: [v1] }, 'b'],
    ['any host when its own stated none', { a: [v2], b: [v1], c: [web] }, 'a'],
  ])('moves to %s', async (_name, files, target) => {
    const all = await placementHosts(files);
    all.on('c').lose();
    await all.world.clock.advance(20_000);
    expect([all.hostsOf('web-1'), all.pages]).toEqual([[target], []]);
    expect(all.on('a').told.filter((text) => text.includes('ordered from'))).toHaveLength(1);
  });

  it('moves by the digest that was applied last', async () => {
    const all = await placementHosts({ a: [v1], b: [v1], c: [v1] });
    for (const host of ['b', 'c']) all.on(host).declare([v2]);
    await all.world.clock.advance(2000);
    all.on('c').lose();
    await all.world.clock.advance(20_000);
    expect(all.hostsOf('web-1')).toEqual(['b']);
  });

  it('is not held back by a digest that an agent of version 0.1 has copied from the host before it', async () => {
    const all = await placementHosts({ a: [v2], c: [v1] });
    all.on('c').lose();
    all.world.record(placeKey('web-1'), { ...all.placeOf('web-1')!, where: { kind: 'at', host: 'b', since: 0 } } satisfies Place);
    await all.world.clock.advance(20_000);
    expect(all.hostsOf('web-1')).toEqual(['a']);
  });

  it('is refused by a host with another digest, whoever orders it there', async () => {
    const all = await placementHosts({ a: [v2], b: [v1], c: [v1] });
    all.on('c').lose();
    orderBlindly(all, 'a');
    await all.world.clock.advance(5000);
    expect(all.hostsOf('web-1')).toEqual(['b']);
    expect(all.on('a').told.join()).toMatch(
      /is assigned to this host, and is not taken on host a: web-1 is declared differently than on c/,
    );
  });

  it('keeps its digest through a resume on a host with another one, where a host with the same takes it', async () => {
    const passive = { moves: 'when asked' } as const;
    const all = await placementHosts({ a: [{ ...v2, ...passive }], b: [{ ...v1, ...passive }], c: [{ ...v1, ...passive }] });
    all.on('c').lose();
    await all.world.clock.advance(20_000);
    all.on('a').places.resume('web-1', 'Ada');
    await all.world.clock.advance(5000);
    expect(all.hostsOf('web-1')).toEqual(['b']);
  });

  const waysOut: Readonly<Record<string, { readonly act: (all: PlacementHosts) => unknown; readonly target: string }>> = {
    'the old file is applied on a survivor': { act: (all) => all.on('b').declare([v1]), target: 'b' },
    'a third file is applied on a survivor': { act: (all) => all.on('b').declare([{ ...web, digest: 'three' }]), target: 'b' },
    'an operator resumes it on a survivor': { act: (all) => all.on('b').places.resume('web-1', 'Ada'), target: 'a' },
    'its host comes back with the new file': { act: (all) => all.start('c', [v2]), target: 'c' },
  };

  it.each(Object.keys(waysOut))('that all survivors declare otherwise is paged for once, and runs when %s', async (name) => {
    const all = await placementHosts({ a: [v2], b: [v2], c: [v1] });
    all.on('c').lose();
    await all.world.clock.advance(120_000);
    expect(all.hostsOf('web-1')).toEqual([]);
    const text = expect.stringMatching(/\(a, b\) declare it differently than c did.*reknit apply -f/);
    expect(all.pages).toMatchObject([{ text, next: 'reknit resume web-1' }]);
    expect(stored(all.world)).toMatchObject([{ id: all.pages[0]!.incident.id, phase: { kind: 'escalated' } }]);
    const { act, target } = waysOut[name]!;
    act(all);
    await all.world.clock.advance(6000);
    expect([all.hostsOf('web-1'), all.pages.length, all.placeOf('web-1')?.stranded]).toEqual([[target], 1, undefined]);
    expect(stored(all.world)[0]!.phase.kind).toBe('expired');
  });

  it('that all survivors declare otherwise shares its page with the other instances of its host', async () => {
    const both = (first) => [first, { ...first, subject: 'web-4' }];
    const all = await placementHosts({ a: [v2], b: [v2], c: both(v1) });
    await all.world.clock.advance(70_000);
    for (const host of ['a', 'b']) all.on(host).declare(both(v2));
    await all.world.clock.advance(5000);
    expect([all.hostsOf('web-1'), all.hostsOf('web-4')]).toEqual([['c'], ['c']]);
    all.on('c').lose();
    await all.world.clock.advance(60_000);
    expect(all.pages).toMatchObject([{ text: expect.stringMatching(/^web-1: .*; the same goes for web-4$/) }]);
    expect(stored(all.world)).toHaveLength(2);
    all.on('a').declare([v1, both(v2)[1]]);
    await all.world.clock.advance(10_000);
    expect(all.pages.map(({ next }) => next)).toEqual(['reknit resume web-1', 'reknit resume web-4']);
  });

  it('that all survivors declare otherwise is paged for by the next controller too, as the same incident', async () => {
    const all = await placementHosts({ a: [v2], b: [v2], c: [v1] });
    all.on('c').lose();
    await all.world.clock.advance(20_000);
    all.on('a').lose();
    await all.world.clock.advance(60_000);
    expect(all.pages.map(({ incident }) => incident.id)).toEqual([stored(all.world)[0]!.id, stored(all.world)[0]!.id]);
  });
});

describe('the engine', () => {
  it('tells why another digest holds an instance back, and verifies it after a resume', async () => {
    let digest = 'one';
    const { world, agents } = await fleet(() => ({ digest }));
    // The policy is one for all agents of this world, so c is lost before it can learn the second.
    world.loseHost(agents.get('c')!);
    digest = 'two';
    for (const host of ['a', 'b']) agents.set(host, agents.get(host)!.restart());
    await world.clock.advance(40_000);
    const { engine } = agents.get('b')!;
    expect(engine.why('n3').now.join()).toMatch(
      /on host b: n3 is declared differently than on c; .*reknit apply -f FILE .*reknit resume n3/,
    );
    engine.resume({ subject: 'n3', by: 'Ada' });
    await world.clock.until(() => stored(world).some(({ phase }) => phase.kind === 'resolved'), 20_000);
    expect([hostsOf(world, 'n3').length, stored(world).map(({ phase }) => phase.kind)]).toEqual([1, ['expired', 'resolved']]);
  });

  it('tells why a passive instance stays on its lost host, and moves it when an operator asks', async () => {
    const { world, agents } = await fleet({ mode: 'passive' });
    world.loseHost(agents.get('c')!);
    await world.clock.advance(60_000);
    const { engine } = agents.get('b')!;
    expect(hostsOf(world, 'n3')).toEqual([]);
    expect(engine.why('n3').now.join()).toMatch(/was last on c, .*moved only when an operator asks; next: {2}reknit resume n3/);
    engine.resume({ subject: 'n3', by: 'Ada' });
    await world.clock.until(() => stored(world).some(({ phase }) => phase.kind === 'resolved'), 20_000);
    expect(hostsOf(world, 'n3')).toHaveLength(1);
  });
});

it('a subject keeps its place on a lost host while its move would lose data', async () => {
  const all = await placementHosts({ a: [web], b: [web], c: [web] });
  all.loss = { text: 'would give up a replica', next: 'reknit keyspace recover orders' };
  all.on('c').lose();
  await all.world.clock.advance(60_000);
  expect(all.placeOf('web-1')?.where).toMatchObject({ kind: 'at', host: 'c' });
  expect(all.on('a').told.filter((text) => text.includes('keyspace recover'))).toHaveLength(1);
  all.loss = undefined;
  await all.world.clock.advance(5000);
  expect(all.hostsOf('web-1')).toHaveLength(1);
});
