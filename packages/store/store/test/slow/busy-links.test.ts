// Links and disks that are slow, and have much to do: what keeps a leader in office must not wait behind it.
import { ByteWriter } from '@reknit/base';
import type { NodeId } from '@reknit/consensus';
import type { GroupId } from '@reknit/wal';
import { expect, it } from 'vitest';
import { GroupSender } from '../../src/group/group-messages.js';
import { bytes, callsOf } from '../support/etcd-calls.js';
import { TestCluster } from '../support/test-cluster.js';

it('writes are not forwarded while much waits for the leader: behind them would wait what it is acknowledged', () => {
  const writer = new ByteWriter();
  let unsent = 0;
  const parts = new GroupSender(() => ({ group: 1 as GroupId, branch: 'b', epoch: 1 }), {
    writer: () => writer,
    unsentTo: () => unsent,
  });
  const leader = 'n1' as NodeId;
  expect(parts.forward(leader, [new Uint8Array(9)])).toBe(true);
  unsent = 2 * 1024 * 1024;
  expect(parts.forward(leader, [new Uint8Array(9)])).toBe(false);
  expect(parts.send(leader, 1, () => undefined)).toBe(true);
});

it.each(['raft', 'paxos', 'zab'] as const)(
  '%s: two of three far apart agree on a leader, though one has much that the other lacks',
  (protocol) => {
    const cluster = new TestCluster(3, { protocol, segmentBytes: 16 * 1024 * 1024 }, { network: { latencyMinMs: 70 } }).started();
    const leader = cluster.leader();
    const [follower, third] = cluster.others(leader);
    cluster.run(1000);
    third!.machine.kill();
    cluster.run(500);
    cluster.world.cut(leader.name, follower!.name);
    const value = new Uint8Array(1024 * 1024);
    for (let at = 0; at < 24; at++) leader.begin('KV/Put', { key: bytes(`key ${at}`), value });
    cluster.run(600);
    leader.machine.kill();
    cluster.world.heal();
    leader.start();
    const serves = () => [leader, follower!].some((member) => member.up && member.member.group('default')?.status.ready === true);
    cluster.until(serves, 'somebody serves', 30_000);
  },
);

it('each piece of a snapshot leaves before the next is read, so that both members work at the same time', () => {
  const cluster = new TestCluster(3, { snapshotCount: 20, catchupEntries: 5 }).started();
  const [leader, absent] = [cluster.leader(), cluster.follower()];
  absent.machine.kill();
  const calls = callsOf(cluster, leader);
  for (let at = 0; at < 200; at++) calls.put({ key: bytes(`k${at}`), value: new Uint8Array(10_000) });
  cluster.run(8000);
  const { space } = leader.member.group('default');
  const snapshot = space.snapshot.bind(space);
  const sentBeforeReads = [];
  space.snapshot = () => {
    const source = snapshot();
    const next = source.next.bind(source);
    source.next = (bytesMax) => {
      sentBeforeReads.push(leader.member.peerTraffic.reduce((sum, { sentBytes }) => sum + sentBytes, 0));
      return next(bytesMax);
    };
    return source;
  };
  absent.start();
  cluster.until(() => sentBeforeReads.at(-1) > sentBeforeReads[0] + 250_000, 'the session for the pieces is open');
  sentBeforeReads.length = 0;
  cluster.until(() => sentBeforeReads.length >= 3, 'three more pieces are read');
  for (let at = 1; at < 3; at++) expect(sentBeforeReads[at] - sentBeforeReads[at - 1]).toBeGreaterThan(250_000);
});
