// One scenario for each rule of the recovery of a lost shard. The mutation tests run them too, so they do not use vitest.
import { deepEqual, equal, match, notEqual, ok } from 'node:assert/strict';
import { createPutRequest, encodePutRequest } from '@reknit/etcd-api';
import type { ShardSurvey } from '../../src/index.js';
import { bytes } from '../support/etcd-calls.js';
import type { TestMember } from '../support/test-cluster.js';
import { ShardedCluster } from './sharded-cluster.js';

export const KEYS = 8;

/** Five members and one shard with keys. `lost` are its leader and one follower, and still run. */
export function beforeLoss(seed = 1) {
  const cluster = new ShardedCluster(5, { rebuildReplicasAfter: 300_000 }, seed).create(1);
  cluster.fill(KEYS);
  const holders = cluster.holders();
  const survivor = holders.find((each) => cluster.replica(each)!.status.role !== 'leader')!;
  const lost = holders.filter((each) => each !== survivor) as [TestMember, TestMember];
  return { cluster, survivor, lost, outsider: cluster.outsider() };
}

export function lose(cluster: ShardedCluster, lost: readonly TestMember[]): void {
  for (const { machine } of lost) machine.kill();
  cluster.run(3000);
}

export const surveyOf = (cluster: ShardedCluster, at?: TestMember): ShardSurvey =>
  cluster.must<{ shards: ShardSurvey[] }>('Survey', { name: 'orders' }, at).shards[0]!;

export function orderFor(cluster: ShardedCluster, from: string, at?: TestMember) {
  const { id, missing, survivors } = surveyOf(cluster, at);
  return { name: 'orders', shards: [{ id, from, survivor: survivors[0]?.member }], off: missing };
}

export function untilWhole(cluster: ShardedCluster, replicas = 3): void {
  cluster.untilQuiet(() => cluster.shard().replicas.length === replicas);
  cluster.expectNoOrphans();
  const hashes = cluster.holders().map((each) => cluster.client(each).hash(0).value!.hash);
  equal(new Set(hashes).size, 1);
}

const cut = (cluster: ShardedCluster, side: readonly TestMember[]): void => {
  for (const other of cluster.members)
    if (!side.includes(other)) for (const { name } of side) cluster.world.cut(name, other.name);
};

function keepsUndecidedWrite(seed: number): void {
  const { cluster, survivor, lost } = beforeLoss(seed);
  const leader = lost.find((each) => cluster.replica(each)!.status.role === 'leader')!;
  lose(
    cluster,
    lost.filter((each) => each !== leader),
  );
  const { log, space } = cluster.replica(survivor)!;
  const key = bytes(`key${KEYS}`);
  const put = cluster.client(leader).raw('KV/Put', encodePutRequest(createPutRequest({ key, value: key })));
  while (!put.settled) cluster.world.step();
  equal(put.failure, undefined);
  cut(cluster, [leader]);
  lose(cluster, [leader]);
  ok(space.applied.index < log.lastIndex, 'the survivor has not heard of the decision');
  cluster.must('Recover', orderFor(cluster, 'survivor'));
  untilWhole(cluster);
  cluster.expectFilled(KEYS + 1);
}

function passesUnseenRevisions(seed: number): void {
  const { cluster, survivor, lost } = beforeLoss(seed);
  cut(cluster, [survivor]);
  const put = (at: TestMember): number => cluster.client(at).put({ key: bytes('counter') }).value!.header!.revision;
  const issued = Math.max(...Array.from({ length: 5 }, () => put(lost[0])));
  lose(cluster, lost);
  cluster.world.heal();
  cluster.run(5000);
  cluster.must('Recover', orderFor(cluster, 'survivor'));
  untilWhole(cluster);
  ok(put(survivor) > issued, 'no revision is issued twice');
  match(cluster.client(survivor).range({ key: bytes('counter'), revision: issued }).failure?.message ?? '', /compacted/);
}

const staysSilent =
  (absence: 'off' | 'frozen') =>
  (seed: number): void => {
    const { cluster, survivor, lost } = beforeLoss(seed);
    cut(cluster, lost);
    if (absence === 'off') lose(cluster, lost);
    else for (const { machine } of lost) machine.pause();
    cluster.run(5000);
    cluster.must('Recover', orderFor(cluster, 'survivor', survivor), survivor);
    for (const each of lost) absence === 'off' ? each.start() : each.machine.resume();
    cluster.run(5000);
    ok(
      lost.some((each) => cluster.replica(each)?.status.role === 'leader'),
      'the old replicas have a majority',
    );
    for (const each of lost) {
      notEqual(cluster.client(each).put({ key: bytes('stale') }).failure, undefined, 'the old shard takes no write');
      notEqual(cluster.client(each).range({ key: bytes('key0'), serializable: true }).failure, undefined);
    }
    cluster.world.heal();
    cluster.run(10_000);
    untilWhole(cluster);
    cluster.expectFilled(KEYS);
    deepEqual(cluster.client(lost[0]).range({ key: bytes('stale') }).value?.kvs, []);
  };

export const RECOVERY_SCENARIOS = {
  'a survivor keeps an acknowledged write that it did not know to be decided': keepsUndecidedWrite,
  'a recovered shard passes the revisions that its survivor never saw': passesUnseenRevisions,
  'members that were off do not serve the old shard': staysSilent('off'),
  'members that were frozen do not serve the old shard': staysSilent('frozen'),
} as const;
