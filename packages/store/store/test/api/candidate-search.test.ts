// A search for a candidate takes several turns, and the queue may change between them.
import { decodeLeaderResponse, encodeLeaderRequest } from '@reknit/etcd-api';
import { expect, it } from 'vitest';
import { servicesOf } from '../../src/index.js';
import { bytes, callsOf } from '../support/etcd-calls.js';
import { requestOf } from '../support/messages.js';
import { OpenCall } from '../support/open-call.js';
import { TestCluster } from '../support/test-cluster.js';

const LOCK = '/v3lockpb.Lock/Lock';
const lockRequest = (lease: bigint): Uint8Array => requestOf('Lock/Lock', { name: bytes('l'), lease });

/** Searches wait until the test lets them go on. */
function withHeldSearches(size = 1) {
  const cluster = new TestCluster(size).started();
  const member = size === 1 ? cluster.leader() : cluster.follower();
  const kv = callsOf(cluster, member);
  for (const ID of [1n, 2n]) kv.grant({ ID, TTL: 1000 });
  const held = [];
  member.member.slices.add = (work) => void held.push(work);
  // The calls at one member know of each other only within one set of services.
  const { handle } = servicesOf(member.member).get(LOCK)!;
  const begin = (path: string, request: Uint8Array): OpenCall => new OpenCall(member, path === LOCK ? handle : path, request);
  const begun = (path: string, request: Uint8Array): OpenCall => {
    const call = begin(path, request);
    cluster.run(100);
    return call;
  };
  return {
    cluster,
    member,
    kv,
    held,
    beginLock: (lease: bigint) => begin(LOCK, lockRequest(lease)),
    lock: (lease: bigint) => begun(LOCK, lockRequest(lease)),
    observe: () => begun('/v3electionpb.Election/Observe', encodeLeaderRequest({ name: bytes('l') })),
    exists: (key: string) => kv.range({ key: bytes(key) }).value!.count === 1,
    finishSearches: (): void => {
      for (const work of held.splice(0)) while (work.step() === 'more');
      cluster.run(100);
    },
  };
}

it('a lease that ends during the searches does not win, and its successor notices', () => {
  const { kv, lock, finishSearches } = withHeldSearches();
  const [holder, waiter] = [lock(1n), lock(2n)];
  expect(holder.settled).toBe(false);
  kv.revoke(1n);
  finishSearches();
  expect([holder.failure?.message, waiter.settled]).toEqual(['mutex: session is expired', false]);
  finishSearches();
  expect(waiter.answers).toHaveLength(1);
});

it('a call that gives up during its search leaves the key with which its session has won, and removes another', () => {
  const { lock, exists, finishSearches } = withHeldSearches();
  const winner = lock(1n);
  finishSearches();
  for (const lease of [1n, 2n]) lock(lease).goAway();
  expect(exists('l/1')).toBe(true);
  finishSearches();
  expect([winner.answers.length, exists('l/1'), exists('l/2')]).toEqual([1, true, false]);
});

it('an observer notices a first candidate that comes while its search waits', () => {
  const { lock, observe, finishSearches } = withHeldSearches();
  const observer = observe();
  lock(1n);
  expect(observer.settled).toBe(false);
  finishSearches();
  expect(observer.answers.map((answer) => decodeLeaderResponse(answer).kv!.lease)).toEqual([1n]);
});

it('a call and its retry that both give up during their searches leave no key', () => {
  const { lock, exists, finishSearches } = withHeldSearches();
  for (const _ of ['call', 'retry']) lock(1n).goAway();
  finishSearches();
  expect(exists('l/1')).toBe(false);
});

it.each([
  [0, 1, 2],
  [2, 1, 0],
  [1, 2, 0],
])('calls of one session that overlap and give up in the order %i, %i, %i leave no key', (...order) => {
  const { lock, exists, finishSearches } = withHeldSearches();
  const calls = order.map(() => lock(1n));
  const next = lock(2n);
  for (const at of order) calls[at]!.goAway();
  for (const _ of ['searches', 'of the next one again']) finishSearches();
  expect([exists('l/1'), next.answers.length]).toEqual([false, 1]);
});

it('two calls that give up before their key is there leave none', () => {
  const { cluster, beginLock, exists, finishSearches } = withHeldSearches(3);
  const calls = [beginLock(1n), beginLock(1n)];
  for (const call of calls) call.goAway();
  cluster.run(100);
  finishSearches();
  expect(exists('l/1')).toBe(false);
});

it.each(['the same', 'another'])(
  'two calls that give up leave the key with which their session has won at %s member',
  (where) => {
    const { cluster, lock, exists, finishSearches } = withHeldSearches(3);
    const winner = where === 'another' ? new OpenCall(cluster.leader(), LOCK, lockRequest(1n)) : lock(1n);
    cluster.run(100);
    const calls = [lock(1n), lock(1n)];
    for (const call of calls) call.goAway();
    for (const _ of ['searches', 'of the winner again']) finishSearches();
    expect([winner.answers.length, exists('l/1')]).toEqual([1, true]);
  },
);

it('the searches under one name take one place among the slices', () => {
  const { observe, held } = withHeldSearches();
  for (let count = 0; count < 5; count++) observe();
  expect(held).toHaveLength(1);
});

it('a member that is cut off during a search does not grant what the others have taken away', () => {
  const { cluster, member, lock, finishSearches } = withHeldSearches(3);
  const late = lock(1n);
  const others = cluster.others(member);
  cluster.world.partition([[member.name], others.map(({ name }) => name)]);
  expect(callsOf(cluster, cluster.leader()).revoke(1n).failure).toBeUndefined();
  finishSearches();
  cluster.until(() => late.settled, 'the call ends');
  expect(late.answers).toEqual([]);
});

it('searches that wait hold no state, and those of calls that were given up and retried are skipped', () => {
  const { member, lock, observe, finishSearches } = withHeldSearches();
  lock(1n);
  finishSearches();
  const { space } = member.member.group('default');
  const rangeJob = space.rangeJob.bind(space);
  const jobs = { opened: 0, run: 0 };
  space.rangeJob = (request) => {
    const job = rangeJob(request);
    jobs.opened++;
    return { cancel: () => job.cancel(), step: () => ++jobs.run && job.step() };
  };
  observe().goAway();
  expect(jobs.opened).toBe(0);
  for (let retry = 0; retry < 5; retry++) lock(1n).goAway();
  finishSearches();
  expect(jobs.run).toBe(1);
});
