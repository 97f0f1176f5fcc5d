// examples/redis under `reknit up`, with real servers.
import { mkdirSync, readFileSync, rmSync } from 'node:fs';
import { userInfo } from 'node:os';
import { Redis } from 'ioredis';
import { expect, onTestFinished, test } from 'vitest';
import { DashboardClient } from '../support/dashboard-client.js';
import { freePortBlock } from '../support/ports.js';
import { expectFailure, killQuietly, type Status, Workbench } from '../support/reknit-command.js';

const EXAMPLE = readFileSync(new URL('../../examples/redis/reknit.yaml', import.meta.url), 'utf8');
const PASSWORD = 'a-password-7c41e9';
const PATIENCE = { timeout: 60_000, interval: 100 };
const DATA = ['--data', '.reknit/redis'];

async function openSite() {
  const site = new Workbench();
  const first = await freePortBlock();
  /** Moves a port of the example into the block. */
  const port = (ofExample: number): number => first + ofExample - 7379;
  const command = (...words: readonly string[]) => site.start(...words).ended();
  onTestFinished(async () => {
    await command('down', ...DATA);
    await site.close();
  });
  site.write('cache.env', `REDIS_PASSWORD=${PASSWORD}\n`);
  const declare = (from: string, to: string): void => {
    const text = EXAMPLE.replace(from, to)
      .replace(/env: .*/, 'envFile: cache.env')
      .replace('# user: redis', `user: ${userInfo().username}`);
    site.write(
      'reknit.yaml',
      text.replace(/\b73\d\d\b/g, (each) => `${port(Number(each))}`),
    );
  };
  const send = async (at: number, name: string, ...args: readonly string[]): Promise<unknown> => {
    const client = new Redis({ host: '127.0.0.1', port: port(at), password: PASSWORD, protocol: 2, retryStrategy: null });
    return await client
      .on('error', () => undefined)
      .call(name, [...args])
      .finally(() => client.disconnect());
  };
  const condition = async () =>
    (JSON.parse((await command('status', '--json', ...DATA)).output) as Status).conditions.find(
      ({ id }) => id === 'component/cache',
    );
  return { site, port, command, declare, send, condition, up: () => site.begin() };
}

test('a primary without persistence that is killed and restarts empty erases nothing, and the proxy follows an apply', async () => {
  const { port, command, declare, send, condition, up } = await openSite();
  declare('maxmemory: 256mb', 'appendonly: no, save: ""');
  const running = await up();
  await expect.poll(condition, PATIENCE).toMatchObject({ state: 'ok' });
  await send(7390, 'SET', 'greeting', 'hello');
  const copies = () => Promise.all([7381, 7382, 7383].map((at) => send(at, 'GET', 'greeting')));
  await expect.poll(copies, PATIENCE).toEqual(['hello', 'hello', 'hello']);
  killQuietly(Number(/process_id:(\d+)/.exec(String(await send(7390, 'INFO', 'server')))![1]));
  await running.said(/a write through the proxy is acknowledged/);
  const keys = () => send(7390, 'KEYS', '*');
  // The example's first backup may be under way, and its known write lasts for up to 10 s.
  expect((await keys()).filter((key) => !key.startsWith('reknit:backup:'))).toEqual(['greeting']);
  await expect.poll(keys, PATIENCE).toEqual(['greeting']);
  await expect.poll(copies, PATIENCE).toEqual(['hello', 'hello', 'hello']);

  declare('maxmemory: 256mb }\n    replication: { proxy: 7390', 'appendonly: no, save: "" }\n    replication: { proxy: 7395');
  expect(await command('apply', '-f', 'reknit.yaml')).toMatchObject({ code: 0 });
  expect(await send(7395, 'SET', 'moved', '1')).toBe('OK');
  await expect(fetch(`http://127.0.0.1:${port(7391)}/primary/cache`)).rejects.toThrow();
  const logs = await command('logs', ...DATA);
  expect(logs.output).toMatch(/the primary is 127\.0\.0\.1 port \d+ \(epoch 2\)/);
  expect(logs.output + running.output).not.toContain(PASSWORD);
});

test('apply says why a start is refused, and goes on once it is not', async () => {
  const { site, declare, condition, up } = await openSite();
  declare('256mb', '256mb');
  await up();
  await expect.poll(condition, PATIENCE).toMatchObject({ state: 'ok' });
  declare('256mb }', '256mb, databases: 8 }\n    hooks: { beforeStart: [cat, permission] }');
  const apply = site.start('apply', '-f', 'reknit.yaml');
  await apply.said(/waiting for it to be ready: it cannot be started: .*permission: No such file/);
  await expect.poll(async () => JSON.stringify(await condition()), PATIENCE).toMatch(/permission: No such file/);
  site.write('permission');
  const { code, output, errors } = await apply.ended();
  expect(code, output + errors).toBe(0);
});

test('the snapshot of an existing server is adopted, and data that were not adopted are left alone', async () => {
  const { site, port, declare, send, condition, up } = await openSite();
  for (const [at, name] of [
    [7382, 'cache-2'],
    [7383, 'cache-3'],
  ] as const) {
    const dir = site.path('.reknit/data', name);
    mkdirSync(dir, { recursive: true, mode: 0o700 });
    const server = site.startProgram(
      'redis-server',
      '--bind',
      '127.0.0.1',
      '--port',
      `${port(at)}`,
      '--dir',
      dir,
      '--requirepass',
      PASSWORD,
    );
    await server.said(/Ready to accept/);
    await send(at, 'SET', 'owner', name);
    await server.kill('SIGTERM');
  }
  const snapshot = readFileSync(site.path('.reknit/data/cache-3/dump.rdb'));
  declare('proxy: 7390', 'proxy: 7390, adopt: cache-2');
  await (await up()).said(/cache-2 +is the primary/);
  await expect
    .poll(() => Promise.all([7390, 7381].map((at) => send(at, 'GET', 'owner'))), PATIENCE)
    .toEqual(['cache-2', 'cache-2']);
  await expect.poll(async () => JSON.stringify(await condition()), PATIENCE).toMatch(/cache-3[^"]* data/);
  expect(readFileSync(site.path('.reknit/data/cache-3/dump.rdb'))).toEqual(snapshot);
});

/** It keeps one client, and prints each server that has taken a write, with a value that it has read from a replica. */
const REDIS_PY = `
import sys, time, redis
sentinel = redis.Sentinel([('127.0.0.1', int(sys.argv[1]))], password=sys.argv[2])
primary, replica, last = sentinel.master_for('cache'), sentinel.slave_for('cache'), None
while True:
    try:
        run = primary.pipeline().incr('python').info('server').execute()[1]['run_id']
        seen = f"wrote to {run}, read {replica.get('greeting')}, found {len(sentinel.discover_slaves('cache'))} replicas"
        if seen != last: print(seen, flush=True)
        last = seen
    except redis.ConnectionError: pass
    except redis.ReadOnlyError: pass
    time.sleep(0.05)
`;

test('ioredis and redis-py follow the sentinel through a switchover and a crash, and apply restarts no server', async () => {
  const { site, port, command, declare, send, condition, up } = await openSite();
  declare('proxy: 7390', 'sentinel: 7390');
  await up();
  await expect.poll(condition, PATIENCE).toMatchObject({ state: 'ok' });
  const sentinel = { host: '127.0.0.1', port: port(7390) };
  const options = { sentinels: [sentinel], name: 'cache', password: PASSWORD, maxRetriesPerRequest: null };
  const clients = [
    new Redis({ ...options, failoverDetector: true }),
    new Redis({ ...options, role: 'slave' }),
    new Redis(sentinel),
  ] as const;
  for (const each of clients) onTestFinished(each.on('error', () => undefined).disconnect.bind(each, false));
  const [writer, reader, subscriber] = clients;
  const switches: string[] = [];
  await subscriber.on('message', (_channel, text) => switches.push(text)).subscribe('+switch-master');
  const python = site.startProgram('/usr/bin/python3', '-c', REDIS_PY, `${sentinel.port}`, PASSWORD);
  const serverField = async (name: string): Promise<string> =>
    new RegExp(`${name}:(\\w+)`).exec(await writer.info('server'))![1]!;
  const served = async (greeting: string): Promise<string> => {
    await writer.set('greeting', greeting);
    await expect.poll(() => reader.get('greeting'), PATIENCE).toBe(greeting);
    await python.said(new RegExp(`wrote to ${await serverField('run_id')}, read b'${greeting}', found 2 replicas`));
    expect(await reader.info('replication')).toContain('role:slave');
    await expect.poll(condition, PATIENCE).toMatchObject({ state: 'ok' });
    return `127.0.0.1 ${await serverField('tcp_port')}`;
  };
  const first = await served('first');
  expect(await command('switchover', 'cache', ...DATA)).toMatchObject({ code: 0 });
  const second = await served('second');
  killQuietly(Number(await serverField('process_id')));
  const third = await served('third');
  expect(switches).toEqual([`cache ${first} ${second}`, `cache ${second} ${third}`]);
  const route = async () => (await fetch(`http://127.0.0.1:${port(7391)}/replica/cache?lag=1MB`)).json();
  await expect.poll(route, PATIENCE).toMatchObject({ replicas: [{ isStreaming: true }, { isStreaming: true }] });

  const onAll = (pattern: RegExp) =>
    Promise.all([7381, 7382, 7383].map(async (at) => pattern.exec(String(await send(at, 'INFO')))![1]));
  const runs = await onAll(/run_id:(\w+)/);
  declare('256mb }\n    replication: { proxy', '64mb }\n    replication: { sentinel');
  expect(await command('apply', '-f', 'reknit.yaml')).toMatchObject({ code: 0 });
  expect(await onAll(/maxmemory:(\d+)/)).toEqual(['67108864', '67108864', '67108864']);
  expect(await onAll(/run_id:(\w+)/)).toEqual(runs);
});

test('missing binaries and a refused setting are named before anything starts', async () => {
  const { site, command, declare } = await openSite();
  declare('settings: { maxmemory: 256mb }', 'bin: nowhere');
  const missing = await command('config', 'check');
  expect(missing.output + missing.errors).toContain(`neither redis-server nor valkey-server is in ${site.path('nowhere')}:`);
  declare('maxmemory: 256mb', 'replicaof: no one');
  expectFailure(
    await command('up', '-f', 'reknit.yaml'),
    2,
    /reknit\.yaml:\d+:\d+ .*settings\.replicaof .*Reknit decides which instance is the primary/,
  );
});

test('neither a command nor the dashboard stops servers whose writes none of them can save', async () => {
  const { command, declare, send, condition, up } = await openSite();
  declare('maxmemory: 256mb', 'appendonly: no');
  await up();
  await expect.poll(condition, PATIENCE).toMatchObject({ state: 'ok' });
  await send(7390, 'SET', 'unsaved', '1');
  const snapshots: string[] = [];
  const mend = () => snapshots.splice(0).map((path) => rmSync(path, { recursive: true }));
  onTestFinished(() => void mend());
  for (const at of [7383, 7382, 7381]) {
    const path = `${(await send(at, 'CONFIG', 'GET', 'dir'))[1]}/dump.rdb`;
    rmSync(path, { force: true });
    mkdirSync(path);
    snapshots.push(path);
    await send(at, 'BGSAVE');
  }
  await expect.poll(async () => JSON.stringify(await condition()).split('cannot be written').length, PATIENCE).toBeGreaterThan(3);
  for (const words of [['stop', 'cache'], ['restart', 'cache'], ['down']])
    expectFailure(await command(...words, ...DATA), 1, 'no instance can save');
  const page = new DashboardClient(JSON.parse((await command('dashboard', '--json', ...DATA)).output));
  for (const target of ['cache', 'cache-1'])
    await expect(page.act({ kind: 'restart', target }), target).rejects.toThrow(/ 409 .*no instance can save/);
  expect(await send(7381, 'GET', 'unsaved')).toBe('1');
  mend();
  for (const at of [7381, 7382, 7383]) await send(at, 'SAVE');
  await expect.poll(async () => (await command('down', ...DATA)).code, PATIENCE).toBe(0);
});
