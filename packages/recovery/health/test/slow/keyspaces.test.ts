import { deriveConditions, type HostEvidence, type HostReport, healthOf, reportOfLayout } from '@reknit/health';
import { type ShardedStore, type ShardLayout, shardLossWithout, shardRiskWithout } from '@reknit/model';
import { describe, expect, it } from 'vitest';
import { fleet, HOSTS } from '../../../engine/test/support/fleet.js';
import type { ShardState } from '../../../model/src/state/shard-layout.js';

const NAMES = ['m1', 'm2', 'm3', 'm4'];
const shard = (index: number, members: string, more: Partial<ShardState> = {}): ShardState => ({
  index,
  members: members.split(' '),
  unavailable: [],
  ...more,
});
const layoutOf = (shards: readonly ShardState[], { replicas = 3, names = NAMES } = {}): ShardLayout => ({
  keyspaces: [{ name: 'orders', id: 16, replicas, shards }],
  members: names.map((name) => ({ id: name.slice(1), name, endpoint: name })),
  held: false,
});
const WHOLE = [shard(0, 'm1 m2 m3'), shard(1, 'm1 m2 m4')];
const WITHOUT_M4 = [WHOLE[0], shard(1, 'm1 m2 m4', { unavailable: ['m4'] })];
const REBUILT = [WHOLE[0], shard(1, 'm1 m2 m3')];

describe('the condition of a keyspace', () => {
  function derive(report: Partial<HostReport>) {
    const host = { name: 'a', isLocal: true, ageMs: 0 };
    const hosts = [{ ...host, report: { subjects: [], canPage: true, alarms: [], store: { ageMs: 0 }, ...report } }];
    const all = deriveConditions({ now: 100_000, hosts });
    const [keyspace, backup] = ['keyspace/orders', 'backup'].map((id) => all.find((each) => each.id === id));
    return { keyspace, backup, health: healthOf(all) };
  }
  const seen = (shards: readonly ShardState[], ageMs = 0) => ({ shards: reportOfLayout(layoutOf(shards), ageMs) });

  it('is ok only with a fresh look at all its replicas', () => {
    expect(derive(seen(WHOLE))).toMatchObject({ health: 'healthy', keyspace: { state: 'ok' } });
    const unknown = { health: 'degraded', keyspace: { state: 'unknown' } };
    expect(derive(seen(WHOLE, 11_000))).toMatchObject(unknown);
    expect(derive({ shards: { keyspaces: [{ name: 'orders' }] } })).toMatchObject(unknown);
  });

  it('is degraded below its replica count, with the member as its cause', () => {
    const { keyspace } = derive({ ...seen(WITHOUT_M4), subjects: [{ subject: 'm4', activity: 'failing' }] });
    expect(keyspace).toMatchObject({ state: 'degraded', causedBy: 'member/m4' });
    expect(keyspace.reason).toBe('it serves, but replicas are missing in 1 of 2 shards (1); not available: m4');
    expect(derive(seen([shard(0, 'm1 m2')])).keyspace.state).toBe('degraded');
  });

  it('is an outage if one shard has no majority, although the store serves', () => {
    const { keyspace } = derive(seen([shard(0, 'm1 m2 m3', { unavailable: ['m2', 'm3'], error: 'no leader' }), WHOLE[1]]));
    expect(keyspace).toMatchObject({ state: 'down', outage: true, next: 'reknit keyspace recover orders' });
  });

  it('names the recovery also while the lost members were stopped on purpose', () => {
    const lost = seen([shard(0, 'm1', { unavailable: ['m1'], error: 'no leader' })]);
    const { keyspace } = derive({ ...lost, subjects: [{ subject: 'm1', activity: 'stopped' }] });
    expect(keyspace).toMatchObject({ expected: true, next: 'reknit keyspace recover orders' });
  });

  it('is down during a restore, which hides no outage of another shard', () => {
    const filling = shard(0, 'm1 m2 m3', { error: 'being restored', code: 'error.shard-restoring' });
    const { keyspace } = derive(seen([filling, WHOLE[1]]));
    expect(keyspace).toMatchObject({ state: 'down', reason: 'a restore has not finished in 1 of 2 shards (0)' });
    expect(keyspace).not.toHaveProperty('outage');
    expect(derive(seen([filling, shard(1, 'm1 m2 m4', { error: 'no leader' })])).keyspace).toHaveProperty('outage');
  });

  it('says that writes are refused during an alarm', () => {
    const { keyspace } = derive(seen([shard(0, 'm1 m2 m3', { error: 'alarm NOSPACE', alarms: ['NOSPACE'] })]));
    expect(keyspace).toMatchObject({ state: 'degraded', refusesWrites: true });
  });

  it('is explained by a lost store', () => {
    const { keyspace } = derive({ ...seen(WHOLE), store: { ageMs: 0, failure: 'no leader' } });
    expect(keyspace).toMatchObject({ state: 'unknown', causedBy: 'store' });
  });

  it('keeps a backup that lacks it from being ok', () => {
    const backup = { runsHere: true, hasRunner: true, atRiskMs: 1000, confirmedAgoMs: 0 };
    expect(derive({ backup }).backup.state).toBe('ok');
    expect(derive({ backup, ...seen(WHOLE) }).backup).toMatchObject({
      state: 'degraded',
      reason: expect.stringContaining('does not hold the keyspace orders'),
    });
    expect(derive({ backup: { ...backup, problem: { text: 'It fails.' } }, ...seen(WHOLE) }).backup.reason).toMatch(
      /^It fails; it/,
    );
    expect(derive({ backup: { ...backup, keyspaces: ['orders'] }, ...seen(WHOLE) }).backup.state).toBe('ok');
  });
});

describe('the majority of a shard', () => {
  it('cannot spare a second member, but one that holds no replica of it', () => {
    expect(NAMES.map((name) => shardRiskWithout(layoutOf(WHOLE), name))).toEqual(NAMES.map(() => undefined));
    const risk = 'would leave shard orders/1 with 1 of 3, no majority: m4 is not available';
    expect(NAMES.map((name) => shardRiskWithout(layoutOf(WITHOUT_M4), name))).toEqual([risk, risk, undefined, undefined]);
  });

  it('counts the voters after a move, and a shard that has only two', () => {
    const moving = shard(0, 'm1 m2 m3', { unavailable: ['m1'], move: { from: 'm3', to: 'm4' } });
    expect(shardRiskWithout(layoutOf([moving]), 'm4')).toMatch(/1 of 3/);
    expect(shardRiskWithout(layoutOf([shard(0, 'm1 m2')]), 'm1')).toMatch(/1 of 2/);
  });

  it('does not forbid a restart once it is lost', () => {
    const lost = shard(0, 'm1 m2 m3', { unavailable: ['m2', 'm3'], error: 'no leader' });
    expect(shardRiskWithout(layoutOf([lost]), 'm1')).toBeUndefined();
  });

  it('needs the data of its survivor, and those of a lost member, which may return', () => {
    const layout = layoutOf([shard(0, 'm1 m2 m3', { unavailable: ['m2', 'm3'], error: 'no leader' })]);
    expect(shardLossWithout(layout, 'm1')?.next).toBe('reknit keyspace recover orders');
    expect(shardLossWithout(layout, 'm2')?.text).toMatch(/has no majority.*reknit restart m2/);
  });

  it('can spare a lost member only with a majority before and after its move', () => {
    const lossOf = (member: string, move?: object) =>
      shardLossWithout(layoutOf([shard(0, 'm1 m2 m3', { unavailable: ['m2'], move })]), member);
    expect([lossOf('m2'), lossOf('m2', { from: 'm3', to: 'm4' })]).toEqual([undefined, undefined]);
    for (const member of ['m2', 'm4']) expect(lossOf(member, { from: 'm3', to: 'm4', unreachable: true })).toBeDefined();
  });

  it('does not forbid the restart of an only replica', () => {
    expect(shardRiskWithout(layoutOf([shard(0, 'm1')], { replicas: 1 }), 'm1')).toBeUndefined();
  });
});

async function watchedFleet(names: readonly string[] = ['orders']) {
  const state = { layout: layoutOf(WHOLE), held: false, errant: '', relaying: '', calls: [] as string[] };
  const storeOf = (host: string): ShardedStore => ({
    layout: async () => {
      state.calls.push(host);
      return { ...state.layout, held: state.held };
    },
    hold: async (held) => {
      state.held = held;
    },
    withShard: (_address, use) =>
      use({
        status: async (_keyspace, at) => ({
          memberId: at === state.relaying ? '1' : at.slice(1),
          leaderId: '1',
          raftAppliedIndex: 5,
          revision: 5,
        }),
        hashKV: async (_keyspace, at) => ({ hash: at === state.errant ? 2 : 1, compactRevision: 0 }),
      }),
  });
  const heard = new Map<string, { readonly at: number; readonly report: HostReport }>();
  let now = (): number => 0;
  const hostsFor = (to: string): HostEvidence[] =>
    [...heard].filter(([name]) => name !== to).map(([name, { at, report }]) => ({ name, ageMs: now() - at, report }));
  const { world, agents } = await fleet(
    {},
    {
      health: (name) => ({
        fleet: { hosts: () => hostsFor(name), announce: () => undefined },
        shards: { store: storeOf(name), names: () => names },
      }),
    },
  );
  now = () => world.clock.now();
  const gossip = (): void => {
    for (const [name, agent] of agents) if (agent.alive) heard.set(name, { at: now(), report: agent.engine.hostReport() });
    world.clock.after(1000, gossip);
  };
  gossip();
  await world.clock.advance(5000);
  return {
    state,
    world,
    agents,
    show: async (shards: readonly ShardState[], ms: number, members = NAMES) => {
      state.layout = layoutOf(shards, { names: members });
      await world.clock.advance(ms);
    },
    incidents: () => [...agents.values()].flatMap(({ engine }) => engine.incidents()).filter((each) => each.subject === 'shards'),
    stateOn: (host: string) =>
      agents
        .get(host)
        .engine.conditions()
        .find(({ kind }) => kind === 'keyspace')?.state,
  };
}

describe('the agents', () => {
  it('make no call and report nothing in a cluster without keyspaces, even while paused', async () => {
    const { state, world, agents } = await watchedFleet([]);
    agents.get('a').engine.pause({ forMs: 60_000, by: 'ada' });
    await world.clock.advance(30_000);
    expect(state.calls).toEqual([]);
    expect(agents.get('a').engine.hostReport().shards).toBeUndefined();
  });

  it('leave the looks to one host, and to the next when that is lost', async () => {
    const { state, world, agents, stateOn } = await watchedFleet();
    state.calls.length = 0;
    await world.clock.advance(10_000);
    expect(new Set(state.calls)).toEqual(new Set(['a']));
    expect(HOSTS.map(stateOn)).toEqual(['ok', 'ok', 'ok']);
    agents.get('a').kill();
    await world.clock.advance(10_000);
    expect(state.calls.at(-1)).toBe('b');
    expect(stateOn('c')).toBe('ok');
  });

  it('hold rebalancing back for the whole of a pause, even if its host is lost', async () => {
    const { state, world, agents } = await watchedFleet();
    agents.get('c').engine.pause({ forMs: 120_000, by: 'ada' });
    await world.clock.advance(4000);
    expect(state.held).toBe(true);
    agents.get('c').kill();
    await world.clock.advance(110_000);
    expect(state.held).toBe(true);
    await world.clock.advance(20_000);
    expect(state.held).toBe(false);
  });

  it('hold rebalancing back in passive mode, but not for the mode of a component', async () => {
    const { state, world, agents } = await watchedFleet();
    const { engine } = agents.get('b');
    engine.setMode({ subject: 'n2', mode: 'passive', by: 'ada' });
    await world.clock.advance(5000);
    expect(state.held).toBe(false);
    engine.setMode({ mode: 'passive', by: 'ada' });
    await world.clock.advance(90_000);
    expect(state.held).toBe(true);
    engine.setMode({ mode: undefined, by: 'ada' });
    await world.clock.advance(12_000);
    expect(state.held).toBe(false);
  });

  it('do not lift a hold before the report of the host that has set it can have arrived', async () => {
    const { state, world } = await watchedFleet();
    state.held = true;
    await world.clock.advance(4000);
    expect(state.held).toBe(true);
    await world.clock.advance(8000);
    expect(state.held).toBe(false);
  });
});

describe('the loss of a member that holds shards', () => {
  const ALL_PHASES = ['detected', 'diagnosed', 'planned', 'recovering', 'verifying', 'resolved'];
  const phasesOf = (all: ReturnType<Awaited<ReturnType<typeof watchedFleet>>['incidents']>) =>
    all.map(({ history }) => history.map(({ phase }) => phase));

  it('is one incident, which ends with the hashes of the moved shards', async () => {
    const { show, incidents } = await watchedFleet();
    await show(WITHOUT_M4, 60_000);
    expect(incidents()).toMatchObject([{ phase: { kind: 'planned' }, kept: [{ source: 'shards of m4', text: 'orders/1' }] }]);
    await show([WHOLE[0], { ...WITHOUT_M4[1], move: { from: 'm4', to: 'm3' } }], 5000);
    expect(incidents()).toMatchObject([{ phase: { kind: 'recovering' } }]);
    await show(REBUILT, 30_000);
    expect(phasesOf(incidents())).toEqual([ALL_PHASES]);
    expect(incidents()[0].readings).toMatchObject([
      { check: 'hash', ok: true, detail: 'equal hashes on all replicas of orders/1' },
    ]);
  });

  it('is noticed if a removed member was replaced between two looks', async () => {
    const { show, incidents } = await watchedFleet();
    await show(REBUILT, 10_000, ['m1', 'm2', 'm3']);
    expect(phasesOf(incidents())).toEqual([ALL_PHASES]);
  });

  it('is not said to be under repair while the replicas of a removed member stay where they are', async () => {
    const { show, incidents } = await watchedFleet();
    await show([WHOLE[0], shard(1, 'm1 m2 0004', { unavailable: ['0004'] })], 10_000, ['m1', 'm2', 'm3']);
    expect(incidents()).toMatchObject([{ phase: { kind: 'planned' } }]);
  });

  it('is no incident for a restart, a drain or a join', async () => {
    const { show, incidents } = await watchedFleet();
    await show(WITHOUT_M4, 8000);
    await show(WHOLE, 5000);
    await show(REBUILT, 30_000);
    expect(incidents()).toEqual([]);
  });

  it('ends without a repair if the member returns', async () => {
    const { show, incidents } = await watchedFleet();
    await show(WITHOUT_M4, 60_000);
    await show(WHOLE, 10_000);
    expect(incidents()).toMatchObject([{ phase: { kind: 'resolved', by: 'itself' }, runs: [] }]);
  });

  it('stays open, and no host calls the keyspace ok, while a new replica has another hash', async () => {
    const { state, show, incidents, stateOn } = await watchedFleet();
    state.errant = 'm3';
    await show(WITHOUT_M4, 20_000);
    await show(REBUILT, 100_000);
    expect(incidents()).toMatchObject([{ phase: { kind: 'verifying' }, readings: [{ ok: false }] }]);
    expect(HOSTS.map(stateOn)).toEqual(['degraded', 'degraded', 'degraded']);
    state.errant = '';
    await show(REBUILT, 40_000);
    expect(incidents()).toMatchObject([{ phase: { kind: 'resolved' } }]);
    expect(HOSTS.map(stateOn)).toEqual(['ok', 'ok', 'ok']);
  });

  it('is not verified by a member that relays the question', async () => {
    const { state, show, incidents } = await watchedFleet();
    state.relaying = 'm3';
    await show(WITHOUT_M4, 20_000);
    await show(REBUILT, 60_000);
    expect(incidents()).toMatchObject([{ phase: { kind: 'verifying' }, readings: [{ detail: 'cannot compare orders/1' }] }]);
  });

  it('is finished by the next agent', async () => {
    const { agents, show, incidents } = await watchedFleet();
    await show(WITHOUT_M4, 20_000);
    agents.set('a', agents.get('a').restart());
    await show(REBUILT, 20_000);
    expect(incidents()).toMatchObject([{ phase: { kind: 'resolved' }, readings: [{ ok: true }] }]);
  });
});
