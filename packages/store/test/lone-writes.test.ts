import { expect, it } from 'vitest';
import { bytes } from './support/etcd-calls.js';
import { requestOf } from './support/messages.js';
import { describeOverProtocols } from './support/over-protocols.js';
import { TestCluster } from './support/test-cluster.js';

const PUT = requestOf('KV/Put', { key: bytes('a'), value: bytes('1') });
const WRITES = 100;

describeOverProtocols('a client that writes in a loop', () => {
  it('costs two frames for each follower and write, and the followers apply the last write without a heartbeat', () => {
    const cluster = new TestCluster(3).started();
    cluster.run(2000);
    const leader = cluster.leader();
    const before = cluster.world.traceCounts().frame;
    for (let write = 0; write < WRITES; write++) cluster.settle(leader.call('/etcdserverpb.KV/Put', PUT));
    expect((cluster.world.traceCounts().frame - before) / WRITES).toBeLessThan(4.6);

    cluster.run(5);
    expect(cluster.members.map(({ member }) => member.group('default').space.revision)).toEqual([101, 101, 101]);
  });

  it('costs one sync at each member and write, and several writes share a timer', () => {
    const cluster = new TestCluster(3).started();
    cluster.run(2000);
    const leader = cluster.leader();
    const syncs = (): number => cluster.members.reduce((sum, { member }) => sum + member.wal.statistics().syncs, 0);
    const before = { syncs: syncs(), timers: cluster.world.traceCounts().timer };
    for (let write = 0; write < WRITES; write++) cluster.settle(leader.call('/etcdserverpb.KV/Put', PUT));
    expect((syncs() - before.syncs) / WRITES).toBeLessThanOrEqual(3.1);
    expect((cluster.world.traceCounts().timer - before.timers) / WRITES).toBeLessThan(0.7);
  });
});
