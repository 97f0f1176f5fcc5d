// Links that are slow but healthy. The heartbeat and the election time-out are raised to fit, as an operator would do.
import { expect, it } from 'vitest';
import { change } from '../support/changes.js';
import { bytes } from '../support/etcd-calls.js';
import { type Answer, TestCluster, type TestMember } from '../support/test-cluster.js';

const PATIENT = { heartbeatInterval: 500, electionTimeout: 5000, segmentBytes: 16 * 1024 * 1024 };

const put = (member: TestMember, size: number): Answer =>
  member.begin('KV/Put', { key: bytes('k'), value: new Uint8Array(size) });

it.each(['raft', 'paxos', 'zab'] as const)('%s: a write that takes many heartbeats to send deposes nobody', (protocol) => {
  const cluster = new TestCluster(3, { ...PATIENT, protocol }).started();
  const leader = cluster.leader();
  const { round } = leader.group.status;
  cluster.world.networkFaults({ bytesPerMs: 200 });
  expect(cluster.settle(put(leader, 500_000)).failure).toBeUndefined();
  expect(cluster.members.map(({ member }) => member.group('default')!.status.round)).toEqual([round, round, round]);
});

it('a cluster forms although a greeting takes longer than a silent attempt may', () => {
  const cluster = new TestCluster(3, PATIENT, { network: { latencyMinMs: 400 } }).started();
  expect(cluster.settle(put(cluster.leader(), 10)).failure).toBeUndefined();
});

it('a member that missed a switch of the protocol fetches what it lacks about once', () => {
  const cluster = new TestCluster(3, PATIENT, { network: { latencyMinMs: 150 } }).started();
  const [leader, away] = [cluster.leader(), cluster.follower()];
  away.machine.kill();
  for (let count = 0; count < 50; count++) cluster.settle(put(leader, 100_000));
  expect(change(cluster, leader, { kind: 'switch', protocol: 'zab' })).toMatchObject({ protocol: 'zab' });
  cluster.run(3000);
  cluster.world.networkFaults({ bytesPerMs: 200 });
  away.start();
  cluster.until(() => away.member.group('default')?.space.revision === 51, 'it has everything', 90_000);
  expect(away.member.peerTraffic.reduce((sum, { receivedBytes }) => sum + receivedBytes, 0)).toBeLessThan(12_000_000);
});
