import { createPutRequest, encodePutRequest } from '@reknit/etcd-api';
import { describe, expect, it } from 'vitest';
import { ShardBudget } from '../../../src/shards/budget.js';
import { shardCalls } from '../../shards/shard-calls.js';
import { ShardedCluster } from '../../shards/sharded-cluster.js';
import { bytes, callsOf } from '../../support/etcd-calls.js';
import type { TestMember } from '../../support/test-cluster.js';

const MIB = 1024 * 1024;
const PATIENT = { rebuildReplicasAfter: 300_000 };

describe('the shards of a member', () => {
  it('get no turns for the writes of other groups', () => {
    const cluster = new ShardedCluster(3).create(8);
    cluster.run(1000);
    const client = callsOf(cluster, cluster.leader());
    const began = cluster.world.now;
    const busy = shardCalls('beginTurn', () => {
      for (let count = 0; count < 200; count++) client.put({ key: bytes('a') });
    });
    const idle = shardCalls('beginTurn', () => cluster.run(cluster.world.now - began + 400));
    expect(busy).toBeLessThanOrEqual(idle);
  });

  it('do not keep the shared log for an entry that cannot be decided, and still have it after a restart', () => {
    const cluster = new ShardedCluster(5, PATIENT).create(1);
    const [leader, ...followers] = cluster.holders() as [TestMember, ...TestMember[]];
    cluster.fill(1);
    for (const { name } of followers) cluster.world.cut(leader.name, name);
    cluster.client(leader).raw('KV/Put', encodePutRequest(createPutRequest({ key: bytes('pinned') })));
    cluster.run(20);
    for (const { machine } of followers) machine.kill();
    const { lastIndex } = cluster.replica(leader)!.log;
    expect(lastIndex).toBeGreaterThan(cluster.replica(leader)!.status.commit);
    cluster.run(3000);
    for (let count = 0; count < 400; count++) {
      callsOf(cluster, leader).put({ key: bytes('a'), value: new Uint8Array(20_000) });
      cluster.run(20);
    }
    cluster.run(6000);
    // The writes have filled more than 30 segments.
    expect(leader.member.wal.statistics().segments).toBeLessThan(10);
    leader.machine.kill();
    leader.start();
    cluster.until(() => leader.ready, 'the member is ready');
    expect(cluster.replica(leader)!.log.read(lastIndex, lastIndex, 1)).toHaveLength(1);
  });

  it('hand their leadership to others when its disk is full', () => {
    const cluster = new ShardedCluster(3).create(3);
    cluster.fill(3);
    const full = cluster.follower();
    const leads = (): boolean => [...full.member.replicas].some(({ status }) => status.role === 'leader');
    expect(leads()).toBe(true);
    full.machine.disk.capacityBytes = full.machine.disk.usedBytes() + 64 * 1024;
    cluster.until(() => !leads(), 'it leads no shard');
  });
});

describe('the budget of the shards', () => {
  function shards(...sizes: number[]) {
    const budget = new ShardBudget();
    const flushes: number[] = [];
    const woken: number[] = [];
    const all = sizes.map((_, at) => {
      const flush = (): void => void (share.flush.take() && flushes.push(at));
      const share = budget.join({ unflushedBytes: () => sizes[at]! * MIB, flush, wake: () => void woken.push(at) });
      const finish = (): void => {
        sizes[at] = 0;
        share.flush.release();
      };
      return { share, flush, finish };
    });
    return { budget, flushes, woken, all };
  }

  it('allows two flushes at a time, in the order of asking', () => {
    const { flushes, all } = shards(1, 1, 1, 1);
    for (const at of [0, 1, 3, 2]) all[at]!.flush();
    expect(flushes).toEqual([0, 1]);
    all[0]!.finish();
    all[0]!.flush();
    all[1]!.finish();
    all[3]!.finish();
    expect(flushes).toEqual([0, 1, 3, 2, 0]);
  });

  it('flushes the largest first when memory is short, and pauses applying when it is used up', () => {
    const { budget, flushes, woken, all } = shards(10, 40, 20);
    budget.tick();
    budget.tick();
    expect([flushes, all[0]!.share.mustPause()]).toEqual([[1, 2], true]);
    all[1]!.finish();
    expect([woken, all[0]!.share.mustPause()]).toEqual([[0], false]);
  });

  it('allows one compaction at a time', () => {
    const [first, second] = shards(0, 0).all.map(({ share }) => share.compaction);
    expect([first!.take(), second!.take(), first!.take()]).toEqual([true, false, true]);
    first!.release();
    expect(second!.take()).toBe(true);
  });
});
