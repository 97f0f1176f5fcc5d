// Deletions of many keys, which are applied in slices: what comes before, between and behind the slices.
import { createCompare, createPutRequest } from '@reknit/etcd-api';
import { type DeleteRangeRequest, type KeySpace, memoryPagesHome, openKeySpace } from '@reknit/mvcc';
import { expect, it } from 'vitest';
import { Applier } from '../src/group/applier.js';
import { EnvelopeSealer, Operation } from '../src/group/envelope.js';
import { Writes } from '../src/group/writes.js';
import { bytes, callsOf, type EtcdCalls } from './support/etcd-calls.js';
import { requestOf } from './support/messages.js';
import { TestCluster } from './support/test-cluster.js';

const KEYS = 2400;
const ALL_OF_THEM = { key: bytes('key-'), rangeEnd: bytes('key.') };

function fill(calls: EtcdCalls, prefix = 'key-'): void {
  for (let at = 0; at < KEYS; at += 100) {
    const puts = Array.from({ length: 100 }, (_, next) =>
      createPutRequest({ key: bytes(`${prefix}${at + next}`), value: bytes('v') }),
    );
    const success = puts.map((requestPut) => ({ ...NO_OPERATION, requestPut }));
    expect(calls.txn({ success }).failure).toBeUndefined();
  }
}

const NO_OPERATION = { requestRange: undefined, requestDeleteRange: undefined, requestTxn: undefined };

/** Half way through the next deletion. */
function atSlice(space: KeySpace, slice: number, act: () => void): void {
  const begin = space.deletionJob.bind(space);
  const deletionJob = (request: DeleteRangeRequest) => {
    const job = begin(request);
    let left = slice;
    const step = () => {
      if (--left === 0) act();
      return left <= 0 ? undefined : job.step();
    };
    return { step, cancel: () => job.cancel() };
  };
  Object.assign(space, { deletionJob });
}

it('writes behind a deletion of many keys come after all of it, on every member, and it has one revision', () => {
  const cluster = new TestCluster(3).started();
  const calls = callsOf(cluster, cluster.members[0]!);
  fill(calls);
  const { revision } = calls.status().value!.header!;
  const deletion = calls.begin('KV/DeleteRange', ALL_OF_THEM);
  const put = calls.begin('KV/Put', { key: bytes('key-7'), value: bytes('again') });
  cluster.settle(deletion);
  cluster.settle(put);
  expect(calls.range(ALL_OF_THEM).value).toMatchObject({ count: 1, kvs: [{ createRevision: revision + 2, version: 1 }] });
  for (const member of cluster.members) {
    const range = callsOf(cluster, member).range({ ...ALL_OF_THEM, countOnly: true }).value!;
    expect(range).toMatchObject({ count: 1, header: { revision: revision + 2 } });
  }
});

it('a member that is stopped within a deletion applies it again from its log', () => {
  const cluster = new TestCluster(1).started();
  const member = cluster.members[0]!;
  fill(callsOf(cluster, member));
  const { space } = member.group;
  let killed = false;
  atSlice(space, 4, () => {
    expect(space.midEntry).toBe(true);
    member.machine.kill();
    killed = true;
  });
  callsOf(cluster, member).begin('KV/DeleteRange', ALL_OF_THEM);
  cluster.until(() => killed, 'killed half way');
  cluster.bringUp(member);
  expect(callsOf(cluster, member).range({ ...ALL_OF_THEM, countOnly: true }).value!.count).toBe(0);
});

it('a flush can begin between long entries that follow each other without a gap', () => {
  const cluster = new TestCluster(1).started();
  const member = cluster.members[0]!;
  const calls = callsOf(cluster, member);
  fill(calls);
  const { space } = member.group;
  const requestPut = createPutRequest({ key: bytes('other') });
  const compare = [createCompare({ ...ALL_OF_THEM, version: 1 })];
  const request = requestOf('KV/Txn', { compare, success: [{ ...NO_OPERATION, requestPut }] });
  const end = space.end.bind(space);
  let gaps = 0;
  space.end = (position) => {
    if (!space.midEntry) gaps++;
    end(position);
  };
  const answers = Array.from({ length: 20 }, () => calls.raw('KV/Txn', request));
  for (const answer of answers) expect(cluster.settle(answer).failure).toBeUndefined();
  expect(gaps).toBe(20);
});

it('the open ranges of a transaction are closed if its client has given up meanwhile', () => {
  let cancelled = false;
  const rest = { cancel: () => (cancelled = true) };
  new Writes('a', 7, {}).onApplied(7, 1, { kind: 'txn', outcome: { ok: true, value: { rest } } });
  expect(cancelled).toBe(true);
});

it('a watcher that is up to date stays so during a large deletion, although a compaction follows at once', () => {
  const cluster = new TestCluster(1).started();
  const member = cluster.members[0]!;
  const calls = callsOf(cluster, member);
  for (const prefix of ['key-a', 'key-b', 'key-c', 'key-d']) fill(calls, prefix);
  const { space, watches } = member.group;
  const seen: unknown[] = [];
  watches
    .openStream({ ended: () => undefined })
    .watch(
      { key: bytes('other'), rangeEnd: bytes(''), startRevision: 0, filters: {}, previous: 'without-previous' },
      { events: ({ events }) => seen.push(...events.map(({ kv }) => kv.version)) > 0, compacted: () => seen.push('compacted') },
    );
  const put = requestOf('KV/Put', { key: bytes('other') });
  const compaction = requestOf('KV/Compact', { revision: space.revision + 3, physical: true });
  calls.begin('KV/DeleteRange', ALL_OF_THEM);
  calls.raw('KV/Put', put);
  calls.raw('KV/Put', put);
  expect(cluster.settle(calls.raw('KV/Compact', compaction)).failure).toBeUndefined();
  expect(seen).toEqual([1, 2]);
});

it('small entries that take long are applied over several turns', () => {
  let applied = 0;
  const callbacks = { now: () => 5 * applied, begins: () => undefined, results: () => 'unread', applied: () => void applied++ };
  const applier = new Applier(openKeySpace(memoryPagesHome(), { branch: 'b' }), 1, undefined, callbacks);
  const payload = new EnvelopeSealer(1).seal(Operation.deleteRange, 1, requestOf('KV/DeleteRange', ALL_OF_THEM));
  applier.add(Array.from({ length: 100 }, (_, at) => ({ kind: 'normal', index: at + 1, round: 1, payload })));
  applier.applyThrough(100);
  expect([applied < 10, applier.hasMore]).toEqual([true, true]);
  while (applier.hasMore) applier.applyThrough(100);
  expect(applied).toBe(100);
});
