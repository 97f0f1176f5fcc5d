// Volumes are restored from snapshots of different ages. No member may take a step that cannot be undone on the word of one peer.
import { newestLevel } from '@reknit/base';
import { expect, it } from 'vitest';
import { levelOf } from '../../../src/cluster/level.js';
import { forceUnlessMajorityAnswers } from '../../../src/index.js';
import { bytes, callsOf } from '../../support/etcd-calls.js';
import { describeOverProtocols } from '../../support/over-protocols.js';
import { TestCluster, type TestMember } from '../../support/test-cluster.js';

const HEALS = { selfHeals: true, initialClusterState: 'new' } as const;

const hasFile = ({ machine }: TestMember, name: string): boolean =>
  [...machine.disk.tree.files('entries').keys()].some((path) => path.endsWith(`/${name}`));
const vitalsOf = (member: TestMember) => JSON.parse(String(member.get('/reknit/vitals').response!.body));
const logged = ({ lines }: TestMember, text: string): boolean =>
  lines.some(({ message, fields }) => `${message} ${JSON.stringify(fields)}`.includes(text));

function atNewestLevel(): [TestCluster, TestMember, TestMember, TestMember] {
  const cluster = new TestCluster(3, HEALS).started();
  cluster.until(
    () => cluster.members.every(({ member }) => levelOf(member.directory.configuration) === newestLevel()),
    'the level',
  );
  cluster.run(500);
  return [cluster, ...(cluster.members as [TestMember, TestMember, TestMember])];
}

/** The later writes make every member record that the first is decided. */
function write(cluster: TestCluster, member: TestMember, key: string): void {
  for (const each of [key, 'later', 'last']) {
    cluster.until(() => member.ready && member.group.hasLeader, 'a leader');
    expect(callsOf(cluster, member).put({ key: bytes(each) }).failure).toBeUndefined();
  }
  cluster.run(300);
}

const has = (cluster: TestCluster, member: TestMember, key: string): boolean =>
  callsOf(cluster, member).range({ key: bytes(key) }).value?.count === 1;

function replace(cluster: TestCluster, member: TestMember): void {
  member.machine.kill();
  member.wipe();
  cluster.bringUp(member);
  cluster.run(500);
}

function untilWhole(cluster: TestCluster): void {
  const isWhole = (each: TestMember): boolean => each.up && each.ready && each.member.voters.voting.length === 3;
  cluster.until(() => cluster.members.every(isWhole), 'all members vote', 60_000);
}

/** The first two serve from their older snapshots. Only the third, which is down, knows what `change` has done. */
function forkedBy(change: (cluster: TestCluster) => void): [TestCluster, TestMember, TestMember, TestMember] {
  const [cluster, first, second, late] = atNewestLevel();
  const restores = [first.takeSnapshot(), second.takeSnapshot()];
  change(cluster);
  late.machine.kill();
  for (const restore of restores) restore();
  for (const member of [first, second]) member.start();
  write(cluster, first, 'after');
  return [cluster, first, second, late];
}

describeOverProtocols('a late member with another history', () => {
  it.each([
    ['one of the majority', [0]],
    ['one of the majority and itself', [0, 2]],
    ['the whole majority', [0, 1]],
    ['all members', [0, 1, 2]],
  ])('that has seen %s replaced ends no service, and rejoins with its data kept', (_, replaced) => {
    const [cluster, first, second, late] = forkedBy((all) => {
      for (const at of replaced) replace(all, all.members[at]!);
    });
    const before = [first.member, second.member];
    late.start();
    cluster.until(() => hasFile(late, 'forked.json'), 'it finds the fork', 60_000);
    untilWhole(cluster);
    expect(before.map(({ closed }) => closed)).toEqual([false, false]);
    expect(vitalsOf(late).keptForks).toHaveLength(1);
    expect(has(cluster, late, 'after')).toBe(true);
  });

  it('finds the fork without --self-heal too, although no link comes up', () => {
    const [cluster, , , late] = forkedBy((all) => {
      for (const member of all.members) replace(all, member);
    });
    late.start({ selfHeals: false });
    cluster.until(() => late.failures.join().includes('parts from that of the majority in keyspace _system'), 'it fails');
    expect(hasFile(late, 'forked.json')).toBe(true);
  });

  it('does not end a member that has lost its majority for a while', () => {
    const [cluster, first, second, late] = forkedBy((all) => replace(all, all.members[0]!));
    second.machine.kill();
    late.start();
    cluster.until(() => logged(first, '"reason":"removed"'), 'it is told');
    cluster.run(30_000);
    expect(hasFile(first, 'removed.json')).toBe(false);
    second.start();
    cluster.until(() => hasFile(late, 'forked.json'), 'it finds the fork');
    untilWhole(cluster);
    expect(has(cluster, late, 'after')).toBe(true);
  });

  it('is linked, but counts as no voter', () => {
    const [cluster, first, , late] = forkedBy((all) => write(all, all.members[0]!, 'forgotten'));
    late.start();
    cluster.until(() => late.up && late.member.forks.isLeaving, 'it is outvoted');
    expect(first.member.reaches(late.member.self.nodeId)).toBe(true);
    expect(vitalsOf(first).voters).toEqual({ all: 3, reached: 2 });
    expect(vitalsOf(late)).toMatchObject({ voters: { all: 3, reached: 2 }, forked: { votes: false } });
  });

  it('stops the majority if it is on a recovered branch, until a person deletes their notes', () => {
    const [cluster, first, second, late] = forkedBy((all) => {
      const survivor = all.members[2]!;
      for (const other of all.others(survivor)) other.machine.kill();
      all.until(() => !survivor.member.group('_system')!.hasLeader, 'it has no leader');
      forceUnlessMajorityAnswers(survivor.member);
      all.until(() => survivor.ready && survivor.member.cluster.members.length === 1, 'it goes on alone', 60_000);
    });
    late.start();
    cluster.until(() => !first.up && !second.up, 'they stop');
    late.machine.kill();
    for (const member of [first, second]) {
      expect(member.failures.at(-1)).toMatch(/by an unsafe recovery.*delete \/data\/abandoned\.json/);
      expect(member.restart().up).toBe(false);
      member.machine.kill();
      member.machine.boot({ log: { log: () => undefined }, onFatal: () => undefined }).disk.remove('/data/abandoned.json');
      member.restart();
    }
    cluster.until(() => first.ready, 'they serve again');
    expect(has(cluster, first, 'after')).toBe(true);
  });
});

describeOverProtocols('if two disks of three go back under a running leader', () => {
  function quarantineBoth(): [TestCluster, TestMember, readonly TestMember[]] {
    const [cluster] = atNewestLevel();
    const leader = cluster.leader();
    const others = cluster.others(leader);
    const restores = others.map((member) => member.takeSnapshot());
    write(cluster, leader, 'newest');
    for (const restore of restores) restore();
    cluster.world.cut(others[0]!.name, others[1]!.name);
    for (const member of others) member.start();
    cluster.until(() => others.every((member) => hasFile(member, 'quarantined.json')), 'both are quarantined');
    return [cluster, leader, others];
  }

  it('one of them returns, the other is replaced, and no write is lost', () => {
    const [cluster, , others] = quarantineBoth();
    cluster.world.heal();
    untilWhole(cluster);
    expect(others.map((member) => logged(member, 'but returns'))).toEqual([true, false]);
    expect(vitalsOf(others[1]!).keptForks).toHaveLength(1);
    for (const member of cluster.members) expect(has(cluster, member, 'newest')).toBe(true);
  });

  it('none returns while a member does not answer, or has lost its disk', () => {
    const [cluster, , [first, second]] = quarantineBoth() as [TestCluster, TestMember, [TestMember, TestMember]];
    cluster.run(20_000);
    second.machine.kill();
    second.wipe();
    second.start();
    cluster.world.heal();
    cluster.run(20_000);
    expect(hasFile(first, 'quarantined.json')).toBe(true);
    expect(first.waitsFor).toContain('no majority answers');
  });
});
