import { utf8Decode } from '@reknit/base';
import type { SnapshotContent } from '@reknit/etcd-snapshot';
import { expect, test } from 'vitest';
import { forceNewCluster, type RestoredRecord, revisionAfterRestore } from '../../../src/index.js';
import { ORIGIN, restore, snapshotOf } from '../../restore/support.js';
import { AuthClient, clusterWithUsers } from '../../support/auth-calls.js';
import { change } from '../../support/changes.js';
import { ALL, bytes, callsOf, clusterWithClient } from '../../support/etcd-calls.js';
import { describeOverProtocols } from '../../support/over-protocols.js';
import { TestCluster, type TestMember } from '../../support/test-cluster.js';

const LONG_KEY = 'l'.repeat(2000);

function source(): { readonly cluster: TestCluster; readonly snapshot: SnapshotContent } {
  const { cluster, calls: client } = clusterWithClient(1);
  client.grant({ ID: 7n, TTL: 600 });
  for (const key of ['a', 'gone', 'a', LONG_KEY, 'b']) client.put({ key: bytes(key), value: bytes(`of ${key[0]}`) });
  client.remove({ key: bytes('gone') });
  client.compact({ revision: 4 });
  for (const key of ['b', LONG_KEY]) client.put({ key: bytes(key), value: bytes('leased'), lease: 7n });
  return { cluster, snapshot: snapshotOf(cluster, cluster.leader()) };
}

function restored(size: number, content: SnapshotContent, record: (at: number) => RestoredRecord = () => ORIGIN): TestCluster {
  const cluster = new TestCluster(size);
  for (const [at, member] of cluster.members.entries()) restore(cluster, member, content, record(at));
  return cluster;
}

const keysAt = (cluster: TestCluster, member: TestMember) =>
  callsOf(cluster, member).range({ key: ALL, rangeEnd: ALL, serializable: true }).value?.kvs;
const failuresOf = (cluster: TestCluster): string[] => cluster.members.flatMap(({ failures }) => failures);

describeOverProtocols('a restored cluster', () => {
  test('has the keys and leases, and begins above the highest proposed revision with the gap compacted', () => {
    const old = source();
    const cluster = restored(3, old.snapshot, (at) => ({ ...ORIGIN, jumpTo: ORIGIN.jumpTo + (at % 2) })).started();
    for (const member of cluster.members) {
      expect(keysAt(cluster, member)).toEqual(keysAt(old.cluster, old.cluster.leader()));
      expect(member.group.space.statistics().keys).toBe(3);
      expect(member.member.group('_system')!.space.revision).toBeGreaterThan(ORIGIN.jumpTo);
    }
    const client = callsOf(cluster, cluster.follower());
    expect(client.range({ key: bytes('a'), revision: old.snapshot.revision }).failure?.message).toContain('compacted');
    expect(client.revoke(7n).value?.header?.revision).toBe(ORIGIN.jumpTo + 2);
    expect(keysAt(cluster, cluster.follower())?.map(({ key }) => utf8Decode(key))).toEqual(['a']);
  });

  test('gives the data to a member that joins, also after a switch of the protocol', () => {
    const cluster = restored(3, source().snapshot).started();
    for (const name of ['n4', 'n5']) {
      expect(callsOf(cluster, cluster.leader()).memberAdd([`http://${name}:2380`]).failure).toBeUndefined();
      const added = cluster.newcomer(name).start();
      cluster.until(() => added.ready && !added.member.isLearner, 'the new member is ready', 60_000);
      expect(callsOf(cluster, added).put({ key: bytes(name) }).failure).toBeUndefined();
      expect(keysAt(cluster, added)).toEqual(keysAt(cluster, cluster.leader()));
      const protocol = cluster.leader().member.reconfiguration.applied?.protocol === 'zab' ? 'paxos' : 'zab';
      cluster.run(2000);
      expect(change(cluster, cluster.leader(), { kind: 'switch', protocol })).toMatchObject({ protocol });
    }
    expect(failuresOf(cluster)).toEqual([]);
  });

  test('jumps once, whenever the power fails during its first start', () => {
    const { snapshot } = source();
    for (const after of [1, 3, 6, 10, 15, 25, 40, 70, 150, 400]) {
      const cluster = restored(3, snapshot);
      for (const member of cluster.members) member.start();
      cluster.run(after);
      for (const member of cluster.members) member.machine.crash();
      cluster.started();
      expect(callsOf(cluster, cluster.leader()).put({ key: bytes('k') }).value?.header?.revision).toBe(ORIGIN.jumpTo + 1);
      expect(keysAt(cluster, cluster.leader())).toHaveLength(4);
    }
  });
});

test('with its revisions kept, a restored member has the hash of its source', () => {
  const old = source();
  const cluster = restored(1, old.snapshot, () => ({ ...ORIGIN, revisions: 'keep' })).started();
  const [before, after] = [old.cluster, cluster].map((each) => ({ ...callsOf(each, each.leader()).hash(0).value, header: 0 }));
  expect(after).toEqual(before);
  expect(after).toMatchObject({ compactRevision: 4, hashRevision: 9 });
});

test.each([
  ['another file', { ...ORIGIN, sha256: 'bb' }, 'SHA-256 bb'],
  ['another point', { ...ORIGIN, sha256: 'bb', revision: 5 }, 'restored from different points'],
  ['other options', { ...ORIGIN, revisions: 'keep' }, 'keeping its revisions'],
  ['nothing', undefined, 'was not restored'],
] as const)('no cluster forms if one member was restored from %s', (_, record, cause) => {
  const { snapshot } = source();
  const cluster = new TestCluster(3);
  for (const member of cluster.members.slice(1)) restore(cluster, member, snapshot);
  if (record !== undefined) restore(cluster, cluster.members[0]!, snapshot, record);
  for (const member of cluster.members) member.start();
  cluster.run(5000);
  for (const member of cluster.members) {
    expect(member.failures[0]).toContain(cause);
    expect(member.member.directory.genesis).toBeUndefined();
  }
});

test('a restored member does not join the old cluster, which goes on', () => {
  const cluster = new TestCluster(3).started();
  const snapshot = snapshotOf(cluster, cluster.leader());
  const member = cluster.follower();
  member.machine.kill();
  member.wipe();
  restore(cluster, member, snapshot);
  member.start({ initialClusterState: 'existing' });
  cluster.run(5000);
  expect(member.failures[0]).toContain('stop all members, and restore each');
  expect(member.member.started).toBe(false);
  expect(callsOf(cluster, cluster.leader()).put({ key: bytes('k') }).value?.header?.revision).toBe(2);
});

test('a damaged state is not rebuilt from a log that lacks the restored data', () => {
  const cluster = restored(1, source().snapshot).started();
  const member = cluster.leader();
  cluster.run(8000);
  member.machine.kill();
  member.spoilState('default');
  member.start();
  cluster.run(1000);
  expect(member.failures).toEqual([expect.stringContaining('the state of keyspace default in /data cannot be read')]);
});

test('an unsafe recovery works before the restored state was ever flushed', () => {
  const cluster = restored(3, source().snapshot, () => ({ ...ORIGIN, revisions: 'keep' })).started();
  const survivor = cluster.leader();
  callsOf(cluster, survivor).put({ key: bytes('k') });
  const { runtime, options } = survivor.member;
  expect(survivor.group.space.flushed.branch).toBe('restored');
  forceNewCluster(runtime, options);
  for (const member of cluster.members) member.machine.kill();
  cluster.bringUp(survivor);
  expect(keysAt(cluster, survivor)).toHaveLength(4);
});

test('users, roles and their passwords are in force from the start', () => {
  const old = clusterWithUsers();
  const snapshot = snapshotOf(old.cluster, old.cluster.leader(), old.root.metadata);
  const cluster = restored(3, snapshot).started();
  const nobody = new AuthClient(cluster);
  expect(nobody.try('KV/Put', { key: bytes('app/1') })).toBe('user name is empty');
  const root = nobody.logIn('root');
  expect(snapshotOf(cluster, root.member, root.metadata).auth).toEqual(snapshot.auth);
  expect(['app/1', 'read/1'].map((key) => nobody.logIn('alice').try('KV/Put', { key: bytes(key) }))).toEqual([
    'ok',
    'permission denied',
  ]);
});

test('a key whose lease is missing from the snapshot stays, without the lease', () => {
  const cluster = restored(1, { ...source().snapshot, leases: [] }).started();
  expect(keysAt(cluster, cluster.leader())?.map(({ lease }) => lease)).toEqual([0n, 0n, 0n]);
  expect(callsOf(cluster, cluster.leader()).remove({ key: ALL, rangeEnd: ALL }).value?.deleted).toBe(3);
});

test('a later restore begins above what an earlier one can have issued', () => {
  const now = Date.UTC(2027, 0);
  const first = revisionAfterRestore(100, now);
  const afterOneMinute = first + 60 * 500_000;
  for (const inFile of [100, first + 5]) expect(revisionAfterRestore(inFile, now + 60_000)).toBeGreaterThan(afterOneMinute);
  expect(revisionAfterRestore(first, now - 1000)).toBe(first + 1e9);
  expect(revisionAfterRestore(100, 0)).toBe(100 + 1e9);
});
