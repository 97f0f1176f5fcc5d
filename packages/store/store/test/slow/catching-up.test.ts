// A member that was away for longer than the log reaches back is given the state instead, and then the log again.
import { expect, it } from 'vitest';
import { InstallNotes } from '../../src/storage/install-notes.js';
import { bytes, callsOf } from '../support/etcd-calls.js';
import { describeOverProtocols } from '../support/over-protocols.js';
import { TestCluster, type TestMember } from '../support/test-cluster.js';

const SMALL_LOG = { snapshotCount: 20, catchupEntries: 5 };

const write = (member: TestMember, key: string, size = 100): void =>
  void member.begin('KV/Put', { key: bytes(key), value: new Uint8Array(size).fill(7) });

/** One member is down, and what it misses is gone from the logs of the others. */
function leftBehind(seed: number, keys = 100, size = 100): { cluster: TestCluster; laggard: TestMember } {
  const cluster = new TestCluster(3, SMALL_LOG, { seed }).started();
  const laggard = cluster.follower();
  const calls = callsOf(cluster, cluster.leader());
  for (let at = 0; at < 10; at++) calls.put({ key: bytes(`before${at}`) });
  cluster.run(6000);
  laggard.machine.kill();
  for (let at = 0; at < keys; at++) {
    write(cluster.leader(), `key${at}`, size);
    cluster.run(1);
  }
  cluster.run(6000);
  cluster.until(() => cluster.leader().group.log.base.index > 20, 'the log is shortened');
  return { cluster, laggard };
}

const caughtUp = (cluster: TestCluster): boolean => {
  const applied = cluster.members.map(({ up, member }) => (up ? member.group('default')?.space.applied.index : undefined));
  return applied[0] !== undefined && new Set(applied).size === 1;
};

const sameHash = (cluster: TestCluster): boolean =>
  new Set(cluster.members.map((member) => callsOf(cluster, member).hash(0).value!.hash)).size === 1;

/** To one that has not met the laggard, and so does not know what it lacks. */
function handOver(cluster: TestCluster, laggard: TestMember): { leader: TestMember; other: TestMember } {
  const other = cluster.leader();
  const leader = cluster.members.find((each) => each !== other && each !== laggard)!;
  const group = other.group;
  group.handOver(new Set(group.status.progress.map(({ id }) => id)));
  cluster.until(() => cluster.leads(leader.name, 'default') && !cluster.leads(other.name, 'default'), 'another leads');
  return { leader, other };
}

const installed = ({ lines }: TestMember): number => lines.filter(({ message }) => message === 'snapshot installed').length;

describeOverProtocols('a member that was left behind', () => {
  it('catches up by a snapshot, and is a full member again', () => {
    const { cluster, laggard } = leftBehind(1);
    laggard.start();
    cluster.until(() => laggard.ready && caughtUp(cluster), 'caught up');
    expect(installed(laggard)).toBe(1);
    const old = cluster.leader();
    old.machine.kill();
    cluster.until(() => cluster.members.some((each) => each !== old && cluster.leads(each.name, 'default')), 'another leads');
    expect(callsOf(cluster, laggard).put({ key: bytes('after') }).failure).toBeUndefined();
    expect(callsOf(cluster, laggard).range({ key: bytes('key99') }).value!.count).toBe(1);
  });

  it('has told its replica of the snapshot by the time that its log begins there', () => {
    const { cluster, laggard } = leftBehind(1);
    laggard.machine.disk.slowFactor = 50;
    laggard.start();
    cluster.until(() => (laggard.member.group('default')?.log.base.index ?? 0) > 20, 'its log begins at the snapshot');
    expect(laggard.group.status.commit).toBeGreaterThanOrEqual(laggard.group.log.base.index);
    cluster.until(() => laggard.ready && caughtUp(cluster), 'caught up');
    expect(laggard.failures).toEqual([]);
  });

  it('may crash or be killed at any moment of it', () => {
    for (let at = 0; at < 24; at++) {
      const { cluster, laggard } = leftBehind(at, 60);
      // So that the log's own writes are still under way when the state has jumped.
      laggard.machine.disk.slowFactor = at % 3 === 0 ? 100 : 1;
      laggard.start();
      cluster.until(() => laggard.lines.some(({ message }) => message === 'fetching a snapshot'), 'fetching');
      cluster.run(at * 0.6);
      if (at % 2 === 0) laggard.machine.crash();
      else laggard.machine.kill();
      laggard.start();
      write(cluster.leader(), 'later');
      cluster.until(() => laggard.ready && caughtUp(cluster), `caught up after a crash ${at * 0.6} ms into it`);
      expect(laggard.failures).toEqual([]);
      expect(sameHash(cluster)).toBe(true);
      laggard.machine.crash();
      laggard.start();
      cluster.until(() => laggard.ready && caughtUp(cluster), 'and again');
      expect(laggard.failures).toEqual([]);
    }
  });

  it('may crash again before its log durably begins at the snapshot, though it holds what follows', () => {
    const { cluster, laggard } = leftBehind(1);
    const { leader, other } = handOver(cluster, laggard);
    cluster.run(8000);
    // Undecided without the laggard, and so the first that it is sent: Multi-Paxos accepts what lies beyond a gap.
    other.machine.pause();
    for (let at = 0; at < 5; at++) write(leader, `more${at}`);
    laggard.start();
    cluster.until(() => laggard.lines.some(({ message }) => message === 'fetching a snapshot'), 'fetching');
    cluster.run(1);
    laggard.machine.disk.slowFactor = 130_000;
    cluster.until(() => installed(laggard) === 1, 'installed');
    laggard.machine.crash();
    other.machine.resume();
    laggard.start();
    // Long enough to flush the state, and not for one write of the log.
    cluster.run(9000);
    laggard.machine.crash();
    laggard.machine.disk.mend();
    laggard.start();
    cluster.until(() => laggard.ready && caughtUp(cluster), 'caught up');
    expect(laggard.failures).toEqual([]);
    const { space } = laggard.group;
    cluster.until(() => space.flushed.index === space.applied.index, 'its state is flushed again');
  });

  it('catches up while others write so fast that the log would move past every snapshot', () => {
    const { cluster, laggard } = leftBehind(3, 1000, 20_000);
    cluster.world.networkFaults({ bytesPerMs: 2500 });
    const leader = cluster.leader();
    const applied = (): number => laggard.member.group('default')?.space.applied.index ?? 0;
    laggard.start();
    const end = cluster.world.now + 60_000;
    do {
      for (let at = 0; at < 3; at++) write(leader, `key${at}`, 10);
      cluster.run(10);
    } while (leader.group.status.commit - applied() > 20 && cluster.world.now < end);
    expect(cluster.world.now).toBeLessThan(end);
    expect(installed(laggard)).toBe(1);
  });

  it('does not keep the log of the others for ever', () => {
    const { cluster, laggard } = leftBehind(4);
    laggard.start();
    cluster.until(() => laggard.ready && caughtUp(cluster), 'caught up');
    const group = cluster.leader().group;
    const base = group.log.base.index;
    for (let at = 0; at < 4000; at++) {
      if (at % 40 === 0) for (let more = 0; more < 2; more++) write(cluster.leader(), `key${more}`);
      cluster.run(10);
    }
    expect(group.log.base.index).toBeGreaterThan(base);
  });
});

it('A member may crash when its log is two snapshots behind its state, and has just come to stand at the first', () => {
  const { cluster, laggard } = leftBehind(5);
  laggard.start();
  cluster.until(() => laggard.lines.some(({ message }) => message === 'fetching a snapshot'), 'fetching');
  // Each write takes twenty seconds: longer than the others keep their log for it.
  laggard.machine.disk.slowFactor = 130_000;
  cluster.until(() => installed(laggard) === 1, 'the first');
  cluster.run(10_100);
  const { syncs } = laggard.member.wal.statistics();
  // One at a time: more messages than may be unanswered.
  for (let at = 0; at < 100; at++) {
    write(cluster.leader(), `key${at}`);
    cluster.run(1);
  }
  cluster.until(() => installed(laggard) === 2, 'the second');
  expect(laggard.member.wal.statistics().syncs).toBe(syncs);
  cluster.until(() => laggard.member.wal.statistics().syncs > syncs, 'the log stands at the first', 300_000);
  laggard.machine.crash();
  laggard.machine.disk.mend();
  laggard.start();
  cluster.until(() => laggard.ready && caughtUp(cluster), 'caught up');
  expect(laggard.failures).toEqual([]);
});

it('The note of an install that a crash has left goes once the log durably stands there: it would excuse a write that is lost later', () => {
  const cluster = new TestCluster(1).started();
  const only = cluster.leader();
  write(only, 'key');
  const { space } = only.group;
  cluster.until(() => space.flushed.index > 0 && space.flushed.index === space.applied.index, 'flushed');
  const { flushed } = space;
  const notes = (): InstallNotes => new InstallNotes(only.member.runtime, only.member.directory.path, 'default');
  notes().begin(flushed, flushed);
  cluster.bounce(only);
  cluster.run(100);
  expect(notes().has(flushed)).toBe(false);
});

it('large entries leave the log by whole segments, so that the newest stay for a follower that is a little behind', () => {
  const segmentBytes = 1024 * 1024;
  const cluster = new TestCluster(3, { segmentBytes }).started();
  const { log } = cluster.leader().group;
  const valueBytes = segmentBytes / 16;
  for (let at = 0; at < 200; at++) {
    write(cluster.leader(), `key${at}`, valueBytes);
    cluster.run(500);
    if (at > 100) expect((log.lastIndex - log.base.index) * valueBytes).toBeGreaterThan(2.5 * segmentBytes);
  }
  cluster.run(8000);
  expect((log.lastIndex - log.base.index) * valueBytes).toBeLessThan(4 * segmentBytes);
  expect(cluster.leader().member.group('_system')!.log.base.index).toBeGreaterThan(0);
});
