// Requests wait by the member's own time: what came while it stood still is read before anybody is told that there was no answer.
import { expect, it } from 'vitest';
import { bytes } from './support/etcd-calls.js';
import { requestOf } from './support/messages.js';
import { TestCluster } from './support/test-cluster.js';

/** Longer than any request may wait. */
const STALL = 20_000;

it.each([
  ['write', '/etcdserverpb.KV/Put', requestOf('KV/Put', { key: bytes('a') })],
  ['read', '/etcdserverpb.KV/Range', requestOf('KV/Range', { key: bytes('a') })],
])('a %s that is under way while all members stand still is answered, not timed out', (_what, path, request) => {
  const cluster = new TestCluster(3).started();
  const answer = cluster.follower().call(path, request);
  for (const { machine } of cluster.members) machine.pause(STALL);
  expect(cluster.settle(answer, 2 * STALL).failure).toBeUndefined();
});
