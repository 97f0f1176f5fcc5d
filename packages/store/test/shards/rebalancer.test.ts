// The rebalancer alone, with every move carried out at once.
import type { NodeId } from '@reknit/consensus';
import { describe, expect, it } from 'vitest';
import type { Configuration } from '../../src/index.js';
import { rebalance } from '../../src/shards/rebalancer.js';
import { type Move, membersOf, replicasAfter, type ShardTable, shardsOf, withShards } from '../../src/shards/table.js';
import { changeTable, tableOf } from '../../src/shards/table-changes.js';

const idOf = (number: number): NodeId => number.toString(16).padStart(16, '0') as NodeId;
const withMembers = (now: Configuration, count: number): Configuration => ({
  ...now,
  members: Array.from({ length: count }, (_, at) => ({ id: idOf(at), name: `n${at}`, peerUrls: [], role: 'voter' })),
});

function created(members: number, shards: number): Configuration {
  const empty = withMembers(
    { version: 1, epoch: 1, protocol: 'raft', members: [], removed: [], requests: [], level: 5 },
    members,
  );
  return {
    ...empty,
    shards: changeTable(empty, 'id', { kind: 'create', name: 'a', shards, replicas: 3 }, () => true) as ShardTable,
  };
}

function settle(from: Configuration, lost: readonly NodeId[] = []) {
  const view = {
    rebuildAfter: 1,
    silentFor: (id: NodeId) => (lost.includes(id) ? 1 : undefined),
    accepts: (id: NodeId) => !lost.includes(id),
  };
  const moves: Move[] = [];
  for (let now = from; ; ) {
    const table = rebalance(now, view);
    if (table === now.shards) return { now, moves };
    const begun = [...shardsOf(table)].flatMap(({ shard }) => shard.move ?? []);
    expect(new Set(begun.map(({ to }) => to?.member)).size, 'a member receives one copy at a time').toBe(begun.length);
    moves.push(...begun);
    now = { ...now, shards: withShards(table, (shard) => ({ ...shard, replicas: replicasAfter(shard), move: undefined })) };
  }
}

function loads(now: Configuration): readonly number[] {
  const holders = [...shardsOf(tableOf(now))].flatMap(({ shard }) => membersOf(shard.replicas));
  return now.members.map(({ id }) => holders.filter((holder) => holder === id).length);
}

describe('64 shards of three replicas on 15 members', () => {
  it('lie 12 or 13 on each member, and nothing moves', () => {
    const { now, moves } = settle(created(15, 64));
    expect([new Set(loads(now)), moves]).toEqual([new Set([12, 13]), []]);
  });

  it('move only from a lost member', () => {
    const before = created(15, 64);
    const { now, moves } = settle(before, [idOf(3)]);
    expect(moves.map(({ from }) => from)).toEqual(Array(loads(before)[3]).fill(idOf(3)));
    expect(Math.max(...loads(now))).toBeLessThanOrEqual(15);
  });

  it("move only to the member that was added last, which gets the formula's minimum of 192 / 15", () => {
    const { now, moves } = settle(withMembers(created(14, 64), 15));
    expect(moves.map(({ to }) => to?.member)).toEqual(Array(12).fill(idOf(14)));
    expect(Math.max(...loads(now))).toBeLessThanOrEqual(13);
  });
});

it('leaves three members that grow to six with half of the replicas each', () => {
  expect(loads(settle(withMembers(created(3, 16), 6)).now)).toEqual(Array(6).fill(8));
});

it('moves nothing while no member can take the replicas of a lost one', () => {
  expect(settle(created(3, 4), [idOf(0)]).moves).toEqual([]);
});
