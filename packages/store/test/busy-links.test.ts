// Links and disks that are slow, and have much to do: what keeps a leader in office must not wait behind it.
import { ByteWriter } from '@reknit/base';
import type { NodeId } from '@reknit/consensus';
import { createPutRequest, encodePutRequest } from '@reknit/etcd-api';
import type { GroupId } from '@reknit/wal';
import { expect, it } from 'vitest';
import { GroupSender } from '../src/group/group-messages.js';
import { bytes } from './support/etcd-calls.js';
import { TestCluster } from './support/test-cluster.js';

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
    const [follower, third] = cluster.members.filter((member) => member !== leader);
    cluster.run(1000);
    third!.machine.kill();
    cluster.run(500);
    cluster.world.cut(leader.name, follower!.name);
    const value = new Uint8Array(1024 * 1024);
    for (let at = 0; at < 24; at++)
      leader.call('/etcdserverpb.KV/Put', encodePutRequest(createPutRequest({ key: bytes(`key ${at}`), value })));
    cluster.run(600);
    leader.machine.kill();
    cluster.world.heal();
    leader.start();
    const serves = () => [leader, follower!].some((member) => member.up && member.member.group('default')?.status.ready === true);
    cluster.until(serves, 'somebody serves', 30_000);
  },
);
