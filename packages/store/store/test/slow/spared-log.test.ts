// The log that an absent member lacks is kept beyond the catch-up entries, for as long as it is cheaper than a snapshot.
import { expect, it } from 'vitest';
import { bytes, callsOf } from '../support/etcd-calls.js';
import { describeOverProtocols } from '../support/over-protocols.js';
import { TestCluster } from '../support/test-cluster.js';

const OPTIONS = { snapshotCount: 20, catchupEntries: 5, segmentBytes: 256 * 1024 };
const VALUE = new Uint8Array(10 * 1024);
/** So many values fill a segment. */
const SEGMENT = 25;
const FLUSHED_WITHIN = 8000;

function write(cluster, values, value = VALUE) {
  const calls = callsOf(cluster, cluster.leader());
  for (let at = 0; at < values; at++) calls.put({ key: bytes(`key${at}`), value });
  cluster.run(FLUSHED_WITHIN);
}

function withAbsentMember(stored) {
  const cluster = new TestCluster(3, OPTIONS).started();
  write(cluster, stored);
  const absent = cluster.follower();
  absent.machine.kill();
  return { cluster, absent };
}

/** Returns how many snapshots it took. */
function bringBack(cluster, absent) {
  absent.start();
  cluster.until(() => absent.ready && absent.group.space.revision === cluster.leader().group.space.revision, 'caught up');
  expect(new Set(cluster.members.map((member) => callsOf(cluster, member).hash(0).value.hash)).size).toBe(1);
  return absent.lines.filter(({ message }) => message === 'snapshot installed').length;
}

const heldEntries = (member) => member.group.log.lastIndex - member.group.log.base.index;

describeOverProtocols('a member that misses more than the catch-up entries', () => {
  it('gets them from the log if the state is large, and the log is shortened again', () => {
    const { cluster, absent } = withAbsentMember(10 * SEGMENT);
    write(cluster, 2 * SEGMENT);
    expect(bringBack(cluster, absent)).toBe(0);
    write(cluster, SEGMENT);
    expect(heldEntries(cluster.leader())).toBe(OPTIONS.catchupEntries);
  });

  it('gets them from a leader that was elected in its absence', () => {
    const { cluster, absent } = withAbsentMember(10 * SEGMENT);
    const old = cluster.leader();
    const next = cluster.members.find((each) => each !== old && each !== absent);
    old.group.transfer(next.member.self.nodeId);
    cluster.until(() => cluster.leads(next.name, 'default') && !cluster.leads(old.name, 'default'), 'another leads');
    write(cluster, 2 * SEGMENT);
    expect(bringBack(cluster, absent)).toBe(0);
  });

  it('gets a snapshot if the state is small', () => {
    const { cluster, absent } = withAbsentMember(1);
    write(cluster, 1.6 * SEGMENT);
    expect(bringBack(cluster, absent)).toBe(1);
  });

  it('gets a snapshot if they are small but very many', () => {
    const { cluster, absent } = withAbsentMember(10 * SEGMENT);
    write(cluster, 690, bytes('v'));
    expect(bringBack(cluster, absent)).toBe(1);
  });

  it('gets a snapshot if the disk of the leader has no room for them, and no write is refused', () => {
    const { cluster, absent } = withAbsentMember(10 * SEGMENT);
    const { disk } = cluster.leader().machine;
    disk.capacityBytes = disk.usedBytes() + 2.5 * OPTIONS.segmentBytes;
    for (let round = 0; round < 3; round++) write(cluster, SEGMENT);
    expect(cluster.leader().group.alarms.raised).toEqual([]);
    expect(bringBack(cluster, absent)).toBe(1);
  });

  it('gets a snapshot after a long absence, in which the log does not grow', () => {
    const { cluster, absent } = withAbsentMember(10 * SEGMENT);
    write(cluster, 6 * SEGMENT);
    write(cluster, SEGMENT);
    expect(heldEntries(cluster.leader())).toBe(OPTIONS.catchupEntries);
    expect(bringBack(cluster, absent)).toBe(1);
  });
});
