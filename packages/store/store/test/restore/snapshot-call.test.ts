import { createHash } from 'node:crypto';
import { decodeSnapshotResponse } from '@reknit/etcd-api';
import { expect, test, vi } from 'vitest';
import { clusterWithUsers } from '../support/auth-calls.js';
import { ALL, bytes, callsOf, clusterWithClient } from '../support/etcd-calls.js';
import type { TestCluster } from '../support/test-cluster.js';
import { beginSnapshot, finishSnapshot, snapshotOf } from './support.js';

function filled(size = 1): TestCluster {
  const { cluster, calls: client } = clusterWithClient(size);
  for (let at = 0; at < 30; at++) client.put({ key: bytes(`k${at % 10}`), value: new Uint8Array(10_000).fill(at) });
  return cluster;
}

/** Returns a mock that counts how often a history of the leader is closed. */
function closedHistories(cluster: TestCluster) {
  const { space } = cluster.leader().group;
  const open = space.history.bind(space);
  const closed = vi.fn();
  vi.spyOn(space, 'history').mockImplementation(() => {
    const history = open();
    return { ...history, close: () => closed(history.close()) };
  });
  return closed;
}

test('the stream counts its remaining bytes down, and ends with the hash', () => {
  const cluster = filled();
  const call = beginSnapshot(cluster.leader());
  const { databaseBytes, sha256 } = finishSnapshot(cluster, call);
  const hash = createHash('sha256');
  let remaining = databaseBytes;
  for (const { blob, remainingBytes, version } of call.answers.slice(0, -1).map(decodeSnapshotResponse)) {
    remaining -= blob.length;
    expect([remainingBytes, version]).toEqual([remaining, '3.6.0']);
    hash.update(blob);
  }
  expect([remaining, hash.digest('hex')]).toEqual([0, sha256]);
});

/** A hash that does its work only when `catchUp` is called, as one in another thread would. */
function slowHash(cluster: TestCluster) {
  const real = createHash('sha256');
  const waiting: Uint8Array[] = [];
  const hash = {
    failure: undefined,
    get waitingBytes() {
      return waiting.reduce((sum, chunk) => sum + chunk.length, 0);
    },
    update: (chunk: Uint8Array) => waiting.push(chunk),
    digest: () => real.digest(),
    close: vi.fn(),
    catchUp: () => waiting.splice(0).map((chunk) => real.update(chunk)),
  };
  Object.assign(cluster.leader().member.options, { createSha256: () => hash });
  return hash;
}

test('the stream waits for a hash that is behind', () => {
  const cluster = filled();
  const expected = finishSnapshot(cluster, beginSnapshot(cluster.leader())).sha256;
  const hash = slowHash(cluster);
  const call = beginSnapshot(cluster.leader());
  cluster.run(1000);
  expect([call.ended, hash.waitingBytes > 0]).toEqual([false, true]);
  cluster.until(() => hash.catchUp() && call.ended, 'the snapshot ends');
  expect(finishSnapshot(cluster, call).sha256).toBe(expected);
  expect(hash.close).toHaveBeenCalledOnce();
});

test('a hash that fails ends the call with its cause', () => {
  const cluster = filled();
  const hash = slowHash(cluster);
  const call = beginSnapshot(cluster.leader());
  hash.failure = new Error('out of memory');
  expect(() => finishSnapshot(cluster, call)).toThrow('cannot hash the snapshot (out of memory)');
  expect(hash.close).toHaveBeenCalledOnce();
});

test('a snapshot rests while the member serves other requests, and only then', () => {
  const timeOf = (writing: boolean): number => {
    const cluster = filled();
    const { runtime } = cluster.leader().member;
    const { counts } = cluster.leader().member.group('default').space;
    // Computing takes no virtual time, so each piece of the file is given a cost.
    const now = runtime.clock.now.bind(runtime.clock);
    const call = beginSnapshot(cluster.leader());
    vi.spyOn(runtime.clock, 'now').mockImplementation(() => now() + 2 * call.answers.length);
    if (writing) vi.spyOn(counts, 'puts', 'get').mockImplementation(() => call.answers.length);
    const begun = cluster.world.now;
    finishSnapshot(cluster, call);
    return cluster.world.now - begun;
  };
  // A piece costs 2 ms, so each rest takes 6 ms.
  expect(timeOf(false)).toBeLessThan(6);
  expect(timeOf(true)).toBeGreaterThan(4 * 6);
});

test('a slow reader gets the state of the beginning, in spite of deletion, compaction and defragmentation', () => {
  const cluster = filled();
  const closed = closedHistories(cluster);
  const call = beginSnapshot(cluster.leader());
  call.reads = false;
  cluster.run(100);
  const client = callsOf(cluster, cluster.leader());
  const revision = client.remove({ key: ALL, rangeEnd: ALL }).value!.header!.revision;
  expect(client.compact({ revision, physical: true }).failure).toBeUndefined();
  expect(
    cluster.settle(cluster.leader().call('/etcdserverpb.Maintenance/Defragment', new Uint8Array(0))).failure,
  ).toBeUndefined();
  expect(call.answers).toHaveLength(1);
  call.readAgain();
  const snapshot = finishSnapshot(cluster, call);
  expect(snapshot).toMatchObject({ revision: 31, compactRevision: -1 });
  expect([...snapshot.versions()].map(({ value }) => value[0])).toEqual(Array.from({ length: 30 }, (_, at) => at));
  expect(closed).toHaveBeenCalledOnce();
});

test('the view is released when the client leaves, and when it stalls', () => {
  const cluster = filled();
  const closed = closedHistories(cluster);
  const [leaving, stalling] = [beginSnapshot(cluster.leader()), beginSnapshot(cluster.leader())];
  leaving.reads = false;
  stalling.reads = false;
  cluster.run(100);
  leaving.goAway();
  expect(closed).toHaveBeenCalledTimes(1);
  cluster.run(60_000);
  expect(stalling.failure?.message).toContain('the client read nothing');
  expect(closed).toHaveBeenCalledTimes(2);
});

test('a member without a quorum gives its snapshot', () => {
  const cluster = filled(3);
  const survivor = cluster.leader();
  callsOf(cluster, survivor).range({ key: bytes('k1') });
  for (const member of cluster.members) if (member !== survivor) member.machine.kill();
  expect(snapshotOf(cluster, survivor).revision).toBe(31);
});

test('a damaged record ends the stream without a hash', () => {
  const cluster = filled();
  callsOf(cluster, cluster.leader()).put({ key: bytes('k'), value: bytes('will rot') });
  cluster.run(8000);
  cluster.leader().changeStored('default', 'will rot');
  expect(() => snapshotOf(cluster, cluster.leader())).toThrow(/damaged/);
});

test('only root gets a snapshot while users are on', () => {
  const { cluster, root, alice } = clusterWithUsers();
  expect(() => snapshotOf(cluster, cluster.leader())).toThrow('user name is empty');
  expect(() => snapshotOf(cluster, cluster.leader(), alice.metadata)).toThrow('permission denied');
  expect(snapshotOf(cluster, cluster.leader(), root.metadata).auth.enabled).toBe(true);
});
