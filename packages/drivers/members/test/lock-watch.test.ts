import { utf8Encode } from '@reknit/base';
import { beforeEach, describe, expect, it } from 'vitest';
import { type LockClient, LockWatch } from '../src/etcd/lock-watch.js';
import { GroupLocks } from '../src/node/group-locks.js';

interface Lease {
  readonly granted: number;
  renewedAt: number;
  readonly keys: readonly string[];
}

let now: number;
let leases: Map<bigint, Lease>;
/** In the order in which they were made. */
let keys: string[];
let asked: number;
let watch: LockWatch;

const client = {
  leases: {
    list: async () => ({ leases: [...leases.keys()].map((ID) => ({ ID })) }),
    timeToLive: async (ID: bigint) => {
      asked++;
      const { granted, renewedAt, keys: attached } = leases.get(ID)!;
      const TTL = Math.ceil(granted - (now - renewedAt) / 1000);
      return { ID, TTL, grantedTTL: granted, keys: attached.map((key) => utf8Encode(key)) };
    },
    revoke: async (id: bigint) => {
      keys = keys.filter((key) => !leases.get(id)!.keys.includes(key));
      leases.delete(id);
    },
  },
  kv: {
    range: async ({ key }: { key: string }) => ({
      kvs: keys.flatMap((each, at) => (each.startsWith(key) ? [{ key: utf8Encode(each), createRevision: at + 1 }] : [])),
    }),
  },
} as unknown as LockClient;

beforeEach(() => {
  now = 0;
  leases = new Map();
  keys = [];
  asked = 0;
  watch = new LockWatch({ now: () => now, withClient: (use) => use(client) });
});

function compete(id: bigint, granted: number, name = 'jobs/nightly'): void {
  const key = `${name}/${id.toString(16)}`;
  leases.set(id, { granted, renewedAt: now, keys: [key] });
  keys.push(key);
}

async function pass(seconds: number, renewing: readonly bigint[]): Promise<void> {
  for (const end = now + seconds * 1000; now < end;) {
    now += 15_000;
    for (const id of renewing) leases.get(id)!.renewedAt = now - 5000;
    await watch.look();
  }
}

describe('the holder of a lock that others wait for', () => {
  it('works as long as it renews its lease', async () => {
    compete(0xan, 300);
    compete(0xbn, 300);
    await pass(1800, [0xan, 0xbn]);
    expect(watch.contended).toMatchObject([
      { key: 'jobs/nightly', holder: 'lease a', holderState: 'busy', waiters: 1, epoch: 1 },
    ]);
    expect(await watch.foresee()).toEqual({ kind: 'refused', reason: 'no lock has a holder that is gone' });
  });

  it('is gone when it has ceased to for half of the lease; then the next one is given the lock', async () => {
    compete(0xan, 300);
    compete(0xbn, 300);
    await pass(60, [0xan, 0xbn]);
    await pass(120, [0xbn]);
    expect(watch.contended).toMatchObject([{ holderState: 'busy' }]);
    await pass(60, [0xbn]);
    expect(watch.contended).toMatchObject([{ holderState: 'gone', holder: 'lease a' }]);
    // An incident keeps it, and is written as JSON.
    expect(JSON.parse(JSON.stringify(watch.contended))).toEqual(watch.contended);
    const foresight = await watch.foresee();
    expect(foresight).toMatchObject({
      kind: 'possible',
      blastRadius: 'jobs/nightly goes from lease a to the next of 1',
      grounds: 'a@1',
    });
    expect(await watch.revoke('b@2')).toEqual([]);
    expect(await watch.revoke('a@1')).toEqual(['jobs/nightly from lease a']);
    expect(keys).toEqual(['jobs/nightly/b']);
    expect(watch.contended).toEqual([]);
  });

  it('that never renewed may have taken it for exactly that time: nobody knows, and nothing is taken', async () => {
    compete(0xan, 3600);
    compete(0xbn, 300);
    await pass(1800, [0xbn]);
    expect(watch.contended).toMatchObject([{ holderState: 'unknown' }]);
    expect(await watch.revoke('a@1')).toEqual([]);
  });
});

describe('what is no lock that could leak', () => {
  it('a lease that ends by itself within a minute is asked about once', async () => {
    compete(0xan, 10);
    compete(0xbn, 10);
    await pass(150, [0xan, 0xbn]);
    expect([asked, watch.contended]).toEqual([2, []]);
  });

  it('a lock for which nobody waits, and keys that are not named after their lease', async () => {
    compete(0xan, 300);
    leases.set(0xcn, { granted: 300, renewedAt: 0, keys: ['services/web-1'] });
    keys.push('services/web-1', 'services/web-2');
    await pass(150, [0xan, 0xcn]);
    expect(watch.contended).toEqual([]);
  });
});

it('A leaked lock in a shard is named with its shard, and revoked only there', async () => {
  const empty = { leases: { list: async () => ({ leases: [] }) } } as unknown as LockClient;
  const locks = new GroupLocks({ now: () => now, withClient: (group, use) => use(group === 'orders/1' ? client : empty) });
  const groups = ['default', 'orders/0', 'orders/1'];
  compete(0xan, 300);
  compete(0xbn, 300);
  for (let look = 0; look < 16; look++) {
    await pass(15, look < 4 ? [0xan, 0xbn] : [0xbn]);
    locks.lookIfDue(groups);
    await new Promise(setImmediate);
  }
  expect(locks.contended(groups)).toMatchObject([{ key: 'orders/1:jobs/nightly', holderState: 'gone' }]);
  expect(await locks.foresee()).toMatchObject({ kind: 'possible', grounds: 'orders/1:a@1' });
  expect(await locks.revoke('a@1,orders/0:a@1')).toEqual([]);
  expect(await locks.revoke('orders/1:a@1')).toEqual(['orders/1:jobs/nightly from lease a']);
  expect(keys).toEqual(['jobs/nightly/b']);
});
