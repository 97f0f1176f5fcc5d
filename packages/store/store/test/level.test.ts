// The level of a new cluster, and that it is never taken back.
import { FLOOR_LEVEL, newestLevel } from '@reknit/base';
import { expect, it } from 'vitest';
import { levelOf } from '../src/cluster/level.js';
import { change } from './support/changes.js';
import { callsOf } from './support/etcd-calls.js';
import { TestCluster, type TestMember } from './support/test-cluster.js';

const LEVEL = newestLevel();
const OLD = { level: FLOOR_LEVEL };

const levelAt = ({ member }: TestMember): number => levelOf(member.reconfiguration.applied);

const versionAt = (member: TestMember): unknown => JSON.parse(String(member.get('/version').response!.body));

const everywhere = (cluster: TestCluster): boolean => cluster.members.every((each) => each.up && levelAt(each) === LEVEL);

it('A new cluster of one version uses all that it has at once, and says its version then, as etcd does', () => {
  const cluster = new TestCluster(3);
  for (const member of cluster.members) member.start();
  expect(versionAt(cluster.members[0]!)).toMatchObject({ etcdcluster: 'not_decided', reknit: { level: LEVEL } });
  cluster.until(() => cluster.members.every(({ ready }) => ready) && everywhere(cluster), 'the level is in use');
  expect(versionAt(cluster.leader())).toMatchObject({ etcdcluster: '3.7.0', reknit: { level: LEVEL, knows: LEVEL } });
});

it('A version that does not know what a cluster uses is refused, whether it was a member before or joins', () => {
  const cluster = new TestCluster(3).started();
  cluster.until(() => everywhere(cluster), 'the level is in use');
  expect(callsOf(cluster, cluster.leader()).memberAdd(['http://n4:2380'], true).failure).toBeUndefined();
  const back = cluster.follower();
  back.restart(OLD);
  expect(back.failures.join()).toContain(
    `uses level ${LEVEL} of Reknit's formats, this version knows up to ${FLOOR_LEVEL}; use the Reknit version`,
  );
  const newcomer = cluster.newcomer('n4', OLD);
  newcomer.start();
  cluster.until(() => newcomer.failures.length > 0, 'it is refused');
  expect(newcomer.failures.join()).toContain(`uses level ${LEVEL}`);
});

it('The level outlives other changes of the configuration, and a restart of all', () => {
  const cluster = new TestCluster(3).started();
  cluster.until(() => everywhere(cluster), 'the level is in use');
  const protocol = cluster.leader().group.protocol.name === 'zab' ? 'raft' : 'zab';
  change(cluster, cluster.leader(), { kind: 'switch', protocol });
  for (const { machine } of cluster.members) machine.kill();
  for (const member of cluster.members) member.start();
  expect(cluster.members.map(levelAt)).toEqual([LEVEL, LEVEL, LEVEL]);
});

it('A raised level is no change of members: a directory of another cluster is still refused by the flags', () => {
  const cluster = new TestCluster(1).started();
  const [member] = cluster.members as [TestMember];
  cluster.until(() => everywhere(cluster), 'the level is in use');
  member.restart({ token: 'of another cluster' });
  expect(member.failures.join()).toMatch(/belongs to cluster \w+, not to \w+ that the flags describe/);
});
