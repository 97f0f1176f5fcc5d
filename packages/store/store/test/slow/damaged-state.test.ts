// Whatever meets damage in the state of a running member reports it; nothing ends the member without a cause and a cure.
import { expect, it } from 'vitest';
import type { MemberOptions } from '../../src/index.js';
import { bytes } from '../support/etcd-calls.js';
import { describeOverKeyspaces } from '../support/over-keyspaces.js';
import { TestCluster, type TestMember } from '../support/test-cluster.js';

const VALUE = 'the value that the disk will change';
const key = bytes('k');
const SECTOR = 512;
const SHORT_LOG = { snapshotCount: 10, catchupEntries: 5 };

describeOverKeyspaces((keyspace) => {
  const { start, callsOf, groupOf } = keyspace;

  function rot(cluster: TestCluster): TestMember {
    const victim = keyspace.leader(cluster);
    callsOf(cluster, victim).put({ key, value: bytes(VALUE) });
    for (let at = 0; at < 30; at++) callsOf(cluster, victim).put({ key: bytes(`other-${at}`) });
    cluster.run(8000);
    victim.changeStored(keyspace.stateOf(victim), VALUE);
    return victim;
  }

  function rottenSingle(options: Partial<MemberOptions> = {}): { cluster: TestCluster; victim: TestMember } {
    const cluster = start(1, options);
    return { cluster, victim: rot(cluster) };
  }

  function ask(cluster: TestCluster, member: TestMember, path: string): unknown {
    const answer = member.get(path);
    cluster.until(() => answer.response !== undefined, `${path} is answered`);
    return JSON.parse(String(answer.response!.body));
  }

  it('A scrub on request names the damage, /health shows it, and a restart rebuilds the state from the log', () => {
    const { cluster, victim } = rottenSingle();
    expect(ask(cluster, victim, '/reknit/scrub')).toEqual({ damaged: [expect.stringContaining('wrong checksum')] });
    expect(ask(cluster, victim, '/health')).toEqual({ health: 'false', reason: 'ALARM CORRUPT' });
    expect(ask(cluster, victim, '/health?exclude=CORRUPT')).toMatchObject({ health: 'true' });
    expect(victim.failures).toEqual([]);
    victim.machine.kill();
    cluster.started();
    expect(callsOf(cluster, victim).range({ key }).value!.kvs[0]!.value).toEqual(bytes(VALUE));
    expect(ask(cluster, victim, '/reknit/scrub')).toEqual({ damaged: [] });
  });

  it.each([
    [{}, [expect.stringContaining('start this member again')]],
    [SHORT_LOG, []],
  ])('A supervised single member ends itself only where a restart mends it (%o)', (options, failures) => {
    const { cluster, victim } = rottenSingle({ ...options, supervised: true });
    expect(callsOf(cluster, victim).range({ key }).failure?.message).toMatch(/damaged/);
    cluster.run(100);
    expect(victim.failures).toEqual(failures);
  });

  it('An entry that needs a damaged record ends the member with cause and cure, and is not flushed', () => {
    const { cluster, victim } = rottenSingle(SHORT_LOG);
    const { space } = groupOf(victim)!;
    const { flushed } = space;
    callsOf(cluster, victim).put({ key, prevKv: true });
    cluster.run(8000);
    expect(victim.failures).toEqual([expect.stringMatching(/the stored state is damaged in \/data.*wrong checksum.*backup/)]);
    expect(space.flushed).toEqual(flushed);
  });

  it('A compaction that meets damage is given up, and the member serves the other keys', () => {
    const { cluster, victim } = rottenSingle(SHORT_LOG);
    // A compaction of a larger share would read only the index.
    callsOf(cluster, victim).compact({ revision: 3 });
    cluster.until(() => victim.member.damage.length > 0, 'it is reported');
    expect(callsOf(cluster, victim).range({ key: bytes('other-1') }).value!.count).toBe(1);
    expect(victim.failures).toEqual([]);
  });

  it('A leader with a damaged state sends no snapshot, and the member that needs one gets it from another', () => {
    const cluster = start(3, SHORT_LOG);
    const behind = keyspace.follower(cluster);
    behind.machine.kill();
    const victim = rot(cluster);
    behind.start();
    cluster.until(() => (groupOf(behind)?.space.revision ?? 0) > 30, 'it has caught up');
    expect(callsOf(cluster, behind).range({ key }).value!.kvs[0]!.value).toEqual(bytes(VALUE));
    // A shard replaces its replica, so the member as a whole is sound.
    expect(victim.member.damage).toHaveLength(keyspace.isShard ? 0 : 1);
    expect(victim.failures).toEqual([]);
  });

  it('A single member that promises a rebuild keeps its whole log until the restart', () => {
    const { cluster, victim } = rottenSingle({ snapshotCount: 50, catchupEntries: 5 });
    expect(callsOf(cluster, victim).range({ key }).failure?.message).toMatch(/damaged/);
    for (let at = 0; at < 40; at++) callsOf(cluster, victim).put({ key: bytes(`later-${at}`) });
    cluster.run(8000);
    victim.machine.kill();
    cluster.started();
    expect(callsOf(cluster, victim).range({ key }).value?.kvs[0]?.value).toEqual(bytes(VALUE));
    cluster.until(() => groupOf(victim)!.log.base.index > 0, 'the log is shortened again');
  });

  /** The log file that holds the value, and where its last written sector ends. */
  function writtenLog({ machine }: TestMember): { path: string; end: number } {
    const files = [...machine.disk.durableFiles()];
    const [path, content] = files.find(([name, file]) => name.endsWith('.log') && Buffer.from(file).includes(VALUE))!;
    return { path, end: (Math.floor(content.findLastIndex((byte) => byte !== 0) / SECTOR) + 1) * SECTOR };
  }

  it('A damaged state is not rebuilt from a log that has lost writes which the state holds', () => {
    const { cluster, victim } = rottenSingle();
    const kept = writtenLog(victim).end;
    callsOf(cluster, victim).put({ key: bytes('acknowledged') });
    cluster.run(8000);
    victim.machine.kill();
    const { path, end } = writtenLog(victim);
    for (let at = kept; at < end; at += SECTOR) victim.machine.disk.eraseSector(path, at);
    victim.start();
    cluster.run(1000);
    expect(victim.failures.join()).toMatch(new RegExp(`keyspace ${keyspace.name} .* the disk lost an acknowledged write`));
  });

  it('A log file that lost only unused room is reported, and can still rebuild the state', () => {
    const { cluster, victim } = rottenSingle();
    victim.machine.kill();
    const { path, end } = writtenLog(victim);
    victim.machine.disk.cut(path, end + 2 * SECTOR);
    cluster.started();
    expect(victim.member.damage).toEqual([expect.stringContaining('was cut short')]);
    cluster.run(8000);
    victim.changeStored(keyspace.stateOf(victim), VALUE);
    victim.machine.kill();
    cluster.started();
    expect(callsOf(cluster, victim).range({ key }).value?.kvs[0]?.value).toEqual(bytes(VALUE));
    expect(victim.member.damage).toEqual([]);
  });

  it('A member whose damaged state was replaced by a snapshot is healthy again', () => {
    const cluster = start(3, SHORT_LOG);
    const victim = rot(cluster);
    callsOf(cluster, victim).range({ key });
    cluster.run(3000);
    // A snapshot of the other keyspace mends nothing.
    victim.member.scrubber.replaced('_system');
    cluster.run(3000);
    expect(ask(cluster, victim, '/health')).toMatchObject({ reason: keyspace.isShard ? '' : 'ALARM CORRUPT' });
    for (const { name } of cluster.members) if (name !== victim.name) cluster.world.cut(victim.name, name);
    cluster.run(20_000);
    for (let at = 0; at < 30; at++) callsOf(cluster, keyspace.leader(cluster)).put({ key: bytes(`later-${at}`) });
    cluster.run(8000);
    cluster.world.heal();
    cluster.until(() => victim.lines.some(({ message }) => message === 'snapshot installed'), 'it has a snapshot');
    cluster.run(1000);
    expect(ask(cluster, victim, '/health')).toMatchObject({ health: 'true' });
  });
});

it.each(['this version', 'version 0.1'])('A changed digit in a genesis.json of %s is refused as damage', (writer) => {
  const cluster = new TestCluster(1).started();
  const victim = cluster.leader();
  const { disk } = victim.machine;
  const path = '/data/genesis.json';
  const text = Buffer.from(disk.tree.file(path).read(0, disk.tree.file(path).size)).toString();
  victim.machine.kill();
  if (writer === 'version 0.1') disk.cut(path, text.trimEnd().length + 1);
  cluster.started();
  victim.machine.kill();
  disk.corrupt(path, text.indexOf(JSON.parse(text).branch), 1);
  victim.start();
  expect(victim.failures.join()).toMatch(/genesis.json is damaged: .*checksum/);
});

it('A damaged leader gives way when both followers wait for its snapshot', () => {
  const patient = { heartbeatInterval: 500, electionTimeout: 30_000 };
  const cluster = new TestCluster(3, { ...SHORT_LOG, ...patient, protocol: 'paxos' }).started();
  const leader = cluster.leader();
  const [behind, uninformed] = cluster.others(leader) as [TestMember, TestMember];
  behind.machine.kill();
  // One follower accepts the writes, and does not learn that they are decided.
  const { last } = leader.group.status;
  const puts = Array.from({ length: 30 }, (_, at) => leader.begin('KV/Put', { key: bytes(`k${at}`), value: bytes(VALUE) }));
  cluster.until(() => uninformed.group.status.last === last + puts.length, 'it has the writes');
  cluster.world.cut(leader.name, uninformed.name, { direction: 'a-to-b' });
  cluster.until(() => puts.every(({ settled }) => settled), 'the writes are decided');
  cluster.until(() => leader.group.log.base.index > uninformed.group.status.commit, 'the log is shortened');
  cluster.run(1000);
  // In a new round, what it has accepted no longer counts as the leader's.
  for (const { machine } of [uninformed, leader]) machine.kill();
  cluster.world.heal();
  leader.start({ heartbeatInterval: 50, electionTimeout: 500 });
  cluster.until(() => leader.member.group('default') !== undefined, 'its state is open');
  leader.changeStored('default', VALUE);
  for (const member of [behind, uninformed]) member.start({ heartbeatInterval: 50, electionTimeout: 3000 });
  const waiting = () => leader.group.status.progress.filter(({ state }) => state === 'snapshot');
  cluster.until(() => waiting().length === 2, 'both wait for a snapshot');
  cluster.until(() => leader.failures.length > 0, 'the leader gives up');
  leader.machine.kill();
  cluster.until(() => behind.group.space.revision > puts.length, 'the others go on with all writes');
});
