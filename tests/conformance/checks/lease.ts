import { expect } from 'vitest';
import { type Checks, eventually, FAR, NO_LEASE, precondition, refused } from '../probe.js';

export function leaseChecks({ check, ownServers }: Checks): void {
  check('the server chooses a positive ID and grants the time that was asked for', async (t) => {
    const { ID, TTL } = await t.call('LeaseGrant', { TTL: 77 });
    t.revokeAfterwards(ID);
    expect([BigInt(ID) > 0n, TTL]).toEqual([true, 77]);
  });
  check('the client can choose an ID, but not one that exists', async (t) => {
    const request = { ID: Date.now(), TTL: 60 };
    expect(await t.call('LeaseGrant', request)).toMatchObject(request);
    t.revokeAfterwards(request.ID);
    await refused(t.call('LeaseGrant', request), precondition('lease already exists'));
  });
  check('the longest time is nine billion seconds', async (t) => {
    await t.lease(9e9);
    await refused(t.lease(9e9 + 1), 'OUT_OF_RANGE etcdserver: too large lease TTL');
  });
  ownServers.check('a short time is raised to two seconds', async (t) => {
    expect((await t.call('LeaseGrant', { TTL: 1 })).TTL).toBe(2);
  });
  check('each keep-alive gets one answer, with the time 0 for an unknown lease', async (t) => {
    const ID = await t.lease(90);
    // An older etcd's leader answers from what it has applied, which can be behind this member for a moment.
    await eventually(async () => expect((await t.call('LeaseTimeToLive', { ID })).grantedTTL).toBe(90));
    const stream = t.stream('LeaseKeepAlive').send({ ID }).send({ ID: FAR }).send({ ID });
    expect([await stream.next(), await stream.next(), await stream.next()]).toMatchObject([
      { ID, TTL: 90 },
      { ID: FAR, TTL: 0 },
      { ID, TTL: 90 },
    ]);
  });
  check('the keep-alive stream ends well when the client closes its side', async (t) => {
    const stream = t.stream('LeaseKeepAlive').send({ ID: await t.lease() });
    await stream.halfClose().next();
    await expect(stream.next()).rejects.toThrow(/^OK/);
  });
  check('an unknown lease cannot be revoked', (t) => refused(t.call('LeaseRevoke', { ID: FAR }), NO_LEASE));
  check('a revocation deletes all attached keys in one revision', async (t) => {
    const lease = await t.lease();
    for (const name of 'ab') await t.put(name, 'v', { lease });
    const revision = await t.put('c');
    expect((await t.call('LeaseRevoke', { ID: lease })).header.revision).toBe(revision + 1);
    expect(await t.names()).toBe('c');
  });
  check('granting and revoking a lease without keys leaves the revision as it is', async (t) => {
    const revision = await t.put('a');
    expect((await t.call('LeaseRevoke', { ID: await t.lease() })).header.revision).toBe(revision);
  });
  check('the time to live comes with the granted time, and with the keys if they are asked for', async (t) => {
    const ID = await t.lease(500);
    await t.put('a', 'v', { lease: ID });
    // The leader answers from what it has applied, which can be behind this member for a moment.
    await eventually(async () => expect((await t.call('LeaseTimeToLive', { ID, keys: true })).keys).toEqual([t.key('a')]));
    const response = await t.call('LeaseTimeToLive', { ID });
    expect(response).toMatchObject({ ID, grantedTTL: 500, keys: [] });
    expect(response.TTL).toSatisfy((left: number) => left > 400 && left <= 500);
  });
  check('the time to live of an unknown lease is -1', async (t) => {
    expect(await t.call('LeaseTimeToLive', { ID: FAR })).toMatchObject({ ID: FAR, TTL: -1 });
  });
  check('the list holds the leases that exist', async (t) => {
    const [kept, revoked] = [await t.lease(), await t.lease()];
    await t.call('LeaseRevoke', { ID: revoked });
    const ids = (await t.call('LeaseLeases')).leases.map(({ ID }) => ID);
    expect([ids.includes(kept), ids.includes(revoked)]).toEqual([true, false]);
  });
  check('a lease expires with its keys, and not before its time', async (t) => {
    const stream = await t.watch({ ...t.all, filters: ['NOPUT'] });
    const start = performance.now();
    const ID = await t.lease(3);
    await t.put('a', 'v', { lease: ID });
    expect((await stream.next()).events).toMatchObject([{ type: 'DELETE' }]);
    expect(performance.now() - start).toBeGreaterThanOrEqual(3000);
    await refused(t.put('a', 'v', { lease: ID }), NO_LEASE);
  });
}
