// Cuts that drop packets silently, on a network that retransmits as TCP does.
import { describe, expect, it } from 'vitest';
import { searchSize, seedsFrom } from '../../../../../tests/support/search-size.js';
import { bytes } from '../support/etcd-calls.js';
import { type Answer, TestCluster, type TestMember } from '../support/test-cluster.js';

const TCP = { retransmitMs: 200 };
const SEEDS = searchSize({ short: 1, long: 3 });

const put = (member: TestMember, value: Uint8Array = bytes('value')): Answer =>
  member.begin('KV/Put', { key: bytes('key'), value });

/** Virtual time until every member has acknowledged a write. Each is given a new one every 50 ms. */
function timeUntilAllWrite(cluster: TestCluster): number {
  const begun = cluster.world.now;
  const answers = cluster.members.map((): Answer[] => []);
  while (!answers.every((own) => own.some(({ response }) => response !== undefined)) && cluster.world.now - begun < 15_000) {
    for (const [at, member] of cluster.members.entries()) answers[at]!.push(put(member));
    cluster.run(50);
  }
  return cluster.world.now - begun;
}

const CUTS: Readonly<Record<string, (cluster: TestCluster) => void>> = {
  'between all members': ({ world }) => world.partition([['n1'], ['n2'], ['n3']]),
  'around the leader': (cluster) => cluster.isolate(cluster.leader()),
  'around a follower': (cluster) => cluster.isolate(cluster.follower()),
  'of what the leader sends': (cluster) => cluster.isolate(cluster.leader(), 'a-to-b'),
  'during which a member restarts': (cluster) => {
    const member = cluster.follower();
    cluster.world.partition([['n1'], ['n2'], ['n3']]);
    member.restart();
  },
};

describe.each(['raft', 'paxos', 'zab'] as const)('%s', (protocol) => {
  it.each(Object.keys(CUTS))('every member takes writes within a second after a cut %s', (kind) => {
    for (const seed of seedsFrom(1, SEEDS)) {
      const cluster = new TestCluster(3, { protocol }, { seed, network: TCP }).started();
      for (const length of [300, 700, 1500, 3100, 14_000]) {
        cluster.run(1500);
        CUTS[kind]!(cluster);
        // The seeds of a long run are large, and here they only vary the moment within a retransmission.
        cluster.run(length + ((17 * seed) % TCP.retransmitMs));
        cluster.world.heal();
        expect.soft(timeUntilAllWrite(cluster), `seed ${seed}, cut of ${length} ms`).toBeLessThanOrEqual(1000);
      }
      expect(cluster.members.flatMap(({ failures }) => failures)).toEqual([]);
    }
  });

  it('heartbeats that a cut held up do not keep the others waiting for a leader that has resigned since', () => {
    for (const length of [1450, 2500, 6000]) {
      const cluster = new TestCluster(3, { protocol }).started();
      cluster.run(1500);
      // Everything arrives at the end, as when a cut heals just before TCP's retransmission.
      cluster.world.clog('n1', 'n2', length);
      cluster.world.clog('n1', 'n3', length);
      cluster.world.clog('n2', 'n3', length);
      cluster.run(length);
      expect.soft(timeUntilAllWrite(cluster), `held for ${length} ms`).toBeLessThanOrEqual(300);
    }
  });

  it('a follower that comes back from a long cut leaves the leader in office, and the dialling ends', () => {
    const cluster = new TestCluster(3, { protocol }, { network: TCP }).started();
    const leader = cluster.leader();
    const { round } = leader.group.status;
    cluster.isolate(cluster.follower());
    cluster.run(27_000);
    cluster.world.heal();
    expect(timeUntilAllWrite(cluster)).toBeLessThanOrEqual(1000);
    cluster.run(1000);
    const dials = cluster.world.traceCounts().connect;
    // The old sessions' retransmissions arrive in this time.
    cluster.run(30_000);
    expect(cluster.world.traceCounts().connect).toBe(dials);
    expect(leader.group.status).toMatchObject({ role: 'leader', round });
  });
});

describe('a session that is only late is kept', () => {
  it('to a member that stands still: what was forwarded to it is answered, and few attempts wait for it', () => {
    const cluster = new TestCluster(2, { electionTimeout: 10_000 }, { network: { ...TCP, latencyTailMs: 0 } }).started();
    cluster.run(1000);
    const dials = cluster.world.traceCounts().connect;
    cluster.leader().machine.pause(3000);
    const answer = put(cluster.follower());
    expect(cluster.settle(answer).failure).toBeUndefined();
    expect(cluster.world.traceCounts().connect - dials).toBeLessThanOrEqual(4);
  });

  it('on a link that takes seconds for one frame', () => {
    const patient = { heartbeatInterval: 2000, electionTimeout: 20_000 };
    const cluster = new TestCluster(3, patient, { network: { ...TCP, bytesPerMs: 50 } }).started();
    cluster.run(1000);
    const dials = cluster.world.traceCounts().connect;
    expect(cluster.settle(put(cluster.leader(), new Uint8Array(100_000))).failure).toBeUndefined();
    expect(cluster.world.traceCounts().connect).toBe(dials);
  });
});
