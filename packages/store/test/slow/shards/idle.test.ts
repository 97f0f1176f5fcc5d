// The rules by which shards wake are in rules.test.ts.
import { expect, it } from 'vitest';
import { shardCalls } from '../../shards/shard-calls.js';
import { ShardedCluster } from '../../shards/sharded-cluster.js';
import { isAsleep, sleepingShard } from '../../shards/sleeping.js';
import { describeOverProtocols } from '../../support/over-protocols.js';
import type { TestMember } from '../../support/test-cluster.js';

describeOverProtocols('an idle shard', () => {
  it('gets no tick, no turn and no message', () => {
    const { cluster } = sleepingShard(1);
    // The end of a flush takes a turn.
    cluster.run(6000);
    for (const method of ['tick', 'beginTurn', 'onPart'] as const) expect(shardCalls(method, () => cluster.run(2000))).toBe(0);
  });

  it.each([
    ['hangs', 300, (leader: TestMember) => leader.machine.pause()],
    ['is killed', 50, (leader: TestMember) => leader.machine.kill()],
    ['restarts at once', 50, (leader: TestMember) => leader.restart()],
  ])('needs no request to replace a leader that %s', (_, within, fail) => {
    const { cluster, leader, followers, leads } = sleepingShard(1);
    fail(leader);
    cluster.until(() => followers.some(leads), 'another replica leads', within);
  });

  it('stays awake while a follower is away, and sleeps again once that has caught up', () => {
    const { cluster, leader, followers, replica, untilAsleep } = sleepingShard(1);
    followers[0].machine.kill();
    cluster.fill(1);
    cluster.run(2000);
    expect(isAsleep(cluster, leader)).toBe(false);
    cluster.bringUp(followers[0]);
    untilAsleep();
    expect(replica(followers[0]).space.revision).toBe(replica(leader).space.revision);
  });

  it('sends a quarter of the heartbeats below level 6, keeps its leader, and replaces a hung one as soon as ever', () => {
    const cluster = new ShardedCluster(3, { rebuildReplicasAfter: 300_000, level: 5 }).create(1);
    cluster.fill(1);
    cluster.run(1000);
    const leader = cluster.holders()[0]!;
    const { round } = cluster.replica(leader)!.status;
    // Two followers get a heartbeat every 400 ms, and answer it.
    expect(shardCalls('onPart', () => cluster.run(8000))).toBeLessThanOrEqual(4 * 21);
    expect(cluster.replica(leader)!.status).toMatchObject({ role: 'leader', round });
    leader.machine.pause();
    const leads = (each: TestMember): boolean => each !== leader && cluster.replica(each)!.status.role === 'leader';
    cluster.until(() => cluster.members.some(leads), 'another replica leads', 500);
  });
});
