// A write whose leader was cut off before anybody else had it has failed for its client. Whatever the protocol, it does not come
// back when that leader does: others have read and written since.
import { utf8Decode } from '@reknit/base';
import { expect, it } from 'vitest';
import { bytes, callsOf } from '../support/etcd-calls.js';
import { KeepAliveClient } from '../support/keep-alive-client.js';
import { requestOf } from '../support/messages.js';
import { describeOverProtocols } from '../support/over-protocols.js';
import { TestCluster, type TestMember } from '../support/test-cluster.js';

const putRequest = (key: string, value: string) => requestOf('KV/Put', { key: bytes(key), value: bytes(value) });
const servesAmong = (members: readonly TestMember[]) => members.find((member) => member.group.status.ready);

/** Cut off from here on, with what it takes in. @returns who leads the others, and who follows there */
function cutOff(cluster: TestCluster, first: TestMember, last: () => void): [second: TestMember, third: TestMember] {
  const rest = cluster.others(first);
  for (const other of rest) cluster.world.cut(first.name, other.name);
  last();
  cluster.until(() => servesAmong(rest) !== undefined, 'another serves');
  const second = servesAmong(rest)!;
  return [second, rest.find((member) => member !== second)!];
}

describeOverProtocols('after a leader was cut off', () => {
  it('what failed long ago overwrites nothing that was acknowledged since', () => {
    const cluster = new TestCluster(3).started();
    const first = cluster.leader();
    callsOf(cluster, first).put({ key: bytes('x'), value: bytes('0') });
    cluster.run(500);
    const [second, third] = cutOff(cluster, first, () => {
      // The second of them lands where nobody else has written yet.
      for (const key of ['y', 'x']) first.call('/etcdserverpb.KV/Put', putRequest(key, 'old'));
      cluster.run(50);
      first.machine.kill();
    });
    expect(callsOf(cluster, second).put({ key: bytes('x'), value: bytes('new') }).failure).toBeUndefined();
    cluster.run(60_000);
    cluster.world.heal();
    cluster.bringUp(first);
    second.machine.kill();
    cluster.until(() => servesAmong([first, third]) !== undefined, 'a third serves');
    cluster.run(500);
    expect(utf8Decode(callsOf(cluster, third).range({ key: bytes('x') }).value!.kvs[0]!.value)).toBe('new');
  });

  it('a lease outlives the end that a deposed leader had in mind for it', () => {
    const cluster = new TestCluster(3).started();
    const first = cluster.leader();
    const calls = callsOf(cluster, first);
    calls.grant({ ID: 7n, TTL: 10 });
    calls.put({ key: bytes('lock'), lease: 7n });
    cluster.run(500);
    const { lastIndex } = first.group.log;
    while (first.group.log.lastIndex === lastIndex) cluster.world.step();
    const [second, third] = cutOff(cluster, first, () => undefined);
    const client = new KeepAliveClient(second).renew(7n);
    cluster.until(() => client.answers.length > 0, 'the lease is renewed');
    second.machine.kill();
    cluster.world.heal();
    cluster.until(() => servesAmong([first, third]) !== undefined, 'a third serves');
    cluster.run(500);
    expect(callsOf(cluster, third).range({ key: bytes('lock') }).value!.kvs).toHaveLength(1);
  });
});
