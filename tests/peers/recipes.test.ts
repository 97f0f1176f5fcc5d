// The client's recipes do the same on Reknit, in a sharded keyspace and on etcd, also when the store is restored under them.
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { deferred } from '@reknit/base';
import { Code, createClient, jsonCodec, type KeyClient, type Keyspace, type Leadership } from '@reknit/client';
import type { Member } from '@reknit/drill/kit';
import { beforeAll, describe, expect, test, vi } from 'vitest';
import { clientAt } from '../support/clients.js';
import { restoreEtcd, useEtcd, useMembers } from '../support/members.js';
import { LAUNCHER } from '../support/reknit-command.js';

const [etcd, reknit] = [await useEtcd(), (await useMembers(1)).named('n1')];
const [onEtcd, onReknit] = [clientAt(etcd.endpoint), clientAt(reknit.endpoint)];
const eventually = <T>(check: () => T | Promise<T>): Promise<T> => vi.waitFor(check, { timeout: 60_000, interval: 10 });
const LOST = { reason: 'lease-lost', outcome: 'refused' };
/** No renewal can be what tells the holder. */
const LONG = { ttl: 3600 };

async function causeOf(signal: AbortSignal): Promise<string> {
  if (!signal.aborted) await once(signal, 'abort');
  return signal.reason.message;
}

beforeAll(async () => void (await eventually(() => onReknit.keyspaces.create('jobs', { shards: 4, replicas: 1 }))));

describe.each<[string, KeyClient | Keyspace]>([
  ['Reknit', onReknit.prefixed('app/')],
  ['a keyspace', onReknit.keyspace('jobs')],
  ['etcd', onEtcd],
])('on %s', (_name, client) => {
  const untilQueued = (name: string, count: number) =>
    eventually(async () => expect(await client.list(`${name}/`)).toHaveLength(count));
  const clear = (name: string) => client.kv.deleteRange({ key: `${name}/`, prefix: true });

  test('a key with a ttl goes, unless it is written again without', async () => {
    const values = client.prefixed('ttl/');
    await eventually(() => values.put('kept', 'a', { ttl: 1 }));
    await values.put('kept', 'b');
    await eventually(() => values.put('put', 'a', { ttl: 1 }));
    await eventually(() => values.update('updated', () => 'a', { ttl: 1 }));
    await eventually(async () => expect((await values.list()).map(({ key }) => key)).toEqual(['kept']));
  });

  test('a fenced write works only while its lock is held', async () => {
    const lock = await client.lock('{fence}', LONG);
    const [key, { fence }] = ['{fence}-value', lock];
    expect(await client.put(key, 'a', { fence })).toBe((await client.entry(key))?.modRevision);
    expect([await client.delete(key, { fence }), await client.delete(key, { fence })]).toEqual([true, false]);
    await client.update(key, () => 'held', { fence });
    await expect(client.put(key, 'b', { fence: lock })).rejects.toThrow('lock.fence');
    await lock.release();
    await expect(client.put(key, 'late', { fence, ttl: 60 })).rejects.toMatchObject(LOST);
    await expect(client.update(key, () => 'late', { fence })).rejects.toMatchObject(LOST);
    await expect(client.delete(key, { fence })).rejects.toMatchObject(LOST);
    expect(await client.get(key)).toBe('held');
  });

  test('tryLock and a lock that times out leave the queue', async () => {
    await using held = await client.tryLock('{try}', LONG);
    expect(await client.tryLock('{try}', LONG)).toBeUndefined();
    await expect(client.lock('{try}', { ...LONG, timeoutMs: 200 })).rejects.toMatchObject({ reason: 'timeout' });
    await expect(client.tryLock('{try}', { signal: AbortSignal.abort() })).rejects.toMatchObject({ reason: 'aborted' });
    await untilQueued('{try}', 1);
    expect(held?.signal.aborted).toBe(false);
  });

  test('withLock releases after a result or an error, and reports a loss', async () => {
    await expect(client.withLock('{with}', () => Promise.reject(new Error('mine')), LONG)).rejects.toThrow('mine');
    expect(await client.withLock('{with}', () => 7, LONG)).toBe(7);
    const lost = client.withLock('{with}', ({ signal }) => clear('{with}').then(() => causeOf(signal)), LONG);
    await expect(lost).rejects.toThrow('its key was deleted');
  });

  test('a semaphore admits the next in order, whichever holder leaves', async () => {
    const semaphore = client.semaphore('{pool}', 2);
    const [first, second] = [await semaphore.acquire(LONG), await semaphore.acquire(LONG)];
    expect(await semaphore.tryAcquire(LONG)).toBeUndefined();
    await untilQueued('{pool}', 2);
    const third = semaphore.acquire(LONG);
    await untilQueued('{pool}', 3);
    const admitted = vi.fn();
    const fourth = semaphore.withPermit(admitted, LONG);
    await untilQueued('{pool}', 4);
    await first.release();
    await third;
    await untilQueued('{pool}', 3);
    expect(admitted).not.toHaveBeenCalled();
    await (await third).release();
    await fourth;
    await second.release();
  });

  test('a candidate leads again after its key is deleted, and resigns only after its work has stopped', async () => {
    const election = client.election('{lead}');
    const [tokens, leadersAtStop] = [[] as number[], [] as unknown[]];
    const work = async ({ token, signal }: Leadership): Promise<void> => {
      tokens.push(token);
      await sleep(1e6, undefined, { signal }).finally(async () => leadersAtStop.push((await election.leader())?.token));
    };
    const stop = new AbortController();
    const candidacy = election.lead('me', work, { ...LONG, signal: stop.signal });
    await eventually(() => expect(candidacy.isLeader).toBe(true));
    await clear('{lead}');
    await eventually(() => expect(tokens).toHaveLength(2));
    stop.abort();
    await candidacy.done;
    expect([leadersAtStop, candidacy.isLeader, await election.leader()]).toEqual([[undefined, tokens[1]], false, undefined]);
  });

  test('a candidate whose work fails resigns, and one that is closed while it waits leaves the queue', async () => {
    const election = client.election('{fail}');
    const work = deferred();
    const { done } = election.lead('first', () => work.promise, LONG);
    await untilQueued('{fail}', 1);
    {
      await using _waiting = election.lead('second', () => undefined, LONG);
      await untilQueued('{fail}', 2);
    }
    work.reject(new Error('mine'));
    await expect(done).rejects.toThrow('mine');
    await untilQueued('{fail}', 0);
  });

  test('a view follows its prefix, leaves out what cannot be decoded, and ends with its signal', async () => {
    const values = client.prefixed('view/', jsonCodec<number>());
    for (const key of 'abc') await values.put(key, 1);
    const [stop, onDecodeError] = [new AbortController(), vi.fn()];
    const view = await values.view('', { signal: stop.signal, onDecodeError });
    expect(Object.fromEntries(view)).toEqual({ a: 1, b: 1, c: 1 });
    const writes = Promise.all([values.delete('a'), client.put('view/b', '{'), values.put('c', 2), client.put('viewer', '3')]);
    for await (const now of view.changes()) if (now.size === 1 && now.get('c') === 2) stop.abort();
    await writes;
    expect([onDecodeError.mock.calls.length, view.signal.aborted]).toEqual([1, true]);
  });
});

test('closing the client ends a candidacy and a view without an error', async () => {
  const client = createClient({ endpoints: reknit.endpoint, timeoutMs: 60_000 });
  const candidacy = client.election('closed').lead('me', () => deferred().promise, LONG);
  await eventually(() => expect(candidacy.isLeader).toBe(true));
  for await (const _ of (await client.view('closed/')).changes()) client.close();
  await candidacy.done;
});

test('what follows goes on in a keyspace that is restored, and everything ends with one that is deleted', async () => {
  const { keyspaces } = onReknit;
  const { id } = await keyspaces.create('orders', { shards: 2, replicas: 1 });
  const orders = onReknit.keyspace('orders');
  await orders.put('key', 'before');
  const [view, lock, followed] = [await orders.view(), await orders.lock('lock', LONG), orders.follow('key')];
  const [watch, work] = [orders.watch({ key: 'key' }), vi.fn()];
  const waiter = orders.lock('lock', LONG).catch((error: Error) => error.message);
  const { done } = orders.election('lead').lead('me', work, LONG);
  await Promise.all([watch.ready, followed.next()]);
  await eventually(() => expect([view.size, work.mock.calls.length]).toEqual([4, 1]));

  await keyspaces.create('orders', { shards: 3, replicas: 1, filling: true, replaces: id });
  const next = followed.next();
  await expect(watch.next()).rejects.toThrow('restore');
  for (const cause of [await causeOf(lock.signal), await waiter]) expect(cause).toContain('restore');
  for (const shard of (await keyspaces.describe('orders')).shards) await keyspaces.fill(shard.id, { leases: [], keys: [] });
  expect(await next).toEqual({ done: false, value: undefined });
  await orders.put('key', 'after');
  expect((await followed.next()).value).toBe('after');
  await eventually(() => expect([view.get('key'), view.size, work.mock.calls.length]).toEqual(['after', 2, 2]));

  const viewed = async (): Promise<void> => {
    for await (const _ of view.changes());
  };
  const ends = [done, followed.next(), viewed()].map((end) => expect(end).rejects.toMatchObject({ code: Code.notFound }));
  await Promise.all([keyspaces.delete('orders'), ...ends]);
});

function restoreReknit(member: Member, file: string): void {
  member.erase();
  execFileSync(process.execPath, [LAUNCHER, 'restore', file, ...member.restoreWords], { stdio: 'pipe' });
}

test.each([
  ['Reknit, whose revisions jump', reknit, restoreReknit],
  ['etcd, whose revisions fall', etcd, restoreEtcd],
])(
  'after a restore of %s, a view goes back, and only locks that were held in the snapshot stay',
  async (_name, member, restore) => {
    const root = clientAt(member.endpoint);
    const client = root.prefixed('restore/');
    await client.put('key', 'saved');
    const [kept, earlier] = [await client.lock('kept', LONG), await client.lock('passed', LONG)];
    const [waiting, waitingForKept] = [client.lock('passed', LONG), client.lock('kept', LONG)];
    const view = await client.view();
    await eventually(() => expect(view.size).toBe(5));
    await writeFile(`${member.dataDirectory}.db`, root.snapshot());
    await earlier.release();
    const [passed, later] = [await waiting, await client.lock('later', LONG)];
    await client.put('key', 'lost');
    const watch = client.watch({ key: 'key' });
    await watch.ready;
    await eventually(() => expect(view.get('key')).toBe('lost'));

    await member.kill();
    restore(member, `${member.dataDirectory}.db`);
    await member.start();
    await expect(watch.next()).rejects.toMatchObject({ reason: 'compacted' });
    expect(await causeOf(later.signal)).toContain('its key is gone');
    expect(await causeOf(passed.signal)).toContain('an earlier holder');
    await eventually(() => expect(view.get('key')).toBe('saved'));
    await client.put('key', 'new', { fence: kept.fence });
    expect(kept.signal.aborted).toBe(false);
    await kept.release();
    await waitingForKept;
  },
);
