import { expect, it } from 'vitest';
import { nodeIdOf } from '../../../src/cluster/identity.js';
import { beforeLoss, lose, orderFor } from '../../shards/lost-shards.js';
import { ShardedCluster } from '../../shards/sharded-cluster.js';
import { change } from '../../support/changes.js';
import type { TestMember } from '../../support/test-cluster.js';

const JOIN = { initialClusterState: 'existing', joinsByName: true } as const;
const OK = 'ok\n';

function probe(cluster: ShardedCluster, member: TestMember, path = '/readyz'): string {
  const answer = member.get(path);
  cluster.until(() => answer.response !== undefined, `${path} is answered`);
  return String(answer.response!.body);
}

function untilReady(cluster: ShardedCluster, member: TestMember): void {
  for (let polls = 0; polls < 3000 && probe(cluster, member) !== OK; polls++) cluster.run(20);
  expect(probe(cluster, member)).toBe(OK);
}

function renew(cluster: ShardedCluster, member: TestMember): TestMember {
  member.machine.kill();
  member.wipe();
  member.start(JOIN);
  cluster.until(() => member.ready, `${member.name} serves`, 70_000);
  return member;
}

function remove(cluster: ShardedCluster, name: string): void {
  const listed = () => cluster.up[0]!.member.cluster.members.find((each) => each.name === name);
  change(cluster, cluster.up[0]!, { kind: 'remove', member: listed()!.nodeId });
  cluster.until(() => listed() === undefined, `${name} is removed`);
}

it.each([3, 5])('%i members that are renewed in turn, each awaited by /readyz, keep every key', (size) => {
  const cluster = new ShardedCluster(size, { rebuildReplicasAfter: 300_000 }).create(6);
  cluster.fill(20);
  for (const member of [...cluster.members, cluster.members[0]!]) untilReady(cluster, renew(cluster, member));
  cluster.expectFilled(20);
});

it('only shard_copies fails, and only on the successor, also after its restart and after a second new disk', () => {
  const cluster = new ShardedCluster(3).create(2);
  cluster.must('Hold', { held: true });
  const member = cluster.named('n3');
  for (const disturb of [() => renew(cluster, member), () => cluster.bounce(member), () => renew(cluster, member)]) {
    disturb();
    cluster.run(3000);
    expect(probe(cluster, member)).toMatch(/\[-\]shard_copies failed: shard orders\/0 and 1 more .*end the pause/);
    for (const path of ['/readyz?exclude=shard_copies', '/livez']) expect(probe(cluster, member, path)).toBe(OK);
    expect(probe(cluster, member, '/health')).toContain('"true"');
    expect(cluster.others(member).map((other) => probe(cluster, other))).toEqual([OK, OK]);
  }
  cluster.must('Hold', { held: false });
  untilReady(cluster, member);

  cluster.must('Hold', { held: true });
  expect(probe(cluster, renew(cluster, cluster.named('n2')))).toContain('[-]shard_copies');
  cluster.bounce(member);
  expect(probe(cluster, member, '/readyz/shard_copies')).toBe(OK);
});

it('a successor waits only for the former number of copies', () => {
  const cluster = new ShardedCluster(5).create(2, 5);
  lose(cluster, [cluster.named('n5')]);
  remove(cluster, 'n5');
  untilReady(cluster, renew(cluster, cluster.named('n4')));
  expect(cluster.describe().shards.map(({ unavailable }) => unavailable.length)).toEqual([1, 1]);
});

it.each(['recovered', 'deleted'])('a successor waits for a lost shard until it is %s, and others do not', (cure) => {
  const { cluster, lost, outsider } = beforeLoss();
  lose(cluster, lost);
  remove(cluster, lost[0].name);
  const successor = renew(cluster, lost[0]);
  untilReady(cluster, renew(cluster, outsider));
  expect(probe(cluster, successor)).toContain('reknit keyspace recover orders');
  if (cure === 'deleted') cluster.must('Delete', { name: 'orders' });
  else cluster.must('Recover', orderFor(cluster, 'survivor'));
  untilReady(cluster, successor);
});

it('a member that is only added is ready before it has its share, unlike one of  member swap', () => {
  const cluster = new ShardedCluster(3).create(2);
  cluster.must('Hold', { held: true });
  const added = cluster.newcomer('n4', JOIN).start();
  cluster.untilQuiet(() => added.ready);
  expect(probe(cluster, added)).toBe(OK);
  const member = cluster.named('n3').member.self.nodeId;
  change(cluster, added, { kind: 'replace', member, id: nodeIdOf(0xabcn), peerUrls: ['http://n5:2380'] });
  const successor = cluster.newcomer('n5', JOIN).start();
  cluster.until(() => successor.ready, 'it serves');
  expect(probe(cluster, successor)).toContain('[-]shard_copies');
  cluster.must('Hold', { held: false });
  untilReady(cluster, successor);
});
