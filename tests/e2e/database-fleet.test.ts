// The daily work on a database in a fleet. Three agents on this machine stand for three hosts.

import { readFileSync, writeFileSync } from 'node:fs';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Fleet } from '../support/fleet.js';
import { freePortBlock } from '../support/ports.js';
import { OPEN_REDIS } from '../support/redis-choices.js';
import { expectFailure, killQuietly, useBench } from '../support/reknit-command.js';

const HOSTS = ['a', 'b', 'c'];
const PATIENCE = { timeout: 90_000, interval: 500 };

const site = useBench(new Fleet());
const first = await freePortBlock();

const portOf = (host: string): number => first + 6 + HOSTS.indexOf(host);
const on = site.on.bind(site);
const condition = async (host: string) => (await json(host, 'status')).conditions.find(({ id }) => id === 'component/cache');

async function json(host: string, ...words: readonly string[]) {
  const { output, errors } = await on(host, ...words, '--json');
  return output === '' ? expect.unreachable(errors) : JSON.parse(output);
}

function declare(cache?: object): void {
  const hosts = Object.fromEntries(HOSTS.map((host, at) => [host, `127.0.0.1:${first + 3 + at}`]));
  const fleet = { hosts, secret: 'secret', store: `127.0.0.1:${first}`, remoteCommands: true };
  const idle = { driver: 'process', command: ['sleep', '1000'], hosts: ['a'] };
  const own = {
    ...OPEN_REDIS,
    data: `data/\${subject}`,
    ports: HOSTS.map(portOf),
    verify: [{ soak: '1s' }],
    rollout: { pause: '1s' },
  };
  site.write('reknit.yaml', { fleet, components: { idle, ...(cache && { cache: { ...own, ...cache } }) } });
}

async function send(host: string, name: string, ...args: readonly string[]): Promise<string> {
  const client = new Redis({ host: '127.0.0.1', port: portOf(host), protocol: 2, retryStrategy: null }).on(
    'error',
    () => undefined,
  );
  return String(
    await client
      .call(name, [...args])
      .catch(String)
      .finally(() => client.disconnect()),
  );
}

/** Asks the servers themselves. */
async function writable(): Promise<readonly string[]> {
  const answers = await Promise.all(HOSTS.map((host) => send(host, 'SET', 'probe', host)));
  return HOSTS.filter((_, at) => answers[at] === 'OK');
}

const whole = () => expect.poll(() => condition('a'), PATIENCE).toMatchObject({ state: 'ok' });
const pidOn = async (host: string): Promise<number> => Number(/process_id:(\d+)/.exec(await send(host, 'INFO', 'server'))![1]);

beforeAll(async () => {
  site.writeSecret();
  await site.startStore(first);
  declare();
  await site.startHosts(HOSTS);
});
afterAll(() => Promise.all(HOSTS.map((host) => on(host, 'down'))));

test('a database is added on all hosts, and a switchover works from a replica', async () => {
  declare({ replication: {} });
  expect(await on('a', 'apply', '-f', 'reknit.yaml', '--fleet')).toMatchObject({ errors: '', code: 0 });
  await whole();
  expect(await send('a', 'SET', 'greeting', 'hello')).toBe('OK');
  expectFailure(await on('c', 'switchover', 'cache', '--to', 'a'), 1, /primary already/);
  expectFailure(await on('c', 'switchover', 'cache', '--to', 'x'), 1, /cache-1 on a/);
  expect(await json('c', 'switchover', 'cache', '--to', 'b')).toMatchObject({
    from: 'cache-1',
    to: 'cache-2',
    host: 'b',
    epoch: 2,
  });
  expect(await writable()).toEqual(['b']);
  expect(await send('b', 'GET', 'greeting')).toBe('hello');
});

test('a setting that needs a restart reaches the replicas first, so the primary changes once', async () => {
  await whole();
  declare({ settings: { maxmemory: '64mb', databases: 8 }, recover: { mode: 'active' } });
  const { code, output } = await on('a', 'apply', '-f', 'reknit.yaml', '--fleet');
  expect({ code, hosts: output.match(/(?<=verified on )\w/g) }).toEqual({ code: 0, hosts: ['a', 'c', 'b'] });
  await whole();
  for (const host of HOSTS) expect(await send(host, 'CONFIG', 'GET', 'maxmemory')).toBe('maxmemory,67108864');
  const [primary] = await writable();
  expect(await json('a', 'switchover', 'cache', '--to', 'b', '--host', 'c')).toMatchObject({
    from: `cache-${HOSTS.indexOf(primary!) + 1}`,
    epoch: 4,
  });
});

test('a change of the ports is refused', async () => {
  const before = readFileSync(site.path('reknit.yaml'));
  declare({ ports: [first + 9, portOf('b'), portOf('c')] });
  expect(await on('c', 'apply', '-f', 'reknit.yaml')).toMatchObject({
    errors: expect.stringMatching(/address of cache-1 would change/),
  });
  writeFileSync(site.path('reknit.yaml'), before);
});

test('a passive failover waits for an approval, which any host can give', async () => {
  await whole();
  for (const host of ['a', 'c']) expect(await on(host, 'mode', 'passive')).toMatchObject({ code: 0 });
  killQuietly(await pidOn('b'));
  await expect
    .poll(() => condition('b'), PATIENCE)
    .toMatchObject({ state: 'down', reason: expect.stringMatching(/needs an approval/) });
  expect(await writable()).toEqual([]);
  const asking = (await condition('b')).nextOn;
  const id = /cache-\d-\w+-\w{8}/.exec((await on(asking, 'status')).output)![0];
  const { output } = await on('b', 'incident', id);
  const [, fingerprint] = /of changes.*--plan (\w{8})/s.exec(output) ?? expect.unreachable(output);
  expect(await on('b', 'approve', id, '--plan', '00000000')).toMatchObject({ code: 1 });
  expect(await on('b', 'approve', id, '--plan', fingerprint)).toMatchObject({ code: 0 });
  await expect.poll(writable, PATIENCE).toEqual([asking]);
  expect(await send(asking, 'GET', 'greeting')).toBe('hello');
  for (const host of ['a', 'c']) await on(host, 'mode', 'declared');
});

test('a pause holds a failover, and the advised command ends it', async () => {
  await whole();
  const [primary] = await writable();
  expect(await on('a', 'pause', 'cache', '--for', '10m')).toMatchObject({ code: 0 });
  killQuietly(await pidOn(primary!));
  await expect.poll(() => condition('a'), PATIENCE).toMatchObject({ state: 'down', next: 'reknit resume cache' });
  expect(await writable()).toEqual([]);
  expect(await on('a', 'resume', 'cache')).toMatchObject({ code: 0 });
  await expect.poll(writable, PATIENCE).toHaveLength(1);
});

test('a host that goes down hands its primary over first, once the loss of what does not replicate is confirmed', async () => {
  await whole();
  const [primary] = await writable();
  expect(await send(primary!, 'ACL', 'SETUSER', 'visitor')).toBe('OK');
  const other = HOSTS.find((host) => host !== primary)!;
  for (const words of [
    ['down', '--host', primary!],
    ['switchover', 'cache'],
    ['restart', 'cache'],
  ])
    expectFailure(await on(other, ...words), 1, /would lose .*visitor.*--confirm cache/);
  expect(await writable()).toEqual([primary]);
  expect(await on(primary!, 'down', '--confirm', 'cache')).toMatchObject({ code: 0 });
  const [next, ...others] = await writable();
  expect({ others, greeting: await send(next!, 'GET', 'greeting') }).toEqual({ others: [], greeting: 'hello' });
});
