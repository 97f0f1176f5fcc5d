import { expect, it } from 'vitest';
import { describeOverProtocols } from '../support/over-protocols.js';
import { TestCluster } from '../support/test-cluster.js';

const MEMBERS = 3;
const SECONDS = 10;
/** Pulses leave twice per heartbeat of 100 ms. */
const PULSES_PER_SECOND = 20;
const RECEIPTS_PER_SECOND = 4;

function withOneLeader(): TestCluster {
  const cluster = new TestCluster(MEMBERS).started();
  for (const { member } of cluster.members) member.group('_system')!.transfer(cluster.leader().member.self.nodeId);
  cluster.run(5000);
  return cluster;
}

describeOverProtocols('a cluster at rest', () => {
  it('wakes up as often as its members send their pulses, and no more', () => {
    const cluster = new TestCluster(MEMBERS).started();
    cluster.world.run(cluster.world.now + 2000);
    const before = cluster.world.traceCounts();
    cluster.world.run(cluster.world.now + SECONDS * 1000);
    const { timer, frame } = cluster.world.traceCounts();
    expect((timer - before.timer) / SECONDS).toBeLessThanOrEqual(MEMBERS * PULSES_PER_SECOND + 3);
    // Pulses and receipts on each link, and each follower's answers to heartbeats, of both groups at once where one leads both.
    const links = MEMBERS * (MEMBERS - 1);
    expect((frame - before.frame) / SECONDS).toBeLessThanOrEqual(
      links * (PULSES_PER_SECOND + RECEIPTS_PER_SECOND) + 2 * 2 * 10 + 10,
    );
  });

  it('needs no timer at its followers, whose pulses share a frame with the answers to heartbeats', () => {
    const cluster = withOneLeader();
    const before = cluster.world.traceCounts();
    cluster.run(SECONDS * 1000);
    const { timer, frame } = cluster.world.traceCounts();
    expect((timer - before.timer) / SECONDS).toBeLessThanOrEqual(PULSES_PER_SECOND + 3);
    expect((frame - before.frame) / SECONDS).toBeLessThanOrEqual(
      MEMBERS * (MEMBERS - 1) * (PULSES_PER_SECOND + RECEIPTS_PER_SECOND),
    );
  });

  it.each(['leader', 'follower'])('suspects a hung %s within 240 ms, and nobody else', (role) => {
    const cluster = withOneLeader();
    const hung = role === 'leader' ? cluster.leader() : cluster.others(cluster.leader())[0]!;
    const { nodeId } = hung.member.self;
    hung.machine.pause();
    cluster.run(240);
    expect(cluster.others(hung).map(({ member }) => member.vitals.suspected)).toEqual([[nodeId], [nodeId]]);
  });

  it('notices a leader that falls silent as soon as ever', () => {
    const cluster = new TestCluster(MEMBERS).started();
    cluster.world.run(cluster.world.now + 2000);
    const leader = cluster.leader();
    leader.machine.pause();
    const begun = cluster.world.now;
    const others = cluster.others(leader);
    while (!others.some(({ member }) => member.group('default')?.status.role === 'leader'))
      cluster.world.run(cluster.world.now + 1);
    expect(cluster.world.now - begun).toBeLessThan(500);
  });
});
