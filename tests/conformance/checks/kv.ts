import { expect } from 'vitest';
import { type Checks, FAR, FUTURE, invalid, NO_LEASE, outcome, type Probe, refused } from '../probe.js';

const KIB = 1024;

/** Each sort target gives these three keys another order. Returns the revision of the first of six writes. */
async function fill(t: Probe): Promise<number> {
  const first = await t.put('b', '0');
  for (const [name, value] of ['c0', 'a0', 'c0', 'c1', 'b3']) await t.put(name!, value);
  return first;
}

export function kvChecks(checks: Checks): void {
  rangeChecks(checks);
  rangeStreamChecks(checks);
  writeChecks(checks);
  const { check, since } = checks;

  check('a header names the cluster, the member, the term and the revision', async (t) => {
    const revision = await t.put('a');
    const { header } = await t.call('Range', t.all);
    expect(header.revision).toBe(revision);
    for (const field of ['cluster_id', 'member_id', 'raft_term']) expect(header[field], field).not.toBe(0);
  });
  check('a request that requires a leader is served while there is one', (t) => t.call('Range', t.all, { hasleader: 'true' }));
  check('a request above 1.5 MiB is too large', (t) =>
    refused(t.put('a', 'x'.repeat(1600 * KIB)), invalid('request is too large')),
  );
  check('a request above 2 MiB is refused by gRPC', async (t) => {
    expect(await outcome(t.put('a', 'x'.repeat(2100 * KIB)))).toMatch(/^RESOURCE_EXHAUSTED .*received message larger than max/);
  });
  for (const field of ['sort_order', 'sort_target']) {
    since('3.6').check(`an unknown ${field} is refused`, (t) =>
      refused(t.call('Range', { ...t.all, [field]: 9 }), invalid('invalid sort option')),
    );
  }
  for (const method of ['Range', 'Put', 'DeleteRange']) {
    check(`${method} needs a key`, (t) => refused(t.call(method), invalid('key is not provided')));
  }
}

function rangeStreamChecks({ since }: Checks): void {
  const { check } = since('3.7');
  check('RangeStream gives what Range gives, with the header and the count at its end', async (t) => {
    for (let at = 10; at < 40; at++) await t.put(`k${at}`, 'x'.repeat(20 * KIB));
    for (const options of [{}, { limit: 25 }, { count_only: true }, { keys_only: true }, { sort_order: 'ASCEND' }]) {
      const request = { ...t.all, ...options };
      const stream = t.stream('RangeStream').send(request).halfClose();
      const parts = [];
      while (parts.at(-1)?.header?.revision === undefined) parts.push((await stream.next()).range_response);
      await expect(stream.next()).rejects.toThrow(/^OK/);
      expect({ ...parts.at(-1), kvs: parts.flatMap(({ kvs }) => kvs) }).toEqual(await t.call('Range', request));
    }
  });
  for (const [options, what] of [
    [{ sort_order: 'DESCEND' }, 'custom sort orders'],
    [{ min_mod_revision: 1 }, 'revision filters'],
  ] as const) {
    check(`RangeStream refuses ${what}`, (t) =>
      refused(
        t
          .stream('RangeStream')
          .send({ ...t.all, ...options })
          .halfClose()
          .next(),
        `UNIMPLEMENTED RangeStream does not support ${what}`,
      ),
    );
  }
}

function rangeChecks({ check }: Checks): void {
  const SELECTIONS: [string, (first: number) => object, string, boolean?][] = [
    ['keys ascend by default', () => ({}), 'a b c'],
    ['keys can descend', () => ({ sort_order: 'DESCEND' }), 'c b a'],
    ['sorting by version ascends by default', () => ({ sort_target: 'VERSION' }), 'a b c'],
    ['sorting by version can descend', () => ({ sort_target: 'VERSION', sort_order: 'DESCEND' }), 'c b a'],
    ['sorting by creation', () => ({ sort_target: 'CREATE' }), 'b c a'],
    ['sorting by modification', () => ({ sort_target: 'MOD', sort_order: 'DESCEND' }), 'b c a'],
    ['sorting by value', () => ({ sort_target: 'VALUE', sort_order: 'ASCEND' }), 'a c b'],
    ['a limit cuts the keys and not the count', () => ({ limit: 2 }), 'a b', true],
    ['a limit that cuts nothing leaves `more` unset', () => ({ limit: 3 }), 'a b c'],
    ['a limit applies after sorting', () => ({ limit: 1, sort_order: 'DESCEND' }), 'c', true],
    ['a limit applies after filtering', (first) => ({ limit: 1, min_mod_revision: first + 3 }), 'b', true],
    ['min_mod_revision filters', (first) => ({ min_mod_revision: first + 4 }), 'b c'],
    ['max_mod_revision filters', (first) => ({ max_mod_revision: first + 4 }), 'a c'],
    ['min_create_revision filters', (first) => ({ min_create_revision: first + 1 }), 'a c'],
    ['max_create_revision filters', (first) => ({ max_create_revision: first + 1 }), 'b c'],
    ['count_only returns no keys', () => ({ count_only: true }), ''],
    ['a negative revision means the newest', () => ({ revision: -1 }), 'a b c'],
    ['a serializable read sees what the same member wrote', () => ({ serializable: true }), 'a b c'],
  ];
  for (const [name, request, names, more = false] of SELECTIONS) {
    check(name, async (t) => {
      const response = await t.call('Range', { ...t.all, ...request(await fill(t)) });
      expect([t.namesOf(response.kvs), response.count, response.more]).toEqual([names, 3, more]);
    });
  }

  for (const [name, key, end, names] of [
    ['without range_end one key is read', 'b', undefined, 'b'],
    ['range_end is not part of the range', 'a', 'c', 'a b'],
    ['a range that ends at its key is empty', 'b', 'b', ''],
    ['a range that ends before its key is empty', 'c', 'a', ''],
  ] as const) {
    check(name, async (t) => {
      await fill(t);
      expect(t.namesOf((await t.call('Range', { key: t.key(key), range_end: end && t.key(end) })).kvs)).toBe(names);
    });
  }
  check('a range_end of one zero byte means every key from the first on', async (t) => {
    await fill(t);
    expect(t.namesOf((await t.call('Range', { key: t.key('b'), range_end: '\0', limit: 2 })).kvs)).toBe('b c');
  });
  check('a zero byte as key and range_end means every key', async (t) => {
    const everything = { key: '\0', range_end: '\0', keys_only: true, min_create_revision: await fill(t) };
    expect(t.namesOf((await t.call('Range', everything)).kvs)).toBe('a b c');
  });
  check('keys and values are bytes, ordered without sign', async (t) => {
    for (const name of ['\xff', '\x7f', '\0']) await t.put(name, name);
    expect((await t.call('Range', t.all)).kvs.map(({ value }) => value)).toEqual(['\0', '\x7f', '\xff']);
  });
  check('keys_only leaves out the value, since etcd 3.7 perhaps the lease, and nothing else', async (t) => {
    const lease = await t.lease();
    await t.put('a', 'v', { lease });
    expect(await t.get('a', { keys_only: true })).toEqual({
      ...(await t.get('a')),
      value: '',
      lease: expect.toBeOneOf([lease, 0]),
    });
  });
  check('an old revision is read as it was, under a header with the current one', async (t) => {
    const first = await fill(t);
    expect(await t.call('Range', { ...t.all, revision: first })).toMatchObject({
      header: { revision: first + 5 },
      count: 1,
      kvs: [{ key: t.key('b'), value: '0', version: 1 }],
    });
  });
  check('a future revision cannot be read', (t) => refused(t.get('a', { revision: FAR }), FUTURE));
}

function writeChecks({ check }: Checks): void {
  check('a put keeps the creation and raises the revision and the version', async (t) => {
    const first = await t.put('a', '1');
    expect(await t.put('a', '2')).toBe(first + 1);
    const expected = { key: t.key('a'), value: '2', create_revision: first, mod_revision: first + 1, version: 2, lease: 0 };
    expect(await t.get('a')).toEqual(expected);
  });
  check('a deleted key starts again at version 1', async (t) => {
    await t.put('a');
    await t.delete('a');
    const revision = await t.put('a');
    expect(await t.get('a')).toMatchObject({ create_revision: revision, version: 1 });
  });
  check('a put returns the previous value if there is one and it is asked for', async (t) => {
    const previous = async (value: string, prev_kv: boolean) =>
      (await t.call('Put', { key: t.key('a'), value, prev_kv })).prev_kv;
    expect(await previous('1', true)).toBeUndefined();
    expect(await previous('2', false)).toBeUndefined();
    expect(await previous('3', true)).toMatchObject({ value: '2', version: 2 });
  });
  check('ignore_value keeps the value', async (t) => {
    const lease = await t.lease();
    await t.put('a', 'kept');
    await t.put('a', '', { ignore_value: true, lease });
    expect(await t.get('a')).toMatchObject({ value: 'kept', lease, version: 2 });
  });
  check('ignore_lease keeps the lease, and a put without a lease detaches it', async (t) => {
    const lease = await t.lease();
    await t.put('a', '1', { lease });
    await t.put('a', '2', { ignore_lease: true });
    expect(await t.get('a')).toMatchObject({ value: '2', lease });
    await t.put('a', '3');
    await t.call('LeaseRevoke', { ID: lease });
    expect(await t.get('a')).toMatchObject({ value: '3', lease: 0 });
  });
  for (const [name, request, expected] of [
    ['ignore_value with a value', { ignore_value: true, value: 'v' }, invalid('value is provided')],
    ['ignore_lease with a lease', { ignore_lease: true, lease: FAR }, invalid('lease is provided')],
    ['ignore_value for a missing key', { ignore_value: true }, invalid('key not found')],
    ['ignore_lease for a missing key', { ignore_lease: true }, invalid('key not found')],
    ['a put with an unknown lease', { lease: FAR }, NO_LEASE],
  ] as const) {
    check(`${name} is refused`, (t) => refused(t.put('a', '', request), expected));
  }
  check('a range is deleted in one revision, with its count and the previous values', async (t) => {
    const first = await fill(t);
    expect(await t.call('DeleteRange', { key: t.key('a'), range_end: t.key('c'), prev_kv: true })).toMatchObject({
      header: { revision: first + 6 },
      deleted: 2,
      prev_kvs: [{ value: '0' }, { value: '3' }],
    });
    expect(await t.names()).toBe('c');
  });
  check('deleting nothing leaves the revision as it is', async (t) => {
    const revision = await t.put('a');
    expect(await t.call('DeleteRange', { key: t.key('b') })).toMatchObject({ header: { revision }, deleted: 0 });
  });
}
