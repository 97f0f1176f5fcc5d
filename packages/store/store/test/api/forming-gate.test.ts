import { expect, it } from 'vitest';
import { bytes } from '../support/etcd-calls.js';
import { requestOf } from '../support/messages.js';
import { TestCluster } from '../support/test-cluster.js';

const PUT = '/etcdserverpb.KV/Put';
const request = requestOf('KV/Put', { key: bytes('k') });

function withOneStarted() {
  const cluster = new TestCluster(3);
  const first = cluster.members[0].start();
  cluster.until(() => first.up, 'it runs');
  return { cluster, first };
}

it('a write to a member whose cluster is still forming waits, and is applied', () => {
  const { cluster, first } = withOneStarted();
  const answer = first.call(PUT, request);
  cluster.run(1000);
  expect(answer.settled).toBe(false);
  for (const other of cluster.members.slice(1)) other.start();
  expect(cluster.settle(answer)).toMatchObject({ count: 1, failure: undefined });
});

it('a write whose client has left meanwhile is not applied', () => {
  const { cluster, first } = withOneStarted();
  first.call(PUT, request, { open: () => false });
  for (const other of cluster.members.slice(1)) other.start();
  cluster.until(() => first.ready, 'the cluster has formed');
  cluster.run(1000);
  expect(first.member.group('default').space.revision).toBe(1);
});

it('a write is refused at once if it demands a leader, and after the request timeout if the cluster never forms', () => {
  const { cluster, first } = withOneStarted();
  expect(first.call(PUT, request, { metadata: { hasleader: 'true' } }).failure?.message).toBe('etcdserver: no leader');
  expect(cluster.settle(first.call(PUT, request)).failure?.message).toBe('etcdserver: no leader');
});
