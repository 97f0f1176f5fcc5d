// Shards hand their leadership back to a preferred member by themselves, so clients must not notice a hand-over.
import { createPutRequest, encodePutRequest } from '@reknit/etcd-api';
import { expect, test } from 'vitest';
import { bytes } from '../support/etcd-calls.js';
import type { Answer, TestMember } from '../support/test-cluster.js';
import { ShardedCluster } from './sharded-cluster.js';

const KEY = bytes('counter');
const PUT = encodePutRequest(createPutRequest({ key: KEY }));

const put = (at: TestMember): Answer => at.call('/etcdserverpb.KV/Put', PUT, { metadata: { 'reknit-keyspace': 'orders' } });

function leaderOf(cluster: ShardedCluster): TestMember {
  const find = (): TestMember | undefined => cluster.members.find((each) => cluster.replica(each)?.status.role === 'leader');
  cluster.until(() => find() !== undefined, 'the shard has a leader');
  return find()!;
}

test.each(['raft', 'paxos', 'zab'] as const)('writes in flight during a hand-over are applied once (%s)', (protocol) => {
  const cluster = new ShardedCluster(3, { protocol }).create(1);
  const answers: Answer[] = [];
  const writeFor = (steps: number): void => {
    for (let step = 0; step < steps; step++) {
      answers.push(...cluster.members.map(put));
      cluster.run(0.5);
    }
  };
  for (let turn = 0; turn < 3; turn++) {
    const leader = leaderOf(cluster);
    const heir = cluster.members.find((each) => each !== leader)!;
    writeFor(10);
    cluster.replica(leader)!.transfer(heir.member.self.nodeId);
    writeFor(30);
    cluster.run(200);
    expect(leaderOf(cluster).name).toBe(heir.name);
  }
  expect(answers.flatMap((answer) => cluster.settle(answer).failure ?? [])).toEqual([]);
  expect(cluster.client(cluster.members[0]!).range({ key: KEY }).value?.kvs[0]?.version).toBe(answers.length);
});

test('a write sent to a leader that is cut off fails because of the new leader, not of its time-out', () => {
  const cluster = new ShardedCluster(3).create(1);
  cluster.fill(3);
  const leader = leaderOf(cluster);
  const others = cluster.members.filter((each) => each !== leader);
  for (const { name } of others) cluster.world.clog(name, leader.name, 30_000);
  expect(cluster.settle(put(others[0]!)).failure?.message).toContain('previous leader failure');
});
