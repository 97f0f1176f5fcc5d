// A search for a candidate takes several turns, and the queue may change between them.
import { createLockRequest, decodeLeaderResponse, encodeLeaderRequest, encodeLockRequest } from '@reknit/etcd-api';
import { expect, it } from 'vitest';
import { bytes, callsOf } from '../support/etcd-calls.js';
import { OpenCall } from '../support/open-call.js';
import { TestCluster } from '../support/test-cluster.js';

/** Searches wait until the test lets them go on. */
function withHeldSearches(size = 1) {
  const cluster = new TestCluster(size).started();
  const member = size === 1 ? cluster.leader() : cluster.follower();
  const kv = callsOf(cluster, member);
  for (const ID of [1n, 2n]) kv.grant({ ID, TTL: 1000 });
  const held = [];
  member.member.slices.add = (work) => void held.push(work);
  const begun = (path: string, request: Uint8Array): OpenCall => {
    const call = new OpenCall(member, path, request);
    cluster.run(100);
    return call;
  };
  return {
    cluster,
    member,
    kv,
    held,
    lock: (lease: bigint) => begun('/v3lockpb.Lock/Lock', encodeLockRequest(createLockRequest({ name: bytes('l'), lease }))),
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
  for (const lease of [1n, 2n]) lock(lease).giveUp();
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
  for (const _ of ['call', 'retry']) lock(1n).giveUp();
  finishSearches();
  expect(exists('l/1')).toBe(false);
});

it('the searches under one name take one place among the slices', () => {
  const { observe, held } = withHeldSearches();
  for (let count = 0; count < 5; count++) observe();
  expect(held).toHaveLength(1);
});

it('a member that is cut off during a search does not grant what the others have taken away', () => {
  const { cluster, member, lock, finishSearches } = withHeldSearches(3);
  const late = lock(1n);
  const others = cluster.members.filter((each) => each !== member);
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
  observe().giveUp();
  expect(jobs.opened).toBe(0);
  for (let retry = 0; retry < 5; retry++) lock(1n).giveUp();
  finishSearches();
  expect(jobs.run).toBe(1);
});
