import { beforeEach, describe, expect, test, vi } from 'vitest';
import { compare, DecodeError, jsonCodec, type KeyClient } from '../../../src/index.js';
import { text, useCluster } from '../../client/cluster.js';

const cluster = await useCluster({ nodes: 1 });
const root = cluster.client();
let client: KeyClient;
let prefix = '';
let tests = 0;
beforeEach(() => {
  prefix = `test-${++tests}/`;
  client = root.prefixed(prefix);
});

describe('values', () => {
  test('are text, JSON or bytes, and undefined when they are absent', async () => {
    await client.put('text', 'grüße');
    await client.put('empty', '');
    await client.put('bytes', Uint8Array.of(0xff, 0));
    await client.putJson('json', { list: [1, null] });
    expect([await client.get('text'), await client.get('empty'), await client.get('json').json()]).toEqual([
      'grüße',
      '',
      { list: [1, null] },
    ]);
    expect([...((await client.get('bytes').bytes()) ?? [])]).toEqual([0xff, 0]);
    expect([await client.delete('text'), await client.delete('text')]).toEqual([true, false]);
    for (const read of [client.get('text'), client.get('text').json(), client.get('text').bytes()])
      expect(await read).toBeUndefined();
  });

  test('of the wrong kind are refused with the key or the cure', async () => {
    await client.put('bytes', Uint8Array.of(0xff));
    await client.put('text', 'not JSON');
    await expect(client.get('bytes')).rejects.toBeInstanceOf(DecodeError);
    await expect(client.get('text').json()).rejects.toThrow('the value of "text" cannot be decoded');
    await expect(client.put('k', { a: 1 } as never)).rejects.toThrow('use putJson');
    await expect(client.put('k', undefined as never)).rejects.toThrow(TypeError);
    await expect(client.putJson('k', undefined)).rejects.toThrow(TypeError);
  });

  test('are read and written without an unknown option, of which one warning tells', async () => {
    using warned = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
    await client.put('brief', 'a', { expires: 3, unset: undefined } as never);
    await client.update('brief', () => 'b', { expires: 3, ttl: 60 } as never);
    expect(await client.get('brief', { stale: true, linearizable: true } as never)).toBe('b');
    await client.kv.put({ key: 'brief', ttl: 3 } as never);
    await client.withLock('lock', ({ fence }) => client.delete('brief', { fence }), { timeout: 5 } as never);
    await root.leases.list({ limit: 1 } as never);
    client.watch({ key: 'brief', recursive: true } as never).close();
    expect(warned.mock.calls.map(([message]) => /ignores (\w+); it takes/.exec(`${message}`)?.[1])).toEqual([
      'expires',
      'stale',
      'ttl',
      'timeout',
      'limit',
      'recursive',
    ]);
    await client.put('brief', 'value', 5 as never);
    expect(warned.mock.lastCall[0]).toContain('put ignores a number');
  });

  test('commit a transaction only while its fence holds', async () => {
    const lock = await client.lock('committer');
    const commit = (value) => client.txn().put('fenced', value).get('fenced').commit({ fence: lock.fence });
    expect(await commit('held')).toMatchObject({ succeeded: true, values: ['held'] });
    await lock.release();
    await expect(commit('released')).rejects.toMatchObject({ reason: 'lease-lost' });
    expect(await client.get('fenced')).toBe('held');
  });

  test('name the object that was given in place of a key', async () => {
    await expect(client.list({ key: 'k', prefix: true } as never)).rejects.toThrow('not an object { key, prefix }');
  });

  test('go through the codec of their prefix', async () => {
    const ages = client.prefixed(
      'ages/',
      jsonCodec((json) => {
        if (typeof json !== 'number') throw new Error('not a number');
        return json;
      }),
    );
    const modRevision = await ages.put('ada', 36);
    await client.put('agesless', 'beside the prefix');
    expect([await ages.list(), await ages.entry('ada')]).toEqual([
      [{ key: 'ada', value: 36, modRevision }],
      { key: 'ada', value: 36, modRevision },
    ]);
    await root.put(`${prefix}ages/bob`, '"old"');
    await expect(ages.get('bob')).rejects.toMatchObject({ key: 'bob', cause: { message: 'not a number' } });
  });

  test('are updated atomically, and keep their lease', async () => {
    const counters = client.prefixed('', jsonCodec<number>());
    const lease = await client.lease();
    await counters.put('n', 0, { lease: lease.id });
    const results = await Promise.all(Array.from({ length: 10 }, () => counters.update('n', (n = 0) => n + 1)));
    expect(results.toSorted((left, right) => left - right)).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9, 10]);
    await lease.revoke();
    expect(await counters.get('n')).toBeUndefined();
  });

  test('are followed from their present state, through a deletion and a compaction', async () => {
    const followed = client.follow('k');
    const next = async () => (await followed.next()).value;
    expect(await next()).toBeUndefined();
    await client.put('k', '1');
    expect(await next()).toBe('1');
    await client.delete('k');
    expect(await next()).toBeUndefined();
    // The follower is far behind, so its watch pauses and the history that it needs is compacted.
    const large = 'x'.repeat(600_000);
    await using _sharing = client.watch({ key: 'other' });
    await _sharing.ready;
    for (let at = 0; at < 4; at++) await client.put('k', large);
    await client.kv.compact(await client.put('k', 'last'));
    let skipped = 4;
    while ((await next()) !== 'last') skipped--;
    expect(skipped).toBeGreaterThan(0);
    await followed.return?.();
  });

  test('that cannot be decoded end a follower, unless it takes the error', async () => {
    await client.put('k', new Uint8Array([0xff]));
    await expect(client.follow('k').next()).rejects.toBeInstanceOf(DecodeError);
    const followed = client.follow('k', { onDecodeError: ({ key }) => void client.put(key, 'mended') });
    expect((await followed.next()).value).toBe('mended');
    await followed.return?.();
  });
});

describe('the transaction builder', () => {
  test('runs one branch and returns what it has read', async () => {
    const claim = (owner: string) => client.txn().if(compare.absent('seat')).put('seat', owner).else().get('seat').get('none');
    expect(await claim('ada').commit()).toMatchObject({ succeeded: true, values: [] });
    expect(await claim('bob').commit()).toMatchObject({ succeeded: false, values: ['ada', undefined] });
    expect(() => claim('eve').else()).toThrow('two branches');
  });

  test('does not change a builder that is extended', async () => {
    const base = client.txn().put('a', '1');
    base.put('b', '2');
    await base.delete('c').commit();
    expect((await client.list()).map(({ key }) => key)).toEqual(['a']);
  });
});

describe('a prefixed client', () => {
  test('reaches no key outside its prefix, even with an open range', async () => {
    const inner = client.prefixed('b/');
    for (const key of ['a', 'b/1', 'b/2', 'b0', 'c']) await client.put(key, key);
    const everything = { key: '\0', rangeEnd: '\0' };
    expect((await inner.kv.range(everything)).kvs.map(({ key }) => text(key))).toEqual(['1', '2']);
    expect((await inner.kv.range({ key: '1', rangeEnd: '2' })).count).toBe(1);
    const { responses } = await inner.kv.txn({
      success: [{ txn: { success: [{ deleteRange: { ...everything, prevKv: true } }] } }],
    });
    expect(responses[0].responseTxn?.responses[0].responseDeleteRange?.prevKvs.map(({ key }) => text(key))).toEqual(['1', '2']);
    expect((await root.list(prefix)).map(({ value }) => value)).toEqual(['a', 'b0', 'c']);
  });

  test('watches its own keys by their short names', async () => {
    await client.put('k', 'old');
    await using watch = client.watch({ key: '', prefix: true, prevKv: true });
    await watch.ready;
    await root.put('outside', 'v');
    await root.put(`${prefix}k`, 'new');
    const { value } = await watch.next();
    expect(value?.events.map(({ kv, prevKv }) => [text(kv.key), text(prevKv?.key)])).toEqual([['k', 'k']]);
  });

  test('has locks of its own, whose fences work in every view', async () => {
    await using _sameName = await root.lock('job');
    const lock = await client.lock('job');
    const fenced = () =>
      Promise.all(
        [root, client, root.prefixed('other/')].map(async (view) => (await view.txn().if(lock.fence).commit()).succeeded),
      );
    expect([lock.name, await fenced()]).toEqual([`${prefix}job`, [true, true, true]]);
    await lock.release();
    expect(await fenced()).toEqual([false, false, false]);
  });
});

test('a client reports each change of its connection once', async () => {
  const [node] = cluster.nodes;
  const observed = cluster.client();
  const events: string[] = [];
  for (const type of ['connected', 'disconnected'] as const)
    observed.on(type, ({ endpoint }) => events.push(`${type} ${endpoint}`));
  observed.on('connected', () => events.push('removed'))();
  await observed.get('k');
  await node.kill();
  await expect(observed.get('k', { timeoutMs: 100 })).rejects.toThrow();
  await node.start();
  await observed.get('k');
  expect(events).toEqual(['connected', 'disconnected', 'connected'].map((type) => `${type} ${node.endpoint}`));
  expect(() => observed.on('connect' as never, () => undefined)).toThrow("one of 'connected', 'disconnected'");
});
