import { utf8Decode } from '@reknit/base';
import { decodeRangeStreamResponse, type RangeRequest } from '@reknit/etcd-api';
import { expect, it } from 'vitest';
import { clusterWithUsers, keys } from '../support/auth-calls.js';
import { bytes, clusterWithClient } from '../support/etcd-calls.js';
import { requestOf } from '../support/messages.js';
import { OpenCall } from '../support/open-call.js';
import { TestCluster, type TestMember } from '../support/test-cluster.js';

const KEYS = 400;
const VALUE_BYTES = 5000;
const keyOf = (at: number): string => `k${String(at).padStart(3, '0')}`;

function filled() {
  const { cluster, calls: client } = clusterWithClient(1);
  for (let at = 0; at < KEYS; at++) client.put({ key: bytes(keyOf(at)), value: new Uint8Array(VALUE_BYTES).fill(at) });
  return { cluster, client };
}

const begin = (member: TestMember, request: Partial<RangeRequest>, metadata = {}): OpenCall =>
  new OpenCall(member, '/etcdserverpb.KV/RangeStream', requestOf('KV/Range', request), metadata);

const messagesOf = ({ answers }: OpenCall) => answers.map((answer) => decodeRangeStreamResponse(answer).rangeResponse!);

/** Texts are compared much faster than arrays of bytes. */
const comparable = ({ kvs, ...rest }) => ({
  ...rest,
  kvs: kvs.map((kv) => ({ ...kv, value: Buffer.from(kv.value).toString('hex') })),
});

/** Reads as a client whose buffer is full after every message. */
function finish(cluster: TestCluster, call: OpenCall) {
  for (let round = 0; round < 10_000 && !call.ended && call.failure === undefined; round++) {
    call.readAgain();
    call.reads = false;
    cluster.run(1);
  }
  const messages = messagesOf(call);
  return { ...messages.at(-1), kvs: messages.flatMap(({ kvs }) => kvs) };
}

it('gives a slow client what Range gives, with the header and the count in the last message only', () => {
  const { cluster, client } = filled();
  const all = keys('k', 'l');
  const limits = [1, 12, 13, 99, 100, 101, KEYS - 1, KEYS, KEYS + 1].map((limit) => ({ ...all, limit }));
  const others = [all, keys('k007'), keys('x', 'y'), keys('k390', '\0'), { ...all, revision: 250 }];
  for (const request of [...limits, ...others, { ...all, keysOnly: true }, { ...all, countOnly: true }]) {
    const call = begin(cluster.leader(), request);
    expect(comparable(finish(cluster, call))).toEqual(comparable(client.range(request).value));
    expect(call.ended).toBe(true);
    for (const message of messagesOf(call).slice(0, -1))
      expect(message).toMatchObject({ header: undefined, count: 0, more: false });
  }
});

it('stops reading while the client does not read, and still shows the revision of its start', () => {
  const { cluster, client } = filled();
  const before = client.range(keys('k', 'l')).value;
  const call = begin(cluster.leader(), keys('k', 'l'));
  call.reads = false;
  cluster.run(1000);
  const sent = messagesOf(call).flatMap(({ kvs }) => kvs).length;
  expect(sent).toBeGreaterThan(0);
  expect(sent).toBeLessThanOrEqual(100);
  client.put({ key: bytes(keyOf(KEYS - 1)), value: bytes('new') });
  client.put({ key: bytes('k999') });
  expect(comparable(finish(cluster, call))).toEqual(comparable(before));
});

it('ends with the usual error when a compaction passes its revision', () => {
  const { cluster, client } = filled();
  const call = begin(cluster.leader(), keys('k', 'l'));
  call.reads = false;
  cluster.run(100);
  client.compact({ revision: client.put({ key: bytes('k') }).value!.header!.revision });
  finish(cluster, call);
  expect([call.failure?.message, call.ended]).toEqual(['etcdserver: mvcc: required revision has been compacted', false]);
});

it.each([
  [{ sortOrder: 2 }, 'RangeStream does not support custom sort orders'],
  [{ sortOrder: 1, sortTarget: 3 }, 'RangeStream does not support custom sort orders'],
  [{ maxCreateRevision: 1 }, 'RangeStream does not support revision filters'],
  [{ revision: 99 }, 'etcdserver: mvcc: required revision is a future revision'],
  [{ key: bytes('') }, 'etcdserver: key is not provided'],
])('refuses %j', (request, message) => {
  const cluster = new TestCluster(1).started();
  const call = begin(cluster.leader(), { ...keys('a', 'b'), ...request });
  finish(cluster, call);
  expect(call.failure?.message).toBe(message);
});

it('needs the permission to read the whole range', () => {
  const { cluster, alice } = clusterWithUsers();
  alice.must('KV/Put', { key: bytes('app/a') });
  const read = (end: string, metadata = alice.metadata) => {
    const call = begin(cluster.leader(), keys('app/', end), metadata);
    return finish(cluster, call).kvs.map(({ key }) => utf8Decode(key))[0] ?? call.failure?.message;
  };
  expect([read('app0'), read('b'), read('app0', {})]).toEqual([
    'app/a',
    'etcdserver: permission denied',
    'etcdserver: user name is empty',
  ]);
});
