import { expect } from 'vitest';
import type { Message, Stream } from '../client.js';
import { type Checks, eventually, FAR, outcome, type Probe, refused } from '../probe.js';

const keyOf = (t: Probe, lease: number | string): string => t.key(`x/${BigInt(lease).toString(16)}`);
const keyCount = async (t: Probe): Promise<number> => (await t.call('Range', t.all)).count;

/** Starts a call that has to wait, and returns when its key is in the queue. */
async function enqueue(t: Probe, method: string, more = {}): Promise<{ call: Stream; key: string; lease: number | string }> {
  const [lease, before] = [await t.lease(), await keyCount(t)];
  const call = t.stream(method).send({ name: t.key('x'), lease, ...more });
  call.halfClose();
  await eventually(async () => expect(await keyCount(t)).toBe(before + 1));
  return { call, key: keyOf(t, lease), lease };
}

export function lockChecks({ check, since }: Checks): void {
  const lock = async (t: Probe, lease: number | string): Promise<string> =>
    (await t.call('Lock', { name: t.key('x'), lease })).key;

  check('the key of a lock is its name and the lease in hexadecimal, and Unlock deletes it', async (t) => {
    const lease = await t.lease();
    const key = await lock(t, lease);
    expect((await t.call('Range', t.all)).kvs).toMatchObject([{ key: keyOf(t, lease), lease }]);
    await t.call('Unlock', { key });
    expect(await keyCount(t)).toBe(0);
  });
  check('the holder can lock again', async (t) => {
    const lease = await t.lease();
    expect(await lock(t, lease)).toBe(await lock(t, lease));
  });
  check('without a lease the server grants one of 60 seconds', async (t) => {
    const { lease } = (await t.call('Range', { key: await lock(t, 0) })).kvs[0];
    t.revokeAfterwards(lease);
    expect((await t.call('LeaseTimeToLive', { ID: lease })).grantedTTL).toBe(60);
  });
  check('an unknown lease is refused', (t) => refused(lock(t, FAR), 'UNKNOWN etcdserver: requested lease not found'));
  check('waiters get the lock in order, after an unlock or a revocation', async (t) => {
    const key = await lock(t, await t.lease());
    const [second, third] = [await enqueue(t, 'Lock'), await enqueue(t, 'Lock')];
    const unlocked = (await t.call('Unlock', { key })).header.revision;
    expect(await second.call.next()).toMatchObject({ key: second.key, header: { revision: unlocked } });
    const revoked = (await t.call('LeaseRevoke', { ID: second.lease })).header.revision;
    expect(await third.call.next()).toMatchObject({ key: third.key, header: { revision: revoked } });
  });
  check('a waiter that gives up leaves the queue', async (t) => {
    await lock(t, await t.lease());
    (await enqueue(t, 'Lock')).call.cancel();
    await eventually(async () => expect(await keyCount(t)).toBe(1));
  });
  since('3.5').check('a waiter whose lease has ended does not get the lock', async (t) => {
    const key = await lock(t, await t.lease());
    const waiter = await enqueue(t, 'Lock');
    await t.call('LeaseRevoke', { ID: waiter.lease });
    await t.call('Unlock', { key });
    expect(await outcome(waiter.call.next())).toBe('UNKNOWN mutex: session is expired');
  });
}

export function electionChecks({ check }: Checks): void {
  const campaign = async (t: Probe, value: string): Promise<Message> =>
    (await t.call('Campaign', { name: t.key('x'), lease: await t.lease(), value })).leader;
  const leading = async (t: Probe): Promise<Message> => (await t.call('Leader', { name: t.key('x') })).kv;

  check('the first candidate leads', async (t) => {
    const { name, key, rev, lease } = await campaign(t, 'first');
    expect([name, key]).toEqual([t.key('x'), keyOf(t, lease)]);
    expect(await leading(t)).toMatchObject({ key, value: 'first', create_revision: rev, lease });
  });
  check('without a candidate there is no leader', (t) => refused(leading(t), 'UNKNOWN election: no leader'));
  check('the leader proclaims a value, and a former leader cannot', async (t) => {
    const leader = await campaign(t, 'first');
    await t.call('Proclaim', { leader, value: 'news' });
    expect((await leading(t)).value).toBe('news');
    await t.call('Resign', { leader });
    await refused(t.call('Proclaim', { leader, value: 'late' }), 'UNKNOWN election: not leader');
  });
  check('the next candidate leads when the leader resigns', async (t) => {
    const leader = await campaign(t, 'first');
    const next = await enqueue(t, 'Campaign', { value: 'second' });
    expect((await leading(t)).value).toBe('first');
    await t.call('Resign', { leader });
    expect((await next.call.next()).leader.key).toBe(next.key);
    expect((await leading(t)).value).toBe('second');
  });
  check('an observer sees each value and each leader', async (t) => {
    const leader = await campaign(t, 'first');
    const observer = t.stream('Observe').send({ name: t.key('x') });
    expect((await observer.halfClose().next()).kv.value).toBe('first');
    await t.call('Proclaim', { leader, value: 'news' });
    expect((await observer.next()).kv.value).toBe('news');
    await t.call('Resign', { leader });
    await campaign(t, 'second');
    expect((await observer.next()).kv.value).toBe('second');
  });
  for (const method of ['Proclaim', 'Resign']) {
    check(`${method} needs the leader's key`, (t) => refused(t.call(method), 'UNKNOWN "leader" field must be provided'));
  }
}
