// Sharded keyspaces with real processes.
import { beforeEach, expect, test } from 'vitest';
import { createClient } from '../../../packages/client/src/index.js';
import { jsonLines } from '../../support/json-shapes.js';
import { freePortBlock, freePorts } from '../../support/ports.js';
import { useBenchForEach } from '../../support/reknit-command.js';

const bench = useBenchForEach();
beforeEach(() => {
  bench.environment = { TMPDIR: bench.directory };
});

test('a loss, two joins and a drain under load cost no write, and move only the necessary replicas', async () => {
  const ended = await bench.command('demo', '--shards', '--seconds', '1', '--json');
  expect(ended, ended.output + ended.errors).toMatchObject({ code: 0 });
  const lines = jsonLines('demo', ended.output);
  // 48 replicas lie on five members, and on six after the second join.
  const [fifth, sixth] = [expect.toBeOneOf([9, 10]), expect.toBeOneOf([7, 8, 9])];
  expect(lines.at(-1)).toMatchObject({
    objections: [],
    changes: [
      { what: 'lost', moved: fifth },
      { what: 'added', moved: fifth },
      { what: 'added', moved: 8 },
      { what: 'drained', moved: sixth },
    ],
  });
  expect(bench.processes()).toEqual([]);
});

test('a keyspace is in the gateway and the metrics after a restart', async () => {
  const port = await freePortBlock();
  const url = `http://127.0.0.1:${port}`;
  const during = async (work: () => Promise<void> | void): Promise<void> => {
    const running = await bench.begin('--data', 'c', '--nodes', '1', '--client-port', `${port}`);
    await work();
    expect(bench.run('down').code).toBe(0);
    await running.ended();
  };
  const create = (name: string) => bench.run('keyspace', 'create', name, '--shards', '2', '--replicas', '1');

  await during(async () => {
    expect(create('orders').code).toBe(0);
    await using client = createClient({ endpoints: url, timeoutMs: 60_000 });
    await client.keyspace('orders').put('tea', 'green');
  });
  await during(async () => {
    expect(create('more').code).toBe(0);
    const body = JSON.stringify({ key: btoa('tea') });
    const range = async (headers = {}) => (await fetch(`${url}/v3/kv/range`, { method: 'POST', headers, body })).text();
    expect(await range({ 'Grpc-Metadata-Reknit-Keyspace': 'orders' })).toContain(btoa('green'));
    expect(await range()).not.toContain('kvs');
    expect(await (await fetch(`${url}/metrics`)).text()).toContain('reknit_is_leader{keyspace="orders/1"} 1');
  });
});

test("a keyspace's own listener serves only that keyspace, advertises itself, and counts in the metrics", async () => {
  const [main, peer, own] = (await freePorts(3)).map((port) => `http://127.0.0.1:${port}`);
  const urls = [`--listen-client-urls=${main}`, `--listen-peer-urls=${peer}`, `--listen-keyspace=orders=${own}`];
  bench.start('node', `--data-dir=${bench.path('n')}`, ...urls);
  await using client = createClient({ endpoints: main!, timeoutMs: 60_000 });
  await client.keyspaces.create('orders', { shards: 2, replicas: 1 });
  await using unchanged = createClient({ endpoints: own!, timeoutMs: 60_000 });
  await unchanged.put('tea', 'green');
  expect([await client.keyspace('orders').get('tea'), await client.get('tea')]).toEqual(['green', undefined]);
  expect((await unchanged.cluster.memberList()).members.map(({ clientURLs }) => clientURLs)).toEqual([[own]]);
  await using system = createClient({ endpoints: own!, keyspace: '_system' });
  await expect(system.get('any')).rejects.toThrow('orders');
  expect(await (await fetch(`${main}/metrics`)).text()).toMatch(/grpc_server_started_total\{.*"Put"\} 1\n/);
});
