// A real Redis on one machine, in a file without `cluster:`. Its store is made for it, also while programs run.

import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { connect } from 'node:http2';
import { createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { createClient } from '@reknit/client';
import { expect, test } from 'vitest';
import { requireShape } from '../support/json-shapes.js';
import { freePortBlock } from '../support/ports.js';
import { OPEN_REDIS, OWN_REDIS } from '../support/redis-choices.js';
import { COMMAND_PACE, expectFailure, useBench, type Workbench } from '../support/reknit-command.js';

const LEASE_MS = 10_000;
const QUICK = { verify: [{ soak: '100ms' }] };
const redis = (port: number, ...words: readonly string[]): string =>
  execFileSync('redis-cli', ['-h', '127.0.0.1', '-p', `${port}`, ...words], { encoding: 'utf8' }).trim();

/** Its first act is a write, whose answer it records. */
const writer = (port: number): object => ({
  command: ['sh', '-c', `redis-cli -h 127.0.0.1 -p ${port} set started yes 2>&1 | head -n 1 >> answers; exec sleep 1000`],
  recover: { dependsOn: ['cache'] },
  ...QUICK,
});

async function succeeds(bench: Workbench, ...words: readonly string[]): Promise<string> {
  const ended = await bench.command(...words);
  expect(ended, ended.output + ended.errors).toMatchObject({ code: 0 });
  return ended.output;
}

test('a database takes writes before its app starts, and its store shows only when it is ill', async () => {
  const bench = useBench();
  const port = await freePortBlock();
  const cache = { ...OPEN_REDIS, data: 'var/cache', ports: port, replication: { proxy: port + 1 }, ...QUICK };
  bench.write('reknit.yaml', { components: { cache, app: writer(port + 1) } });
  expect(await succeeds(bench, 'config', 'check', '--strict')).toContain('a private store');
  expect(await succeeds(bench, 'up', '-d', '-f', 'reknit.yaml')).not.toMatch(/\bn1\b/);
  await expect.poll(() => bench.lines('answers')).toEqual(['OK']);
  await expect
    .poll(() => bench.run('status'), COMMAND_PACE)
    .toMatchObject({ code: 0, output: expect.not.stringMatching(/\bn1\b|member/) });

  const { endpoint } = bench.status().members[0]!;
  await succeeds(bench, 'down');
  await using stranger = createServer((socket) => socket.destroy()).listen(Number(new URL(endpoint).port), '127.0.0.1');
  await once(stranger, 'listening');
  await succeeds(bench, 'up', '-d', '-f', 'reknit.yaml');
  await expect.poll(() => bench.lines('answers')).toEqual(['OK', 'OK']);

  const [moved] = bench.status().members;
  expect(moved!.endpoint).not.toBe(endpoint);
  await succeeds(bench, 'pause', 'n1', '--for', '10m');
  process.kill(moved!.process.pid, 'SIGKILL');
  await expect.poll(() => bench.run('status').output, COMMAND_PACE).toContain('n1 is the private store');

  // A new agent cannot learn from the store that this is the primary, and leaves it running.
  const server = redis(port, 'info', 'server').match(/run_id:\w+/)![0];
  process.kill(bench.agent(), 'SIGKILL');
  const from = bench.lines('.reknit/agent/agent.log').length;
  const said = (): string => bench.lines('.reknit/agent/agent.log').slice(from).join('\n');
  await expect.poll(said).toContain('agent ready');
  await sleep(LEASE_MS);
  expect(redis(port, 'set', 'kept', 'yes')).toBe('OK');
  await succeeds(bench, 'resume', 'n1');
  await expect.poll(said).toContain('remains the primary');
  expect(redis(port, 'info', 'server')).toContain(server);
  // The bench would not find the proxy.
  await succeeds(bench, 'down');
});

/** The path of each gRPC method that the protocol files declare. */
function declaredMethods(): readonly string[] {
  const directory = new URL('../../packages/etcd-api/proto/', import.meta.url);
  const files = readdirSync(directory, { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.proto'));
  return files.flatMap((name) => {
    const text = readFileSync(new URL(name, directory), 'utf8');
    const [, scope] = /^package ([\w.]+);/m.exec(text) ?? [];
    return [...text.matchAll(/^service (\w+) \{(.*?)^\}/gms)].flatMap(([, service, body]) =>
      [...body!.matchAll(/^\s*rpc (\w+)/gm)].map(([, method]) => `/${scope}.${service}/${method}`),
    );
  });
}

/** Sends an empty message, and returns the text with which the call ends. */
async function callEmpty(endpoint: string, path: string, metadata: object = {}): Promise<string> {
  const session = connect(endpoint);
  const call = session.request({ ':method': 'POST', ':path': path, 'content-type': 'application/grpc', ...metadata });
  const [headers] = await once(call.end(Buffer.alloc(5)), 'response');
  session.destroy();
  return decodeURIComponent(headers['grpc-message'] ?? 'served');
}

test('the private store serves only health checks without the secret, until a cluster on its port opens it', async () => {
  const bench = useBench();
  const components = { cache: { ...OPEN_REDIS, data: 'var/cache', ports: await freePortBlock(), ...QUICK } };
  bench.write('reknit.yaml', { components });
  await succeeds(bench, 'up', '-d', '-f', 'reknit.yaml');
  const { endpoint } = bench.status().members[0]!;

  const methods = declaredMethods();
  expect(methods).toEqual(expect.arrayContaining(['/etcdserverpb.Cluster/MemberAdd', '/etcdserverpb.Maintenance/Snapshot']));
  for (const path of [...methods, '/reknit.v1.Configuration/Show', '/reknit.v1.History/Identify', '/reknit.v1.Keyspaces/List'])
    for (const metadata of [{}, { 'reknit-keyspace': '_system' }])
      expect(await callEmpty(endpoint, path, metadata), path).toContain('this is the private store');
  expect(await callEmpty(endpoint, '/grpc.health.v1.Health/Check')).toBe('served');
  const statusOf = async (path: string, init?: RequestInit): Promise<number> => (await fetch(endpoint + path, init)).status;
  for (const path of ['/health', '/livez', '/readyz']) expect(await statusOf(path), path).toBe(200);
  for (const path of ['/metrics', '/version', '/reknit/vitals', '/reknit/scrub', '/reknit/secrets', '/reknit/unsafe-recovery'])
    expect(await statusOf(path), path).toBe(401);
  for (const path of ['/v3/kv/range', '/v3/cluster/member/list', '/v3/maintenance/snapshot'])
    expect(await (await fetch(endpoint + path, { method: 'POST', body: '{}' })).text(), path).toContain('the private store');
  await using guesser = createClient({ endpoints: endpoint, secret: Buffer.alloc(32) });
  await expect(guesser.get('key')).rejects.toThrow('does not hold');

  for (const line of ['incidents', 'check', 'secret rotate', 'bundle', 'restart cache', 'restart n1 --force'])
    await succeeds(bench, ...line.split(' '));
  await expect.poll(() => bench.status().health, COMMAND_PACE).toBe('healthy');

  bench.write('reknit.yaml', { cluster: { nodes: 1, clientPort: Number(new URL(endpoint).port) }, components });
  await succeeds(bench, 'apply');
  await using client = createClient({ endpoints: endpoint });
  await client.put('greeting', 'hello');
});

test('the daily commands name no member, replica or election, and exec reaches the database', async () => {
  const bench = useBench();
  const port = await freePortBlock();
  bench.write('cache.env', 'REDIS_PASSWORD=of-the-cache\n');
  const cache = { ...OWN_REDIS, data: 'var/cache', ports: port, envFile: 'cache.env', backup: { to: 'backups' }, ...QUICK };
  bench.write('reknit.yaml', { components: { cache } });
  const expectPlain = async (line: string, code = 0): Promise<void> => {
    const ended = await bench.command(...line.split(' '));
    // The log of Redis has its own words.
    const said = (ended.output + ended.errors).replace(/^cache-1 +\|.*$/gm, '');
    expect([ended.code, said], line).toEqual([code, expect.not.stringMatching(/\bn1\b|member|replica|election|async/)]);
    // The complete record of decisions also has the agent's own.
    if (!line.endsWith('--verbose')) expect(said, line).not.toContain('controller');
  };
  for (const line of ['config check', 'up -d -f reknit.yaml', 'apply', 'restart cache', 'backup now', 'upgrade'])
    await expectPlain(line);
  expect(await succeeds(bench, 'exec', 'cache', 'redis-cli', '--raw', 'config', 'get', 'port')).toBe(`port\n${port}\n`);
  for (const line of ['restore', 'logs cahce']) await expectPlain(line, 2);
  for (const line of ['restore --confirm cache', 'logs', 'history', 'why', 'why --verbose', 'stop cache'])
    await expectPlain(line);
  await expectPlain('status', 1);
  expect(await succeeds(bench, 'logs', 'n1')).toContain('ready to serve');
  await expectPlain('down');
  await expectPlain('why --verbose', 3);
});

test('apply adds a database and then a cluster, and the programs, the data and the history stay', async () => {
  const bench = useBench();
  const port = await freePortBlock();
  const web = { command: ['sleep', '1000'], ...QUICK };
  const pidOf = (name: string): number | undefined => bench.status().instances.find((each) => each.name === name)?.pid;
  const apply = async (...flags: readonly string[]): Promise<object> => {
    const document = JSON.parse(await succeeds(bench, 'apply', '-f', 'reknit.yaml', '--json', ...flags));
    requireShape('apply', document);
    return document;
  };
  bench.write('reknit.yaml', { components: { web } });
  const up = await bench.begin();
  const [pid, agent] = [pidOf('web-1'), bench.agent()];

  const components = { web, cache: { ...OPEN_REDIS, data: 'var/cache', ports: port, ...QUICK }, app: writer(port) };
  bench.write('reknit.yaml', { components });
  expect(await apply('--dry-run')).toMatchObject({ outcome: 'dry-run', addedStore: 'private' });
  expect([bench.agent(), bench.status().members]).toEqual([agent, []]);
  expect(await apply()).toMatchObject({ outcome: 'applied', addedStore: 'private', revision: 2 });
  expect(bench.lines('answers')).toEqual(['OK']);
  expect(up.output).toContain('the agent restarts to take up its store');
  expect(redis(port, 'set', 'kept', 'yes')).toBe('OK');

  bench.write('reknit.yaml', { cluster: { nodes: 2, clientPort: port + 10 }, components });
  expect(await apply()).toMatchObject({ outcome: 'applied', addedStore: 'cluster' });
  expect(await apply()).toMatchObject({ outcome: 'unchanged' });
  await using client = createClient({ endpoints: `127.0.0.1:${port + 20}` });
  await client.put('greeting', 'hello');
  await expect.poll(() => bench.status().health, COMMAND_PACE).toBe('healthy');
  expect(bench.status().members.map(({ endpoint }) => endpoint)).toEqual([10, 20].map((at) => `http://127.0.0.1:${port + at}`));
  expect([pidOf('web-1'), redis(port, 'getset', 'kept', 'still')]).toEqual([pid, 'yes']);
  expect(bench.json<{ revisions: object[] }>('history').revisions).toHaveLength(2);
});

test('a taken port of a database ends the first start, and later apply gives it another', async () => {
  const bench = useBench();
  const port = await freePortBlock();
  await using stranger = createServer((socket) => socket.destroy()).listen(port, '127.0.0.1');
  await once(stranger, 'listening');
  const idle = { command: ['sleep', '1000'], ...QUICK };
  const declare = (ports: number, others: object = { idle }): void =>
    bench.write('reknit.yaml', { components: { cache: { ...OPEN_REDIS, data: 'var/cache', ports, ...QUICK }, ...others } });
  const expectRefusal = async (): Promise<void> => {
    expectFailure(await bench.command('up', '-d', '-f', 'reknit.yaml'), 1, `port ${port} is already in use`);
    expect(bench.processes(bench.path('.reknit'))).toEqual([]);
  };
  declare(port);
  await expectRefusal();

  bench.write('reknit.yaml', { components: { idle } });
  await succeeds(bench, 'up', '-d', '-f', 'reknit.yaml');
  await succeeds(bench, 'down');
  declare(port, { app: writer(port) });
  await expectRefusal();

  declare(port);
  await bench.start('up', '-f', 'reknit.yaml').said(/cache-1/);
  declare(port + 1);
  await succeeds(bench, 'apply');
  expect(redis(port + 1, 'set', 'key', 'value')).toBe('OK');
  declare(port + 2);
  expectFailure(await bench.command('apply'), 1, 'while a database runs');
  await succeeds(bench, 'stop', 'cache');
  await succeeds(bench, 'apply');
  await succeeds(bench, 'start', 'cache');
  expect(redis(port + 2, 'get', 'key')).toBe('value');
});
