// A cluster whose live keys fill its quota. It still serves reads, so only the alarm shows that its clients fail.
import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';
import { createClient } from '@reknit/client';
import { expect, test } from 'vitest';
import { requireShape } from '../support/json-shapes.js';
import { listenOnLoopback } from '../support/listen.js';
import { freePortBlock } from '../support/ports.js';
import { COMMAND_PACE, useBench } from '../support/reknit-command.js';

const KINDS = [
  { keyspace: 'default', condition: 'store', effect: 'the store refuses writes', cure: /alarm disarm$/ },
  { keyspace: 'orders', condition: 'keyspace/orders', effect: 'writes are refused in orders/', cure: /keyspace disarm orders/ },
];
const KEYSPACES = { orders: { shards: 2, replicas: 1 } };

test.each(KINDS)(
  'a full quota in $keyspace is named in the status and paged, and is resolved only when writes work',
  async (kind) => {
    const { keyspace, condition, effect, cure } = kind;
    const bench = useBench();
    const pages: { text: string; resolved?: boolean }[] = [];
    const pager = createServer(async (request, response) => response.end(void pages.push(await json(request))));
    const pagerPort = await listenOnLoopback(pager);
    const clientPort = await freePortBlock();
    const up = async (quota: string) => {
      const webhook = `http://127.0.0.1:${pagerPort}/`;
      const file = {
        cluster: { nodes: 1, clientPort, quota, keyspaces: keyspace === 'default' ? undefined : KEYSPACES },
        pages: [{ webhook, resolved: true }],
      };
      bench.write('reknit.yaml', file);
      await bench.begin();
    };
    const status = async () => JSON.parse((await bench.command('status', '--json')).output);
    await up('1MiB');
    await using client = createClient({ endpoints: `127.0.0.1:${clientPort}`, keyspace, timeoutMs: 60_000 });
    let keys = 0;
    const put = () => client.kv.put({ key: `{key}-${keys++}`, value: 'x'.repeat(100_000) }).then(() => 'stored', String);

    // The agent disarms the alarm once, so the client has to go on trying.
    await expect.poll(async () => [await put(), pages.length], { interval: 200 }).toEqual([expect.stringContaining('space'), 1]);
    expect(pages[0].text).toContain(`its quota or its disk is full, so ${effect}`);
    const full = await status();
    requireShape('status', full);
    expect(full.conditions).toEqual(
      expect.arrayContaining([
        expect.objectContaining({ id: condition, state: 'degraded', refusesWrites: true }),
        expect.objectContaining({
          id: 'member/n1',
          reason: expect.stringContaining('cluster.quota'),
          next: expect.stringMatching(cure),
        }),
      ]),
    );

    await bench.command('down');
    await up('1GiB');
    await expect
      .poll(async () => (await status()).conditions.find(({ id }) => id === 'member/n1').state, COMMAND_PACE)
      .toMatch(/ok|degraded/);
    const announced = pages.filter(({ resolved }) => resolved).length;
    expect([announced, await put()]).not.toEqual([1, expect.stringContaining('space')]);
    if (keyspace === 'default') await client.maintenance.disarmNoSpace();
    else requireShape('keyspace', JSON.parse((await bench.command('keyspace', 'disarm', keyspace, '--json')).output));
    await expect.poll(() => pages.at(-1).resolved).toBe(true);
    expect(await put()).toBe('stored');
    await expect.poll(async () => (await status()).health, COMMAND_PACE).toBe('healthy');
  },
);

test('the agent heals one group after the other whose history fills its quota, and the others keep their history', async () => {
  const bench = useBench();
  const clientPort = await freePortBlock();
  const keyspaces = { orders: { shards: 1, replicas: 1 }, users: { shards: 1, replicas: 1 } };
  bench.write('reknit.yaml', { cluster: { nodes: 1, clientPort, quota: '2MiB', keyspaces } });
  await bench.begin();
  await using client = createClient({ endpoints: `127.0.0.1:${clientPort}`, timeoutMs: 60_000 });
  const groups = [client.keyspace('orders').kv, client.kv, client.keyspace('users').kv];
  const firsts = await Promise.all(groups.map((kv) => kv.put({ key: 'report', value: 'first' })));
  for (const kv of groups) await kv.put({ key: 'report', value: 'second' });
  for (const [at, kv] of groups.entries()) {
    expect((await kv.range({ key: 'report', revision: firsts[at].header.revision })).count).toBe(1);
    const put = () => kv.put({ key: 'report', value: 'x'.repeat(200_000) }).then(() => 'stored', String);
    await expect.poll(put, { interval: 1 }).toContain('space');
    await expect.poll(put, { interval: 200 }).toBe('stored');
  }
});
