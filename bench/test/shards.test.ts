import { encodeRouteHint } from '@reknit/etcd-api';
import { shardOf } from '@reknit/hashring';
import { expect, test } from 'vitest';
import { cpuCgroupIn } from '../src/cluster/cpu-limits.js';
import { keyAt } from '../src/load/requests.js';
import { Router } from '../src/load/routing.js';

const INDEXES = Array.from({ length: 60 }, (_, index) => index);

test('the load uses the connections in turn until hints name the leaders', () => {
  const router = new Router('hints', 3);
  expect(INDEXES.map((index) => router.connectionOf(index))).toEqual(INDEXES.map((index) => index % 3));
  // Member 10 answers on connection 0, and so on. Each shard is led by the member after the one that tells of it.
  for (const at of [0, 1, 2])
    router.learn(at, encodeRouteHint({ shards: 3, shard: at, receiver: BigInt(10 + at), leader: BigInt(10 + ((at + 1) % 3)) }));
  expect(INDEXES.map((index) => router.connectionOf(index))).toEqual(INDEXES.map((index) => (shardOf(keyAt(index), 3) + 1) % 3));
});

test('hashing in the client sends a key to the cluster from which it is read back', () => {
  const router = new Router('hash', 3);
  expect(INDEXES.map((index) => router.connectionOf(index))).toEqual(INDEXES.map((index) => shardOf(keyAt(index), 3)));
});

test.each([
  ['3:cpuset:/a\n2:cpuacct:/b\n1:cpu:/c\n0::/d\n', 1, '/sys/fs/cgroup/cpu/c'],
  ['4:cpu,cpuacct:/user.slice\n0::/d\n', 1, '/sys/fs/cgroup/cpu/user.slice'],
  ['3:cpuset:/a\n0::/user.slice/session.scope\n', 2, '/sys/fs/cgroup/user.slice/session.scope'],
])('limits are made below the cgroup that has the cpu controller: %j', (membership, version, directory) => {
  expect(cpuCgroupIn(membership)).toEqual({ version, directory });
});
