// The alarms of shards: who reports and disarms them, and how a diverged replica is replaced.
import { AlarmAction, createPutRequest } from '@reknit/etcd-api';
import { describe, expect, it } from 'vitest';
import { type MemberOptions, storeSignals } from '../../../src/index.js';
import { keyIn, ShardedCluster } from '../../shards/sharded-cluster.js';
import { bytes, callsOf, type EtcdCalls } from '../../support/etcd-calls.js';
import { SHARD } from '../../support/over-keyspaces.js';
import type { TestMember } from '../../support/test-cluster.js';

function disarm(calls: EtcdCalls): void {
  for (const alarm of calls.alarm({}).value!.alarms) calls.alarm({ action: AlarmAction.DEACTIVATE, ...alarm });
}

describe('NOSPACE', () => {
  const key = keyIn(1, 2);

  it('of one shard stops no other group, is reported once even after a move, and is disarmed through its keyspace', () => {
    const cluster = new ShardedCluster(4, { quotaBytes: 50_000 }).create(2);
    const outsider = cluster.outsider(1);
    const orders = cluster.client(outsider);
    expect(orders.put({ key, value: new Uint8Array(60_000) }).failure?.message).toMatch(/space exceeded/);
    expect(orders.put({ key: keyIn(0, 2) }).failure).toBeUndefined();
    expect(callsOf(cluster, outsider).alarm({}).value!.alarms).toEqual([]);
    const signals = () => cluster.up.flatMap(({ member }) => storeSignals(member));
    const expected = [{ alarm: 'nospace', detail: expect.any(String), shards: ['orders/1'] }];
    expect(signals()).toEqual(expected);
    const named = cluster.up.find(({ member }) => storeSignals(member).length > 0)!;
    cluster.must('Drain', { member: named.name });
    cluster.untilQuiet(() => cluster.replica(named, 1) === undefined);
    expect(signals()).toEqual(expected);
    expect(orders.put({ key }).failure).toBeDefined();
    disarm(orders);
    expect(orders.put({ key }).failure).toBeUndefined();
  });

  it('of full disks is disarmed in all groups by a client that names no keyspace', () => {
    const cluster = new ShardedCluster(3).create(2);
    for (const { machine } of cluster.up) machine.disk.capacityBytes = machine.disk.usedBytes() + 100_000;
    cluster.run(3000);
    for (const { machine } of cluster.up) machine.disk.capacityBytes = Number.POSITIVE_INFINITY;
    cluster.run(2000);
    const at = cluster.leader();
    expect(cluster.client(at).put({ key }).failure?.message).toMatch(/space exceeded/);
    disarm(callsOf(cluster, at));
    expect(cluster.client(at).put({ key }).failure).toBeUndefined();
  });
});

it('The status of a keyspace has the sizes and errors of its shards, also if one is lost', () => {
  const cluster = new ShardedCluster(3, { quotaBytes: 50_000 }).create(2, 1);
  const holder = cluster.up.find((each) => cluster.replica(each, 0) !== undefined)!;
  const at = cluster.outsider(0);
  const orders = cluster.client(at);
  for (const length of [30_000, 60_000]) orders.put({ key: keyIn(1, 2), value: new Uint8Array(length) });
  const full = expect.stringMatching(/^shard 1: .*NOSPACE/);
  expect(orders.status().value).toMatchObject({ errors: [full], dbSizeQuota: 100_000 });
  expect(orders.status().value!.dbSize).toBeGreaterThan(30_000);
  expect(callsOf(cluster, at).status().value).toMatchObject({ errors: [], dbSizeQuota: 50_000 });
  holder.machine.kill();
  expect(orders.status().value!.errors).toEqual(['shard 0: unavailable', full]);
});

describe('a diverged replica', () => {
  function diverged(size: number, role: 'leader' | 'follower', options: Partial<MemberOptions>): [ShardedCluster, TestMember] {
    const cluster = new ShardedCluster(size, options).create(1);
    cluster.fill(5);
    cluster.run(200);
    const wrong = SHARD[role](cluster);
    const { space } = cluster.replica(wrong)!;
    space.put(createPutRequest({ key: bytes('stray') }));
    cluster.client(wrong).put({ key: bytes('a') });
    return [cluster, wrong];
  }

  const hasFirstReplica = (cluster: ShardedCluster, { member: { self } }: TestMember): boolean =>
    cluster.shard().replicas.some(({ member, addedIn }) => member === self.nodeId && addedIn === undefined);

  function expectReplaced(cluster: ShardedCluster, wrong: TestMember): void {
    cluster.untilQuiet(() => !hasFirstReplica(cluster, wrong) && cluster.shard().replicas.length === 3);
    cluster.expectFilled(5);
    for (const each of cluster.up) {
      expect(cluster.client(each).range({ key: bytes('stray') }).value!.count).toBe(0);
      expect(cluster.client(each).put({ key: bytes('a') }).failure).toBeUndefined();
    }
    cluster.expectNoOrphans();
  }

  it.each([
    [3, 'leader'],
    [3, 'follower'],
    [4, 'leader'],
  ] as const)('is replaced after a periodic check (%i members, the %s)', (size, role) => {
    const [cluster, wrong] = diverged(size, role, { corruptionChecks: { interval: 1000 } });
    expectReplaced(cluster, wrong);
  });

  it('is replaced after the check of a compaction', () => {
    const [cluster, wrong] = diverged(3, 'follower', { corruptionChecks: { compactHashInterval: 1000 } });
    cluster.run(3000);
    expect(hasFirstReplica(cluster, wrong)).toBe(true);
    const leader = SHARD.leader(cluster);
    cluster.client(leader).compact({ revision: cluster.replica(leader)!.space.revision });
    expectReplaced(cluster, wrong);
  });

  it('is replaced after the initial check, which does not stop its member', () => {
    const [cluster, wrong] = diverged(3, 'follower', { corruptionChecks: { atStart: true } });
    cluster.run(8000);
    wrong.machine.kill();
    wrong.start();
    expectReplaced(cluster, wrong);
  });
});

it('The corruption checks accuse nobody while replicas move and their keyspace is deleted', () => {
  const cluster = new ShardedCluster(4, { corruptionChecks: { atStart: true, interval: 100 } }).create(4);
  for (const { name: member } of cluster.members) {
    cluster.must('Drain', { member });
    cluster.fill(8);
    cluster.untilQuiet();
    cluster.must('Drain', { member, cancel: true });
  }
  cluster.must('Delete', { name: 'orders' });
  cluster.run(10_000);
  expect(cluster.members.flatMap(({ lines }) => lines.filter(({ message }) => message.includes('differs')))).toEqual([]);
  cluster.expectNoOrphans();
});
