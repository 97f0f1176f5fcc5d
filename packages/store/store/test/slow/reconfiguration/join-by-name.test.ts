import { expect, it } from 'vitest';
import { ShardedCluster } from '../../shards/sharded-cluster.js';
import type { TestMember } from '../../support/test-cluster.js';

const JOIN = { initialClusterState: 'existing', joinsByName: true } as const;

const membersOf = ({ up }: ShardedCluster): readonly string[] =>
  up[0]!.member.reconfiguration.applied!.members.map(({ name, role }) => `${name} ${role}`).sort();
const voters = (count: number): readonly string[] => Array.from({ length: count }, (_, at) => `n${at + 1} voter`);

function loseDisk(member: TestMember): TestMember {
  member.machine.kill();
  member.wipe();
  return member;
}

function failureOf(cluster: ShardedCluster, member: TestMember): string {
  cluster.until(() => member.failures.length > 0, `${member.name} fails`, 90_000);
  return member.failures.splice(0).join();
}

it('every member in turn loses its disk, one of them twice, and gets its vote and its shards back', () => {
  const cluster = new ShardedCluster(3, { rebuildReplicasAfter: 300_000 }).create(2);
  cluster.fill(10);
  for (const name of ['n1', 'n2', 'n3', 'n3']) {
    const member = loseDisk(cluster.named(name)).start(JOIN);
    cluster.untilQuiet(() => member.ready && [...member.member.replicas].length === 2);
    expect(membersOf(cluster)).toEqual(voters(3));
  }
  cluster.expectFilled(10);
  cluster.expectNoOrphans();
});

it('two members join at once, and keep their ids when they restart', () => {
  const cluster = new ShardedCluster(3);
  const added = ['n4', 'n5'].map((name) => cluster.newcomer(name, JOIN).start());
  cluster.untilQuiet(() => added.every(({ ready }) => ready));
  const { id } = added[0]!.member.self;
  cluster.bounce(added[0]!);
  expect([added[0]!.member.self.id, membersOf(cluster)]).toEqual([id, voters(5)]);
});

it('a directory that was refused as a founder can join', () => {
  const cluster = new ShardedCluster(3);
  const member = loseDisk(cluster.named('n3')).start();
  expect(failureOf(cluster, member)).toContain('--join');
  member.restart(JOIN);
  cluster.until(() => member.ready, 'it has joined');
});

it.each([10, 30, 100, 300, 600, 900])('a join continues after the member is killed at %i ms, with or without its disk', (ms) => {
  const cluster = new ShardedCluster(3);
  const member = cluster.named('n3');
  for (const losesDiskAgain of [false, true]) {
    loseDisk(member).start(JOIN);
    cluster.run(ms);
    if (losesDiskAgain) loseDisk(member).start();
    else member.restart();
    cluster.untilQuiet(() => member.ready);
    expect(membersOf(cluster)).toEqual(voters(3));
  }
});

it.each([
  ['n3', 'n4', 'member n3 is running at http://n3:2380'],
  ['n4', 'n3', 'http://n3:2380 is the address of member n3'],
])('a member named %s on the host %s displaces nobody', (name, host, why) => {
  const cluster = new ShardedCluster(3);
  const initialCluster = [
    { name: 'n1', peerUrls: ['http://n1:2380'] },
    { name, peerUrls: [`http://${host}:2380`] },
  ];
  expect(failureOf(cluster, cluster.newcomer('n4', { ...JOIN, name, initialCluster }).start())).toContain(why);
  expect(membersOf(cluster)).toEqual(voters(3));
});

it('a member that holds the only replica of a shard is not replaced, and can return', () => {
  const cluster = new ShardedCluster(3).create(1, 1);
  cluster.fill(3);
  const holder = cluster.holders()[0]!;
  holder.restart({ ...JOIN, dataDirectory: '/unmounted' });
  expect(failureOf(cluster, holder)).toMatch(/within 60 s .*shard orders\/0 has no majority/);
  holder.restart({ dataDirectory: '/data' });
  cluster.untilQuiet(() => holder.ready);
  cluster.expectFilled(3);
});
