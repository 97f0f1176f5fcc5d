// Sharded keyspaces under an agent, with real processes.
import { rmSync } from 'node:fs';
import type { HealthCondition } from '@reknit/health';
import type { Incident } from '@reknit/model';
import type { ReplicaComparison } from '@reknit/repair';
import { beforeEach, expect, test } from 'vitest';
import { createClient } from '../../packages/client/src/index.js';
import { requireShape } from '../support/json-shapes.js';
import { freePortBlock } from '../support/ports.js';
import { expectFailure, useBenchForEach } from '../support/reknit-command.js';

const bench = useBenchForEach();
beforeEach(() => {
  bench.environment = { TMPDIR: bench.directory };
});

const PATIENTLY = { timeout: 120_000, interval: 1000 };

function conditionOf(id: string): HealthCondition | undefined {
  const status = bench.json<{ conditions: HealthCondition[] }>('status');
  requireShape('status', status);
  return status.conditions.find((each) => each.id === id);
}

test('a lost member degrades its keyspace, guards the other replicas, and is rebuilt and verified after a pause', async () => {
  const port = await freePortBlock();
  const running = await bench.begin('--data', 'c', '--nodes', '5', '--client-port', `${port}`);
  await using client = createClient({ endpoints: `http://127.0.0.1:${port}`, timeoutMs: 60_000 });
  await client.keyspaces.create('orders', { shards: 3 });
  for (let key = 0; key < 20; key++) await client.keyspace('orders').put(`key/${key}`, 'value');
  await expect.poll(() => conditionOf('keyspace/orders'), PATIENTLY).toMatchObject({ state: 'ok' });
  const [lost, other] = (await client.keyspaces.describe('orders')).shards[0].members.filter((name) => name !== 'n1');

  expect(bench.run('pause', lost, '--for', '10m')).toMatchObject({ code: 0 });
  await running.said(/rebalancing of shards is held back/);
  const [pid] = bench.processes(`/c/${lost}`);
  process.kill(pid, 'SIGKILL');
  await expect
    .poll(() => conditionOf('keyspace/orders'), PATIENTLY)
    .toMatchObject({ state: 'degraded', causedBy: `member/${lost}`, expected: true });
  expect(bench.run('restart', other).errors).toMatch(/would leave shard orders\/\d with 1 of 3/);

  expect(bench.run('member', 'remove', lost)).toMatchObject({ code: 0 });
  await running.said(/the store copies the replicas/);
  expect(conditionOf('keyspace/orders').reason).toMatch(/replicas are missing.*held back/);
  const incomplete = bench.json<{ comparisons: ReplicaComparison[] }>('check');
  expect(incomplete.comparisons).toContainEqual(expect.objectContaining({ keyspace: 'orders/0', verdict: 'incomplete' }));

  expect(running.output).not.toContain('are being copied');
  expect(bench.run('resume')).toMatchObject({ code: 0 });
  await running.said(/resolved +shards +equal hashes/);
  const { incidents } = bench.json<{ incidents: Incident[] }>('incidents');
  const { id, history } = incidents.find(({ subject }) => subject === 'shards');
  expect(history.map(({ phase }) => phase)).toEqual(['detected', 'diagnosed', 'planned', 'recovering', 'verifying', 'resolved']);
  expect(bench.run('incident', id, '--evidence')).toMatchObject({ code: 0, output: expect.stringContaining('equal hashes') });
  const checked = bench.json<{ comparisons: ReplicaComparison[] }>('check');
  requireShape('check', checked);
  expect(checked.comparisons.map(({ keyspace, verdict }) => `${keyspace} ${verdict}`)).toEqual(
    ['_system', 'default', 'orders/0', 'orders/1', 'orders/2'].map((name) => `${name} equal`),
  );
});

test('a repair says that the shard of its member is still being copied', async () => {
  const port = await freePortBlock();
  bench.write('reknit.yaml', { cluster: { nodes: 3, clientPort: port, copyRate: '1MiB', keyspaces: { orders: { shards: 1 } } } });
  await bench.begin();
  await using client = createClient({ endpoints: `http://127.0.0.1:${port}`, timeoutMs: 60_000 });
  // The copy takes a minute.
  for (let key = 0; key < 60; key++) await client.keyspace('orders').put(`key/${key}`, 'v'.repeat(2 ** 20));
  expect(bench.run('repair', 'n2')).toMatchObject({
    code: 0,
    output: expect.stringMatching(/rebuilt.*still missing in 1 shard/s),
  });
});

test('declared keyspaces are created, outlive their declaration, and return from the backup when all disks are lost', async () => {
  const port = await freePortBlock();
  const declare = (keyspaces: string): void =>
    bench.write(
      'reknit.yaml',
      `data: c\ncluster: { nodes: 3, clientPort: ${port}, keyspaces: ${keyspaces} }\nbackup: { to: ${bench.path('backup')} }\n`,
    );
  declare('{ orders: { shards: 2 } }');
  const running = await bench.begin();
  await using client = createClient({ endpoints: `http://127.0.0.1:${port}`, timeoutMs: 60_000 });
  const keys = Array.from({ length: 10 }, (_, at) => `key/${at}`);
  for (const key of keys) await client.keyspace('orders').put(key, key);

  declare('{ orders: { shards: 4 } }');
  expectFailure(bench.run('apply', '-f', 'reknit.yaml'), 2, 'shards: 2');
  declare('{ single: { shards: 2, replicas: 1 } }');
  expect(bench.json('apply', '-f', 'reknit.yaml', '--dry-run')).toMatchObject({ outcome: 'dry-run', keyspaces: ['single'] });
  expect(bench.json('apply', '-f', 'reknit.yaml')).toMatchObject({ outcome: 'applied', keyspaces: ['single'] });
  for (const key of keys) await client.keyspace('single').put(key, key);
  const writtenAt = Date.now();
  const isPromised = (): boolean => {
    const askedAt = Date.now();
    const { health, backup } = bench.json<{ health: string; backup: { lostSeconds: number; verified: unknown } }>('status');
    return health === 'healthy' && backup.verified !== null && askedAt - backup.lostSeconds * 1000 > writtenAt;
  };
  await expect.poll(isPromised, PATIENTLY).toBe(true);
  const verified = bench.json('backup', 'verify');
  requireShape('backup', verified);
  expect(verified).toMatchObject({ ok: true, keyspaces: ['orders', 'single'].map((name) => ({ name, keys: keys.length })) });

  expect(bench.run('down').code).toBe(0);
  await running.ended();
  rmSync(bench.path('c'), { recursive: true });
  requireShape('restore', bench.json('restore', '-f', 'reknit.yaml'));
  await bench.begin();
  for (const name of ['orders', 'single'])
    expect(await Promise.all(keys.map((key) => client.keyspace(name).get(key)))).toEqual(keys);
  await client.keyspace('orders').put('key/new', 'value');
  await expect.poll(() => bench.json<{ health: string }>('status').health, PATIENTLY).toBe('healthy');
  expect(bench.json('check')).toMatchObject({ verdict: 'equal', comparisons: { length: 6 } });
});
