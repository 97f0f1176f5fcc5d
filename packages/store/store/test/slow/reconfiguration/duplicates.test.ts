import { expect, it } from 'vitest';
import type { MemberOptions } from '../../../src/index.js';
import { DUPLICATE_SEEN } from '../../../src/peers/duplicates.js';
import { bytes, callsOf } from '../../support/etcd-calls.js';
import { TestCluster, TestMember } from '../../support/test-cluster.js';

/** Starts a second process on another machine, with the files that the member has now. */
function startCopy(
  cluster: TestCluster,
  { name, machine, member }: TestMember,
  options: Partial<MemberOptions> = {},
): TestMember {
  const target = cluster.world.machine(`copy-${name}`);
  const { disk } = target.boot();
  for (const [path, content] of machine.disk.durableFiles()) {
    disk.makeDirectory(path.slice(0, path.lastIndexOf('/')));
    disk.open(path, 'create').write(0, content);
  }
  target.kill();
  return new TestMember(target, { name, initialCluster: member.options.initialCluster, ...options }).start();
}

const count = ({ lines }: TestMember, text: string): number => lines.filter((line) => JSON.stringify(line).includes(text)).length;

function expectUndisturbed(cluster: TestCluster): void {
  const state = (): unknown => cluster.members.map(({ group, member }) => [group.status.round, member.peersUp]);
  const before = state();
  for (let write = 0; write < 30; write++) {
    expect(callsOf(cluster, cluster.members[write % 3]!).put({ key: bytes('a') }).failure).toBeUndefined();
    cluster.run(200);
    expect(state()).toEqual(before);
  }
}

it.each(['raft', 'paxos', 'zab'] as const)('copies of all members disturb no %s cluster, and both sides say why', (protocol) => {
  const cluster = new TestCluster(3, { protocol }).started();
  cluster.run(1000);
  const copies = cluster.members.map((member) => startCopy(cluster, member));
  expectUndisturbed(cluster);
  expect(cluster.members.map((member) => count(member, DUPLICATE_SEEN))).toEqual([2, 2, 2]);
  expect(copies.map((copy) => [copy.ready, count(copy, 'has a copy of its data')])).toEqual(Array(3).fill([false, 2]));
  for (const member of cluster.members) cluster.bounce(member);
  cluster.run(1000);
  expectUndisturbed(cluster);
});

it('a member takes its place back from a copy that started while it was down', () => {
  const cluster = new TestCluster(3).started();
  const member = cluster.leader();
  const copy = startCopy(cluster, member);
  member.machine.kill();
  cluster.run(5000);
  cluster.bringUp(member);
  cluster.run(1000);
  expectUndisturbed(cluster);
  expect([copy.ready, count(member, 'has a copy of its data')]).toEqual([false, 0]);
});

it('a member that restarts after a loss of power is not called a copy', () => {
  for (let seed = 1; seed <= 5; seed++) {
    const cluster = new TestCluster(3, {}, { seed }).started();
    const member = cluster.leader();
    member.machine.crash('silent');
    cluster.bringUp(member);
    cluster.run(3000);
    expect(cluster.members.map((each) => count(each, 'a copy of'))).toEqual([0, 0, 0]);
  }
});

it('a self-healing copy with addresses of its own opens no store, even after the original has stopped', () => {
  const cluster = new TestCluster(3, { selfHeals: true }).started();
  cluster.run(3000);
  const member = cluster.follower();
  const initialCluster = cluster.members.map(({ name }) => ({ name, peerUrls: [`http://copy-${name}:2380`] }));
  const copy = startCopy(cluster, member, { selfHeals: true, initialCluster });
  cluster.until(() => copy.waitsFor.includes(`is running at http://${member.name}:2380`), 'the copy waits');
  member.machine.kill();
  cluster.run(10_000);
  expect([copy.up, copy.failures, count(member, DUPLICATE_SEEN)]).toEqual([false, [], 1]);
});
