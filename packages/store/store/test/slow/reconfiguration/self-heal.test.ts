import { utf8Encode } from '@reknit/base';
import { expect, it } from 'vitest';
import { nextStep } from '../../../src/cluster/self-heal/decide.js';
import { forceUnlessMajorityAnswers } from '../../../src/index.js';
import { ShardedCluster } from '../../shards/sharded-cluster.js';
import { TestCluster, type TestMember } from '../../support/test-cluster.js';

const HEALS = { selfHeals: true, initialClusterState: 'new' } as const;
const listOf = (...names: string[]) => names.map((name) => ({ name, peerUrls: [`http://${name}:2380`] }));
const idsOf = ({ member }: TestMember): string => member.cluster.members.map(({ nodeId }) => nodeId).join();
const asideOf = ({ machine }: TestMember): readonly string[] =>
  [...machine.disk.tree.files('entries').keys()].filter((path) => /set-aside-\w+\/genesis\.json$/.test(path));

function damage(member: TestMember, file = 'configuration.json'): TestMember {
  member.machine.kill();
  member.machine.disk.corrupt(`/data/${file}`, 20, 1);
  return member.start();
}

function emptied(member: TestMember): TestMember {
  member.machine.kill();
  member.wipe();
  return member;
}

const untilWaiting = (cluster: TestCluster, member: TestMember, why: string): void =>
  cluster.until(() => member.waitsFor.includes(why), `${member.name} waits with "${why}"`);

function change(cluster: TestCluster, wanted: object): string | undefined {
  const request = utf8Encode(JSON.stringify({ change: wanted }));
  return cluster.settle(cluster.members[0]!.call('/reknit.v1.Configuration/Change', request)).failure?.message;
}

it('the emptied founder of a grown cluster founds no other, whether it lists only itself or cannot reach the rest', () => {
  const cluster = new TestCluster(1, HEALS).started();
  const first = cluster.members[0]!;
  const { branch } = first.member.directory.genesis!;
  for (const name of ['n2', 'n3']) {
    change(cluster, { kind: 'add', peerUrls: [`http://${name}:2380`] });
    cluster.bringUp(cluster.newcomer(name, HEALS));
  }
  untilWaiting(cluster, emptied(first).start(), 'the cluster exists');
  cluster.isolate(first);
  untilWaiting(cluster, first.restart({ initialCluster: listOf('n1', 'n2', 'n3') }), 'only when all its members answer');
  cluster.world.heal();
  cluster.until(() => first.ready, 'it has rejoined');
  expect(first.member.directory.genesis!.branch).toBe(branch);
});

it('two emptied members of three say that no majority answers', () => {
  const cluster = new TestCluster(3, HEALS).started();
  const lost = cluster.members.slice(1).map(emptied);
  for (const member of lost) untilWaiting(cluster, member.start(), 'no majority answers');
});

it('a founder that is emptied before the level has risen rejoins', () => {
  const cluster = new TestCluster(3, HEALS);
  for (const member of cluster.members) member.start();
  cluster.until(() => cluster.members.every((each) => each.up && each.member.started), 'the genesis is complete');
  cluster.bringUp(emptied(cluster.members[0]!));
});

it.each([
  ['b', 'c', 'found'],
  ['b', 'new', 'drop-genesis'],
  ['new', 'newer', 'wait'],
])('after an interrupted genesis of a, b and c, the empty peers %s and %s mean %s', (second, third, kind) => {
  const genesis = { branch: 'x', started: false, voters: { 1: 'a', 2: 'b', 3: 'c' } };
  const peers = [second, third].map((incarnation, nodeId) => ({
    nodeId,
    answer: { isEmpty: true, clusterId: 1n, nodeId, incarnation },
  }));
  expect(nextStep({ contents: { identity: { incarnation: 'a' }, genesis }, clusterId: 1n, peers }).kind).toBe(kind);
});

it('damaged files are set aside, and an earlier copy is deleted only if it is known to be vouched for', () => {
  const cluster = new ShardedCluster(3, HEALS).create(1);
  cluster.fill(3);
  const member = cluster.named('n3');
  const copies = ['genesis.json', 'joining.json', 'joining.json'].map((file) => {
    damage(member, file);
    cluster.untilQuiet(() => member.ready && [...member.member.replicas].length === 1);
    return asideOf(member).length;
  });
  expect(copies).toEqual([1, 2, 2]);
  cluster.expectFilled(3);
});

it('the only replica of a shard is given up neither by its damaged member nor for an agent', () => {
  const cluster = new ShardedCluster(3, HEALS).create(3, 1);
  const holder = cluster.named('n3');
  const [ids, { nodeId }] = [idsOf(holder), holder.member.self];
  untilWaiting(cluster, damage(holder), 'has no majority without the old data of n3');
  expect(change(cluster, { kind: 'remove', member: nodeId, renew: 'if-vouched' })).toContain('without the old data of n3');
  expect([asideOf(holder), idsOf(cluster.named('n1'))]).toEqual([[], ids]);
});

it('damaged data stay in place while no majority answers, and beside a cluster of another branch', () => {
  const cluster = new ShardedCluster(3, HEALS);
  const [first, second, third] = cluster.members;
  second.machine.kill();
  untilWaiting(cluster, damage(third), 'not admitted by n1');
  for (const member of [emptied(first), emptied(second)]) member.start({ initialCluster: listOf('n1', 'n2') });
  untilWaiting(cluster, third, 'its data are of branch');
  expect(asideOf(third)).toEqual([]);
});

it('a second process displaces no member of its name, even one that the others cannot reach', () => {
  const cluster = new ShardedCluster(3, HEALS);
  const ids = idsOf(cluster.named('n1'));
  cluster.isolate(cluster.named('n3'));
  const twin = cluster.newcomer('n4', { ...HEALS, name: 'n3', initialCluster: listOf('n1', 'n2', 'n3') });
  untilWaiting(cluster, twin.start(), 'n3 may still run');
  twin.restart({ initialCluster: [...listOf('n1', 'n2'), { name: 'n3', peerUrls: ['http://n4:2380'] }] });
  untilWaiting(cluster, twin, 'n3 has the address http://n3:2380');
  expect(idsOf(cluster.named('n1'))).toBe(ids);
});

it('a member that was removed while it was down returns only once it is added, although all its peers have moved on', () => {
  const cluster = new ShardedCluster(4, HEALS);
  const removed = cluster.named('n4');
  const { nodeId } = removed.member.self;
  removed.machine.kill();
  change(cluster, { kind: 'remove', member: nodeId });
  for (const member of cluster.others(removed)) cluster.bringUp(emptied(member));
  untilWaiting(cluster, removed.start(), 'reknit member add --peer-urls http://n4:2380');
  expect(asideOf(removed)).toEqual([]);
  change(cluster, { kind: 'add', peerUrls: ['http://n4:2380'] });
  cluster.until(() => removed.ready, 'it is back');
  expect(asideOf(removed)).toHaveLength(1);
});

it('two members with damaged states are replaced one after the other', () => {
  const cluster = new ShardedCluster(3, HEALS);
  const damaged = cluster.members.slice(1);
  for (const { member } of damaged) member.scrubber.note('a record does not match its checksum');
  let fewest = 3;
  cluster.until(
    () => {
      fewest = Math.min(fewest, cluster.named('n1').group.stage.voters.length);
      return damaged.every((member) => member.ready && member.failures.length > 0);
    },
    'both are replaced',
    90_000,
  );
  expect(fewest).toBe(2);
});

it('a single member with damaged files fails as it does without self-healing', () => {
  const member = damage(new TestCluster(1, HEALS).started().members[0]!, 'identity.json');
  expect([member.failures.at(-1), member.waitsFor]).toEqual([expect.stringContaining('identity.json is damaged'), '']);
});

const restartForced = (member: TestMember): void => forceUnlessMajorityAnswers(member.restart().member);

it('--force-new-cluster does nothing on members that restart together and find each other late, nor at a later outage', () => {
  const cluster = new TestCluster(3, HEALS).started();
  const ids = cluster.members.map(idsOf);
  for (const member of cluster.members) cluster.isolate(member);
  for (const member of cluster.members) restartForced(member);
  cluster.run(30_000);
  cluster.world.heal();
  cluster.run(10_000);
  cluster.isolate(cluster.members[0]!);
  cluster.run(45_000);
  expect(cluster.members.map(idsOf)).toEqual(ids);
});

it.each([
  ['silent', (member: TestMember) => member.machine.kill(), 45_000],
  ['empty', (member: TestMember) => emptied(member).start(), 5000],
  ['damaged', (member: TestMember) => damage(member), 5000],
])('--force-new-cluster lets the survivor of %s members go on alone', (_, lose, within) => {
  const cluster = new ShardedCluster(3, HEALS);
  const survivor = cluster.named('n1');
  for (const member of cluster.others(survivor)) lose(member);
  restartForced(survivor);
  cluster.until(() => survivor.ready, 'it serves', within);
  expect(idsOf(survivor)).toBe(survivor.member.self.nodeId);
});
