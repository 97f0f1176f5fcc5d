import { describe, expect, it } from 'vitest';
import { type Replica, ReplicaStates } from '../src/node/replica-states.js';

const replica = (known: Partial<Replica>): Replica => ({
  keyspace: 'default',
  configuration: 1,
  round: 3,
  role: 'follower',
  commit: 0,
  applied: 0,
  ...known,
});

const EVERY_MS = 5000;

/** The leader decides `rate` entries a second; the follower applies as many as `applied` says at each look. */
function watched(
  seconds: number,
  rate: number,
  applied: (decided: number) => number,
): { replicaStates: ReplicaStates; now: number } {
  const replicaStates = new ReplicaStates();
  let now = 0;
  for (; now <= seconds * 1000; now += EVERY_MS) {
    const decided = (now / 1000) * rate;
    replicaStates.note('n2', [replica({ applied: applied(decided), commit: applied(decided) })], now);
    replicaStates.note('n1', [replica({ role: 'leader', commit: decided + rate / 10, applied: decided })], now + 100);
  }
  return { replicaStates, now: now - EVERY_MS + 100 };
}

describe('a follower', () => {
  it('that keeps up under full load does not lag, though it is always behind what was read a moment later', () => {
    const { replicaStates, now } = watched(3600, 20_000, (decided) => Math.max(0, decided - 20_000));
    expect(replicaStates.lag('n2', now)).toBeUndefined();
  });

  it('that applies half of what is decided lags, for as long as it needs seconds for the rest', () => {
    const { replicaStates, now } = watched(100, 10_000, (decided) => decided / 2);
    const lag = replicaStates.lag('n2', now)!;
    expect(lag.appliesPerSecond).toBe(5000);
    expect(lag.entries).toBeGreaterThan(500_000);
    expect(lag.forMs).toBeGreaterThan(80_000);
    expect(replicaStates.lag('n1', now)).toBeUndefined();
  });

  it('that stands still is behind, and applies nothing', () => {
    const { replicaStates, now } = watched(60, 1000, () => 7);
    expect(replicaStates.lag('n2', now)).toMatchObject({ appliesPerSecond: 0 });
  });

  it('that has caught up does not lag any more, nor one of which nothing was heard of late', () => {
    const { replicaStates, now } = watched(100, 10_000, (decided) => decided / 2);
    expect(replicaStates.lag('n2', now + 60_000)).toBeUndefined();
    replicaStates.note('n2', [replica({ applied: 1_000_000, commit: 1_000_000 })], now + 100);
    expect(replicaStates.lag('n2', now + 100)).toBeUndefined();
  });

  it('that learns is expected to be behind', () => {
    const replicaStates = new ReplicaStates();
    for (let now = 0; now < 60_000; now += EVERY_MS) {
      replicaStates.note('n1', [replica({ role: 'leader', commit: 1e6, applied: 1e6 })], now);
      replicaStates.note('n2', [replica({ role: 'learner', commit: now, applied: now })], now);
    }
    expect(replicaStates.lag('n2', 55_000)).toBeUndefined();
  });
});

describe('claims to lead', () => {
  it('are ordered by epoch, then round, and stand since they were first said', () => {
    const replicaStates = new ReplicaStates();
    for (const now of [0, 5000, 10_000]) replicaStates.note('n1', [replica({ role: 'leader', round: 9 })], now);
    replicaStates.note('n2', [replica({ role: 'leader', configuration: 2, round: 1 })], 8000);
    const [old, young] = replicaStates.claims(10_000);
    expect(old).toMatchObject({ by: 'n1', role: 'the lead of default', since: 0, at: 10_000 });
    expect(young).toMatchObject({ by: 'n2', since: 8000 });
    expect(young!.epoch).toBeGreaterThan(old!.epoch);
  });

  it('begin anew with each round, and end with the role', () => {
    const replicaStates = new ReplicaStates();
    replicaStates.note('n1', [replica({ role: 'leader', round: 4 })], 0);
    replicaStates.note('n1', [replica({ role: 'leader', round: 5 })], 5000);
    expect(replicaStates.claims(5000)).toMatchObject([{ since: 5000 }]);
    replicaStates.note('n1', [replica({ role: 'follower', round: 6 })], 10_000);
    expect(replicaStates.claims(10_000)).toEqual([]);
  });
});

it('A replica lags behind its own shard only, not behind an earlier one of the same name', () => {
  const states = new ReplicaStates();
  const keyspace = 'orders/0';
  for (const now of [0, EVERY_MS]) {
    states.note('n1', [replica({ keyspace, shardId: 17, role: 'leader', commit: 9000, applied: 9000 })], now);
    states.note('n2', [replica({ keyspace, shardId: 17 })], now);
    states.note('n3', [replica({ keyspace, shardId: 20, role: 'leader' })], now);
  }
  expect([states.lag('n2', EVERY_MS)?.entries, states.lag('n3', EVERY_MS)]).toEqual([9000, undefined]);
  expect(new Set(states.claims(EVERY_MS).map(({ role }) => role)).size).toBe(2);
  expect([states.shardsLedBy('n1', EVERY_MS), states.shardsLedBy('n2', EVERY_MS)]).toEqual([[keyspace], []]);
});
