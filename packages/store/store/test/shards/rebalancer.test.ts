// The rebalancer alone, with every move carried out at once.
import type { NodeId } from '@reknit/consensus';
import { describe, expect, it } from 'vitest';
import type { Configuration, Placement } from '../../src/index.js';
import { FailedCopies } from '../../src/shards/failed-copies.js';
import { countDomains, type ReportOf } from '../../src/shards/placement.js';
import { rebalance } from '../../src/shards/rebalancer.js';
import { type Move, membersOf, replicasAfter, type ShardTable, shardsOf, withShards } from '../../src/shards/table.js';
import { changeTable, type TableChange, tableOf } from '../../src/shards/table-changes.js';

const idOf = (number: number): NodeId => number.toString(16).padStart(16, '0') as NodeId;
const withMembers = (now: Configuration, count: number): Configuration => ({
  ...now,
  members: Array.from({ length: count }, (_, at) => ({ id: idOf(at), name: `n${at}`, peerUrls: [], role: 'voter' })),
});

/** The members after those that are listed have the default. */
const reports =
  (placements: readonly Placement[] = [], full: readonly number[] = []): ReportOf =>
  (id) => {
    const at = Number.parseInt(id, 16);
    return { placement: placements[at] ?? { weight: 1 }, hasRoom: !full.includes(at) };
  };
const inDomains = (letters: string): readonly Placement[] => [...letters].map((domain) => ({ weight: 1, domain }));

/** Throws the refusal. */
function changed(now: Configuration, change: TableChange, reportOf: ReportOf): Configuration {
  const shards = changeTable(now, JSON.stringify(change), change, { reaches: () => true, reportOf });
  if ('code' in shards) throw new Error(shards.message);
  return { ...now, shards };
}

function created(members: number, shards: number, reportOf: ReportOf = reports()): Configuration {
  const empty: Configuration = { version: 1, epoch: 1, protocol: 'raft', members: [], removed: [], requests: [] };
  return changed(withMembers(empty, members), { kind: 'create', name: 'a', shards, replicas: 3 }, reportOf);
}

const domainsOf = (table: ShardTable): readonly number[] =>
  [...shardsOf(table)].map(({ shard }) => countDomains(table, membersOf(shard.replicas)));

function settle(from: Configuration, lost: readonly NodeId[] = [], reportOf: ReportOf = reports()) {
  const view = { rebuildAfter: 1, silentFor: (id: NodeId) => (lost.includes(id) ? 1 : undefined), reportOf };
  const moves: Move[] = [];
  for (let now = from; ;) {
    const table = rebalance(now, view);
    if (table === now.shards) return { now, moves };
    const begun = [...shardsOf(table)].flatMap(({ shard }) => shard.move ?? []);
    expect(new Set(begun.map(({ to }) => to?.member)).size, 'a member receives one copy at a time').toBe(begun.length);
    moves.push(...begun);
    now = { ...now, shards: withShards(table, (shard) => ({ ...shard, replicas: replicasAfter(shard), move: undefined })) };
    const before = domainsOf(table);
    expect(
      domainsOf(tableOf(now)).filter((count, at) => count < before[at]!),
      'no move costs a domain',
    ).toEqual([]);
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

describe('weights', () => {
  const heavy = reports([{ weight: 3 }]);

  it('decide the shares of a new keyspace', () => {
    expect(loads(created(10, 16, heavy))).toEqual([12, ...Array(9).fill(4)]);
  });

  it('that change move replicas only to the member that gains, and back from it', () => {
    const up = settle(created(10, 16), [], heavy);
    expect(new Set(up.moves.map(({ to }) => to?.member))).toEqual(new Set([idOf(0)]));
    expect(loads(up.now)).toEqual([12, ...Array(9).fill(4)]);
    const down = settle(up.now);
    expect(new Set(down.moves.map(({ from }) => from))).toEqual(new Set([idOf(0)]));
    expect([new Set(loads(down.now)), tableOf(down.now).placements]).toEqual([new Set([4, 5]), []]);
  });

  it('of a new member move replicas only to it', () => {
    const { moves } = settle(withMembers(created(9, 16), 10), [], reports([...Array(9).fill({ weight: 1 }), { weight: 3 }]));
    expect(moves.map(({ to }) => to?.member)).toEqual(Array(12).fill(idOf(9)));
  });
});

describe('failure domains', () => {
  const zones = reports(inDomains('aabbcc'));

  it('each get one replica of every shard, and a lost member is rebuilt within its own', () => {
    const before = created(6, 16, zones);
    expect([domainsOf(tableOf(before)), loads(before)]).toEqual([Array(16).fill(3), Array(6).fill(8)]);
    expect(loads(settle(before, [idOf(0)], zones).now)).toEqual([0, 16, 8, 8, 8, 8]);
  });

  it('get no second replica when another is lost', () => {
    expect(settle(created(6, 16, zones), [idOf(0), idOf(1)], zones).moves).toEqual([]);
  });

  it('that are declared later separate the replicas', () => {
    const before = created(6, 16);
    const { now, moves } = settle(before, [], zones);
    expect([moves.length > 0, domainsOf(tableOf(now))]).toEqual([true, Array(16).fill(3)]);
  });

  it('stay apart at every step while members of two of them are drained', () => {
    const drain = (now: Configuration, at: number): Configuration => changed(now, { kind: 'drain', member: idOf(at) }, zones);
    expect(loads(settle([0, 2].reduce(drain, created(6, 16, zones)), [], zones).now)).toEqual([0, 16, 0, 16, 8, 8]);
  });

  it('refuse more replicas, and the drain of the last member of one', () => {
    expect(() => created(4, 1, reports(inDomains('aabb')))).toThrow(/3 replicas need as many failure domains.*are in 2; add/);
    const uneven = reports(inDomains('aabc'));
    const drain = { kind: 'drain', member: idOf(3) } as const;
    expect(() => changed(created(4, 1, uneven), drain, uneven)).toThrow(/3 failure domains, and without n3 there are 2; add/);
  });
});

describe('a full target', () => {
  const full = reports([], [3]);

  it('gets no replica of a new keyspace, and its share once it has room', () => {
    const before = created(4, 4, full);
    expect([loads(settle(before, [], full).now), loads(settle(before).now)]).toEqual([
      [4, 4, 4, 0],
      [3, 3, 3, 3],
    ]);
  });

  describe('that is full only while it is sent a copy', () => {
    /** Lets every copy fail. Returns those of some minutes at which one began. */
    function tries(now: Configuration, lost: readonly NodeId[], returnsAt?: number): readonly number[] {
      const failed = new FailedCopies({ log: () => undefined }, String);
      return [0, 1, 2, 11, 12, 71, 72, 100, 101, 131, 132].filter((minute) => {
        if (minute === returnsAt) failed.onPeerUp(idOf(3), minute * 60_000);
        const table = rebalance(now, {
          rebuildAfter: 1,
          silentFor: (id) => (lost.includes(id) ? 1 : undefined),
          reportOf: reports(),
          copiesAllowed: (member, keyspace) => failed.allowed(member, keyspace, minute * 60_000),
        });
        const opened = withShards(table, (shard) => ({ ...shard, move: shard.move && { ...shard.move, opened: true } }));
        failed.observe(opened, full, minute * 60_000);
        now = { ...now, shards: withShards(table, (shard) => ({ ...shard, move: undefined })) };
        return [...shardsOf(table)].some(({ shard }) => shard.move !== undefined);
      });
    }

    it('is offered its share four times, and once more when it returns', () => {
      expect(tries(created(4, 4, full), [], 100)).toEqual([0, 1, 2, 12, 101]);
    });

    it('is then sent a missing replica once an hour', () => {
      expect(tries(created(4, 4, full), [idOf(0)])).toEqual([0, 1, 2, 12, 72, 132]);
    });
  });

  it('refuses a keyspace or a drain that needs it', () => {
    expect(() => created(3, 1, reports([], [1]))).toThrow(/the disk of n1 is nearly full; free space/);
    expect(() => changed(created(4, 4), { kind: 'drain', member: idOf(0) }, full)).toThrow(/cannot move from n0.*disk of n3/);
  });

  it('refuses a drain if the only member of the domain holds all the replicas that it may', () => {
    const zones = reports(inDomains('aabbcc'));
    const two = changed(created(6, 64, zones), { kind: 'create', name: 'b', shards: 2, replicas: 3 }, zones);
    expect(() => changed(two, { kind: 'drain', member: idOf(0) }, zones)).toThrow(/from n0 has room.*at most 64 replicas; add/);
  });
});

it('rebuilds a lost member before it goes on with a drain', () => {
  const zones = reports(inDomains('aaabbbccc'));
  const draining = changed(created(9, 18, zones), { kind: 'drain', member: idOf(0) }, zones);
  const { moves } = settle(draining, [idOf(1)], zones);
  expect(moves.map(({ from }) => from)).toEqual([...Array(6).fill(idOf(1)), ...Array(6).fill(idOf(0))]);
});

describe('a forked member', () => {
  it.each([
    ['another member', 'abcde'],
    ['a member of a used failure domain, if there is no other', 'abccc'],
  ])('hands only the replica that it names to %s', (_, domains) => {
    const reportOf = reports(inDomains(domains));
    const now = created(5, 4, reportOf);
    const { shard } = [...shardsOf(tableOf(now))].find((each) => membersOf(each.shard.replicas).includes(idOf(0)))!;
    const leaving = new Map([[idOf(0), [shard.id]]]);
    const table = rebalance(now, { rebuildAfter: 1, silentFor: () => undefined, reportOf, leaving });
    const moved = [...shardsOf(table)].map((each) => each.shard).filter(({ move }) => move !== undefined);
    expect(moved).toMatchObject([{ id: shard.id, move: { from: idOf(0), to: { addedIn: 1 } } }]);
  });
});
