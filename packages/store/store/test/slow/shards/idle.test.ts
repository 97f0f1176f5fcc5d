// The rules by which shards wake are in rules.test.ts.
import { expect, it } from 'vitest';
import { shardCalls } from '../../shards/shard-calls.js';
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
});
