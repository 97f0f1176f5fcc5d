// A member whose disk took back what it had acknowledged is found out by its leader, counts no more and ends; its data stay, and a new
// directory takes its place.
import { newestLevel } from '@reknit/base';
import { expect, it } from 'vitest';
import { levelOf } from '../../src/cluster/level.js';
import { change } from '../support/changes.js';
import { bytes, callsOf } from '../support/etcd-calls.js';
import { requestOf } from '../support/messages.js';
import { describeOverProtocols } from '../support/over-protocols.js';
import { TestCluster, type TestMember } from '../support/test-cluster.js';

const SECTOR_BYTES = 512;
const PUT = requestOf('KV/Put', { key: bytes('x'), value: bytes('v') });

/** The end of its log was never written, though the disk had said so; nothing that is left tells of it. */
function loseTail({ machine }: TestMember, sectors: number): void {
  const logs = [...machine.disk.durableFiles()].filter(([path]) => path.endsWith('.log')).sort();
  const [path, content] = logs.findLast(([, file]) => file.subarray(SECTOR_BYTES).some((byte) => byte !== 0))!;
  const end = Math.floor(content.findLastIndex((byte) => byte !== 0) / SECTOR_BYTES);
  for (let sector = end; sector > end - sectors; sector--) machine.disk.eraseSector(path, sector * SECTOR_BYTES);
}

function atNewestLevel(size: number): TestCluster {
  const cluster = new TestCluster(size).started();
  const hasLevel = ({ member }: TestMember): boolean => levelOf(member.reconfiguration.applied) === newestLevel();
  cluster.until(() => cluster.members.every(hasLevel), 'the level');
  return cluster;
}

/** All are up, know positions, and hold the same ten writes. */
function running(): TestCluster {
  const cluster = atNewestLevel(3);
  for (let at = 0; at < 10; at++) callsOf(cluster, cluster.leader()).put({ key: bytes(`k${at}`) });
  cluster.run(300);
  return cluster;
}

it('a member that begins the next configuration has lost nothing, whatever an old leader remembers', () => {
  const cluster = atNewestLevel(5);
  const first = cluster.leader();
  callsOf(cluster, first).put({ key: bytes('x') });
  cluster.run(300);
  const [begins, ...rest] = cluster.others(first) as [TestMember, ...TestMember[]];
  // What only these two hold is cut off when the configuration ends.
  for (const other of rest) cluster.world.cut(first.name, other.name);
  for (let at = 0; at < 50; at++) first.call('/etcdserverpb.KV/Put', PUT);
  cluster.run(20);
  cluster.world.cut(first.name, begins.name);
  first.machine.pause();
  cluster.run(12_000);
  begins.machine.disk.slowFactor = 8000;
  const second = rest.find((member) => cluster.leads(member.name, 'default'))!;
  const request = { id: 'switch', epoch: undefined, change: { kind: 'switch', protocol: 'zab' } } as const;
  second.member.reconfiguration.request(request, 10_000, { done: () => undefined, failed: () => undefined });
  const { status } = begins.group;
  expect(status.handOver.kind).toBe('running');
  cluster.until(() => begins.group.status.handOver.kind === 'ended', 'its configuration has ended');
  cluster.world.heal(first.name, begins.name);
  first.machine.resume();
  cluster.run(3000);
  begins.machine.disk.slowFactor = 1;
  cluster.world.heal();
  cluster.run(5000);
  expect(begins.failures).toEqual([]);
});

describeOverProtocols('a member whose disk lost acknowledged writes', () => {
  it('is found out by its leader, counts no more, and does not start again; one in a new directory takes its place', () => {
    const cluster = running();
    const victim = cluster.follower();
    const { nodeId } = victim.member.self;
    victim.machine.kill();
    loseTail(victim, 12);
    victim.start();
    cluster.until(() => victim.failures.length > 0, 'it is told', 3000);
    expect(victim.failures.join()).toMatch(
      /lost writes that this member had acknowledged \(it acknowledged entry \d+ of keyspace/,
    );
    expect(cluster.leader().signals).toMatchObject([{ alarm: 'lost-write', member: victim.name }]);
    expect(victim.up).toBe(false);
    victim.start();
    expect(victim.up).toBe(false);
    expect(victim.failures.at(-1)).toMatch(/replace this member/);

    const calls = callsOf(cluster, cluster.leader());
    expect(calls.put({ key: bytes('without it') }).failure).toBeUndefined();
    const newcomer = cluster.newcomer('n4');
    const peerUrls = ['http://n4:2380'];
    const id = '00000000000000aa' as typeof nodeId;
    newcomer.start();
    expect(change(cluster, cluster.leader(), { kind: 'replace', member: nodeId, id, peerUrls })).toMatchObject({ version: 2 });
    cluster.until(() => newcomer.ready && !newcomer.member.isLearner, 'the new one votes');
    expect(callsOf(cluster, newcomer).range({ key: bytes('k9') }).value!.count).toBe(1);
    expect(cluster.leader().signals).toEqual([]);
  });

  it('is nobody who was only away, was killed at any moment, or has yet to catch up', () => {
    const cluster = running();
    for (let round = 0; round < 12; round++) {
      const victim = round % 3 === 0 ? cluster.leader() : cluster.follower();
      const calls = callsOf(cluster, cluster.leader());
      for (let at = 0; at < 5; at++) calls.put({ key: bytes(`r${round}-${at}`) });
      if (round % 2 === 0) victim.machine.kill();
      else victim.machine.crash();
      cluster.run(round * 40);
      victim.start();
      cluster.until(() => victim.ready && cluster.members.some(({ name }) => cluster.leads(name, 'default')), 'it is back');
    }
    cluster.run(1000);
    for (const member of cluster.members) {
      expect(member.failures).toEqual([]);
      expect(member.signals).toEqual([]);
    }
  });
});
