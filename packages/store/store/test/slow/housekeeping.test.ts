// The quota, defragmentation, automatic compaction and the small maintenance calls, on whole members.
import {
  AlarmAction,
  AlarmType,
  DowngradeAction,
  decodeDowngradeResponse,
  decodeHashResponse,
  encodeDowngradeRequest,
} from '@reknit/etcd-api';
import { Status } from '@reknit/grpc';
import { describe, expect, it } from 'vitest';
import { bytes, callsOf, clusterWithClient, type EtcdCalls } from '../support/etcd-calls.js';
import { requestOf } from '../support/messages.js';
import { describeOverProtocols } from '../support/over-protocols.js';
import { type Answer, TestCluster, type TestMember } from '../support/test-cluster.js';

const NO_SPACE = { code: Status.resourceExhausted, message: 'etcdserver: mvcc: database space exceeded' };
const NOTHING = new Uint8Array(0);
const VALUE_BYTES = 10_000;
const PUT = requestOf('KV/Put', { key: bytes('k'), value: new Uint8Array(VALUE_BYTES) });

const defragment = (member: TestMember): Answer => member.call('/etcdserverpb.Maintenance/Defragment', NOTHING);
const compactionsOf = ({ members }: TestCluster): number[] =>
  members.filter(({ up }) => up).map(({ member }) => member.group('default')!.space.compactRevision);

/** Returns the last revision. */
function putMany(calls: EtcdCalls, count: number): number {
  for (let at = 1; at < count; at++) calls.put({ key: bytes(`key ${at}`), value: bytes('v') });
  return calls.put({ key: bytes('last') }).value!.header!.revision;
}

/** Eight writers, spread over the members, put until each is refused. Returns the accepted bytes. */
function fillUp(cluster: TestCluster): number {
  const write = (writer: number): Answer => cluster.members[writer % cluster.members.length]!.call('/etcdserverpb.KV/Put', PUT);
  const answers = Array.from({ length: 8 }, (_, writer) => write(writer));
  let accepted = 0;
  cluster.until(() => {
    for (const [writer, { response }] of answers.entries()) {
      if (response === undefined) continue;
      accepted += VALUE_BYTES;
      answers[writer] = write(writer);
    }
    return accepted > 4_000_000 || answers.every(({ settled }) => settled);
  }, 'all writers are refused');
  for (const { failure } of answers) expect(failure).toEqual(NO_SPACE);
  return accepted;
}

describeOverProtocols('the quota', () => {
  it('holds under eight writers, and writes go on after compact, defragment and disarm', () => {
    const quotaBytes = 1_000_000;
    const cluster = new TestCluster(3, { quotaBytes }).started();
    const calls = callsOf(cluster, cluster.follower());
    const accepted = fillUp(cluster);
    expect(accepted).toBeLessThan(quotaBytes);
    expect(accepted).toBeGreaterThan(0.9 * quotaBytes);
    expect(calls.status().value!.dbSizeInUse).toBeGreaterThan(accepted);
    const alarm = { memberID: cluster.leader().member.self.id, alarm: AlarmType.NOSPACE };
    const disarm = (): unknown => calls.alarm({ action: AlarmAction.DEACTIVATE, ...alarm }).value!.alarms;

    expect(disarm()).toEqual([alarm]);
    cluster.run(3000);
    expect(calls.alarm({}).value!.alarms).toEqual([]);
    expect(fillUp(cluster)).toBeLessThan(quotaBytes - accepted);

    expect(calls.compact({ revision: calls.status().value!.header!.revision }).failure).toBeUndefined();
    for (const member of cluster.members) {
      expect(cluster.settle(defragment(member)).failure).toBeUndefined();
      expect(callsOf(cluster, member).status().value!.dbSize).toBeLessThan(2 * VALUE_BYTES);
    }
    expect(disarm()).toEqual([alarm]);
    expect(fillUp(cluster)).toBeGreaterThan(0.9 * quotaBytes);
  });

  it('keeps its alarm under supervision while it is used up, and ends it after a compaction', () => {
    const cluster = new TestCluster(3, { quotaBytes: 1_000_000, supervised: true }).started();
    const calls = callsOf(cluster, cluster.follower());
    fillUp(cluster);
    cluster.run(25_000);
    expect(calls.alarm({}).value!.alarms).toHaveLength(1);
    expect(calls.compact({ revision: calls.status().value!.header!.revision }).failure).toBeUndefined();
    cluster.run(25_000);
    expect(calls.alarm({}).value!.alarms).toEqual([]);
  });
});

describe('Defragment', () => {
  it('survives a crash at any moment, while clients are served', () => {
    const cluster = new TestCluster(1).started();
    const [member] = cluster.members as [TestMember];
    const calls = callsOf(cluster, member);
    calls.compact({ revision: putMany(calls, 600), physical: true });
    let interrupted = 0;
    for (let answer: Answer | undefined; answer?.response === undefined; interrupted++) {
      answer = defragment(member);
      expect(calls.put({ key: bytes('last'), value: bytes(`${interrupted}`) }).failure).toBeUndefined();
      cluster.run(interrupted);
      const before = calls.hash(0).value!.hash;
      member.machine.kill();
      cluster.started();
      expect(calls.hash(0).value!.hash).toBe(before);
      expect(answer.failure).toBeUndefined();
    }
    expect(interrupted).toBeGreaterThan(2);
    expect(member.failures).toEqual([]);
  });

  it('runs by itself after a compaction has freed most of a large file', () => {
    const { cluster, calls } = clusterWithClient(1);
    const value = new Uint8Array(100_000);
    for (let at = 0; at < 360; at++) calls.put({ key: bytes('k'), value });
    cluster.run(8000);
    calls.compact({ revision: calls.status().value!.header!.revision, physical: true });
    expect(calls.status().value!.dbSize).toBeGreaterThan(36_000_000);
    cluster.run(21_000);
    expect(calls.status().value!.dbSize).toBeLessThan(110_000);
    expect(calls.range({ key: bytes('k') }).value!.kvs[0]!.value.length).toBe(value.length);
  }, 60_000);

  it('is refused when the disk has no room for the copy', () => {
    const cluster = new TestCluster(1).started();
    const member = cluster.leader();
    const calls = callsOf(cluster, member);
    for (let at = 0; at < 50; at++) cluster.settle(calls.raw('KV/Put', PUT));
    cluster.run(8000);
    const { disk } = member.machine;
    disk.capacityBytes = disk.usedBytes() + 400_000;
    const message = expect.stringMatching(/needs \d+ bytes for a copy/);
    expect(cluster.settle(defragment(member)).failure).toEqual({ code: Status.resourceExhausted, message });
    disk.capacityBytes += 400_000;
    const answers = [defragment(member), defragment(member)];
    for (const answer of answers) expect(cluster.settle(answer).failure).toBeUndefined();
    // The space of the last old file may come back a little later.
    disk.capacityBytes -= 400_000;
    const waiting = defragment(member);
    cluster.run(2000);
    expect([waiting.response, waiting.failure]).toEqual([undefined, undefined]);
    disk.capacityBytes += 400_000;
    expect(cluster.settle(waiting).failure).toBeUndefined();
  });

  it.each([false, true])('makes health checks fail only with the gate (%s)', (notServingWhileDefragmenting) => {
    const cluster = new TestCluster(1, { notServingWhileDefragmenting }).started();
    const member = cluster.leader();
    const serves = (): boolean => member.call('/grpc.health.v1.Health/Check', NOTHING).response![1] === 1;
    // The first call for root waits for a read barrier, so only the second one begins at once.
    cluster.settle(defragment(member));
    const answer = defragment(member);
    expect(serves()).toBe(!notServingWhileDefragmenting);
    cluster.settle(answer);
    expect(serves()).toBe(true);
  });
});

describe('automatic compaction', () => {
  it('keeps the history of the retention time, also across a change of the leader', () => {
    const cluster = new TestCluster(3, { autoCompaction: { mode: 'periodic', retention: 10_000 } }).started();
    const calls = callsOf(cluster, cluster.follower());
    const old = putMany(calls, 5);
    cluster.run(9000);
    const recent = putMany(calls, 5);
    cluster.leader().machine.kill();
    for (const revision of compactionsOf(cluster)) expect(revision).toBeLessThan(old);
    cluster.until(() => compactionsOf(cluster).every((revision) => revision === old), 'the old history is compacted', 13_000);
    cluster.until(() => compactionsOf(cluster).every((revision) => revision === recent), 'the rest is compacted', 13_000);
  });

  it('keeps a number of revisions, every five minutes', () => {
    const cluster = new TestCluster(1, { autoCompaction: { mode: 'revision', revisions: 3 } }).started();
    const revision = putMany(callsOf(cluster, cluster.leader()), 10);
    cluster.run(290_000);
    expect(compactionsOf(cluster)).toEqual([-1]);
    cluster.run(11_000);
    expect(compactionsOf(cluster)).toEqual([revision - 3]);
  });
});

it('Status, Hash and Downgrade answer truthfully', () => {
  const { cluster, calls } = clusterWithClient(1);
  const hash = (): number => decodeHashResponse(cluster.settle(calls.raw('Maintenance/Hash', NOTHING)).response!).hash;
  const [hashBefore, before] = [hash(), calls.status().value!];
  cluster.settle(calls.raw('KV/Put', PUT));
  expect(hash()).not.toBe(hashBefore);
  expect(calls.status().value!.dbSize).toBeGreaterThan(before.dbSize + VALUE_BYTES);
  expect(before.dbSizeQuota).toBeGreaterThan(0);

  const downgrade = (action: DowngradeAction, version: string): Answer =>
    calls.raw('Maintenance/Downgrade', encodeDowngradeRequest({ action, version }));
  for (const action of [DowngradeAction.VALIDATE, DowngradeAction.ENABLE]) {
    const code = Status.invalidArgument;
    expect(downgrade(action, '3.5').failure).toEqual({ code, message: 'etcdserver: invalid downgrade target version' });
    expect(downgrade(action, 'x').failure).toEqual({ code, message: 'etcdserver: wrong downgrade target version format' });
  }
  expect(decodeDowngradeResponse(downgrade(DowngradeAction.CANCEL, '').response!).version).toBe('3.7');
});
