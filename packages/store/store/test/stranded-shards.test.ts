// When the replica of a shard continues it alone, after disks have gone back.
import { expect, test, vi } from 'vitest';
import { StrandedShards } from '../src/forks/stranded-shards.js';

vi.mock('../src/api/keyspaces/survey.js', async (importOriginal) => ({
  ...(await importOriginal<object>()),
  askHolders(_member, [{ replicas }], done) {
    const holdings = { serves: false, epoch: 3, lastIndex: 5, lastRound: 1, decidedIndex: 5, revision: 5 };
    done(new Map(replicas.map((replica) => [replica, replica.member === 'self' ? holdings : undefined])));
  },
}));

interface Situation {
  /** Those of the replica's own epoch, which the table does not know. */
  readonly voters: readonly string[];
  readonly leader?: string;
  readonly leaving: readonly string[];
  readonly removed?: readonly string[];
}

/** The table lists this member, x and y. */
function continues({ voters, leader, leaving, removed = [] }: Situation): boolean {
  const shard = { id: 1, epoch: 1, replicas: ['self', 'x', 'y'].map((member, id) => ({ member, id })) };
  const group = { id: 0, status: { leader, stage: { epoch: 3, voters } }, comparison: { peers: new Map() } };
  const members = ['self', 'x', 'y', 'z'].filter((id) => !removed.includes(id)).map((id) => ({ id }));
  const propose = vi.fn();
  const member = {
    ...{ self: { nodeId: 'self' }, options: {}, runtime: { log: { log: () => undefined } }, reconfiguration: { propose } },
    directory: { configuration: { members, removed } },
    group: () => ({ hasLeader: true }),
    shards: {
      table: { keyspaces: [{ name: 'orders', shards: [shard] }] },
      replicas: { of: () => ({ group }) },
      answers: (id: string) => !removed.includes(id),
    },
  };
  const stranded = new StrandedShards(member, { isLeaving: false, leavingPeers: new Map(leaving.map((id) => [id, []])) });
  for (const now of [0, 10_000]) stranded.tick(now);
  return propose.mock.calls.length > 0;
}

test('a shard continues from a learner if all its voters leave, although one of them leads', () => {
  const led = { leader: 'x', leaving: ['x', 'y'] };
  expect([continues({ ...led, voters: ['x', 'y'] }), continues({ ...led, voters: ['x', 'y', 'z'] })]).toEqual([true, false]);
});

test('a shard continues without its removed holders only if a voter has forked, also one that the table does not list', () => {
  const deserted = { voters: ['self', 'z'], removed: ['x', 'y'] };
  expect([continues({ ...deserted, leaving: ['z'] }), continues({ ...deserted, leaving: [] })]).toEqual([true, false]);
});
