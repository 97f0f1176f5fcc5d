// biome-ignore-all lint/suspicious/noTemplateCurlyInString: it is what stands in a reknit.yaml
// A change of the declared passwords, on one machine and in fleets, with real servers.

import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { findBinaries } from '../../packages/drivers/postgres/src/tools.js';
import { Fleet } from '../support/fleet.js';
import { freePortBlock } from '../support/ports.js';
import { ACCOUNT, isRoot, scratch } from '../support/postgres-servers.js';
import { OWN_REDIS } from '../support/redis-choices.js';
import { type Ended, expectFailure, killWorkingIn, type Status } from '../support/reknit-command.js';

const PATIENCE = { timeout: 120_000, interval: 1000 };
const QUICK = { verify: [{ soak: '1s' }], rollout: { pause: '1s' } };
const SECRET = /(old|new|odd)-\w+-word/;

const envOf = (age: string): string =>
  ['POSTGRES', 'REPLICATION', 'SHOP', 'REDIS'].map((name) => `${name}_PASSWORD=${age}-${name.toLowerCase()}-word\n`).join('');

async function openSite() {
  const [site, top, first] = [new Fleet(), fs.mkdtempSync(join(scratch(), 'reknit-pg-')), await freePortBlock(70)];
  if (ACCOUNT.ids !== undefined) fs.chownSync(top, ACCOUNT.ids.uid, ACCOUNT.ids.gid);
  fs.chmodSync(site.directory, 0o755);
  onTestFinished(async () => {
    await site.close();
    killWorkingIn(top);
    fs.rmSync(top, { recursive: true, force: true, maxRetries: 10 });
  });
  const common = { data: join(top, '${subject}'), ...QUICK };
  const db = { ...common, driver: 'postgres', ...(isRoot && { user: 'postgres' }), ports: first + 50, databases: ['shop'] };
  const cache = { ...common, ...OWN_REDIS, ports: first + 60 };
  const admitsShop = (PGPASSWORD: string, host = '127.0.0.1'): boolean => {
    const words = ['-Xw', '-h', host, '-p', `${db.ports}`, '-U', 'shop', '-c', 'select'];
    return spawnSync(join(findBinaries(undefined), 'psql'), words, { env: { PGPASSWORD } }).status === 0;
  };
  const redis = (host: string, port: number, user: string, password: string, ...words: readonly string[]): string => {
    const options = { env: { ...process.env, REDISCLI_AUTH: password }, encoding: 'utf8' } as const;
    return spawnSync('redis-cli', ['-h', host, '-p', `${port}`, '--user', user, ...words], options).stdout.trim();
  };
  return { site, first, db, cache, admitsShop, redis };
}

/** No output may have a password. */
function succeeded({ code, output, errors }: Ended): string {
  expect(code, output + errors).toBe(0);
  expect(output + errors).not.toMatch(SECRET);
  return output;
}

test('on one machine, a change restarts only the program that has the password, and only after it is set', async () => {
  const { site, db, cache, admitsShop, redis } = await openSite();
  const command = (...words: readonly string[]) => site.start(...words).ended();
  const status = async () => JSON.parse((await command('status', '--json')).output) as Status;
  const pids = async (): Promise<readonly string[]> =>
    [...(await command('status')).output.matchAll(/^ +([a-z-]+\d) +(\d+) +running/gm)].map(([, name, pid]) => `${name} ${pid}`);
  const web = { driver: 'process', command: ['sleep', '1000'], envFile: 'web.env', ...QUICK };
  const components = { db: { ...db, envFile: 'db.env' }, cache: { ...cache, instances: 2, envFile: 'db.env' }, web };
  site.write('reknit.yaml', { components });
  site.write('db.env', envOf('old'));
  site.write('web.env', 'DATABASE_URL=postgres://shop:old-shop-word@db/shop\n');
  await site.begin();
  await expect.poll(async () => (await command('status')).code, PATIENCE).toBe(0);
  const before = await pids();
  expect(before).toHaveLength(4);

  site.write('db.env', envOf('new'));
  for (const name of ['db', 'cache'])
    await expect
      .poll(async () => (await status()).conditions.find(({ id }) => id === `component/${name}`), PATIENCE)
      .toMatchObject({ state: 'degraded', reason: expect.stringContaining(`reknit passwords ${name} --set`) });
  expect(succeeded(await command('exec', 'db', 'psql', '-XwAtc', 'select current_user'))).toBe('postgres\n');
  expect(succeeded(await command('exec', 'cache', 'redis-cli', 'set', 'kept', 'yes'))).toBe('OK\n');
  succeeded(await command('passwords', 'cache', '--set'));
  const primary = cache.ports + Number(redis('127.0.0.1', cache.ports, 'default', 'new-redis-word', 'role').startsWith('slave'));
  const [user = ''] = redis('127.0.0.1', primary, 'default', 'new-redis-word', 'acl', 'users').match(/^reknit-.*/m) ?? [];
  for (const each of ['default', user])
    expect(['old', 'new'].map((age) => redis('127.0.0.1', primary, each, `${age}-redis-word`, 'ping') === 'PONG')).toEqual([
      false,
      true,
    ]);

  expect(succeeded(await command('apply'))).toMatch(/Nothing to do[\s\S]*SHOP_PASSWORD is not.*reknit passwords db --set/);
  site.write('web.env', 'DATABASE_URL=postgres://shop:new-shop-word@db/shop\n');
  expectFailure(await command('apply'), 1, /web would get the value of SHOP_PASSWORD.*reknit passwords db --set/);
  expect(await command('passwords', 'db')).toMatchObject({ code: 1, output: expect.stringMatching(/SHOP_PASSWORD +differs/) });
  expect([admitsShop('old-shop-word'), admitsShop('new-shop-word')]).toEqual([true, false]);

  expect(JSON.parse(succeeded(await command('passwords', 'db', '--set', '--json'))).changed).toHaveLength(3);
  expect([admitsShop('old-shop-word'), admitsShop('new-shop-word')]).toEqual([false, true]);
  expect(JSON.parse(succeeded(await command('passwords', 'db', '--set', '--json'))).changed).toEqual([]);
  expect(succeeded(await command('apply'))).not.toContain('warning: db');
  await expect.poll(async () => (await command('status')).code, PATIENCE).toBe(0);
  expect((await pids()).filter((each) => !before.includes(each))).toEqual([expect.stringMatching(/^web-1 /)]);
  expect(succeeded(await command('logs', '-n', '10000', 'agent', 'db', 'cache'))).toContain('has set the passwords of postgres');

  site.write('db.env', envOf('new').replace('new-shop', 'third-shop'));
  expect(succeeded(await command('passwords', 'db', '--set'))).toContain('web has another password in DATABASE_URL');
  site.write('db.env', envOf('new'));
  expect(succeeded(await command('passwords', 'db', '--set'))).not.toContain('another password');

  site.write('db.env', envOf('new').replace(/^POSTGRES.*/, ''));
  expectFailure(await command('apply', '--dry-run'), 1, /POSTGRES_PASSWORD is not set/);
  site.write('db.env', `${envOf('new')}TZ=UTC\n`);
  expect(succeeded(await command('apply', '--dry-run'))).toMatch(/db +restarted/);
  site.write('db.env', envOf('new').replace('new-redis', 'old-redis'));
  expect(succeeded(await command('apply', '--dry-run')).match(/\w+ +restarted/g)).toEqual([expect.stringMatching(/^cache/)]);
});

test.each([true, false])('a fleet with remoteCommands: %s sets passwords only when its hosts agree', async (remoteCommands) => {
  const { site, first, db, cache, admitsShop, redis } = await openSite();
  const hosts = ['a', 'b'];
  const fleet = { ...site.section(hosts, first + 40), remoteCommands, store: [`127.0.0.1:${first}`] };
  const components = { db: { ...db, hosts, envFile: 'db.env' }, cache: { ...cache, hosts, envFile: 'db.env' } };
  await site.startStore(first);
  // Each host has a folder of its own, so that their env files can differ.
  for (const host of hosts) {
    fs.mkdirSync(site.path(`of-${host}`));
    site.write(`of-${host}/reknit.yaml`, { fleet: { ...fleet, secret: site.path('secret') }, components });
    site.write(`of-${host}/db.env`, envOf('old'));
  }
  const ups = await Promise.all(hosts.map((host) => site.begin('-f', `of-${host}/reknit.yaml`, '--host', host, '--data', host)));
  const status = async () => JSON.parse((await site.on('a', 'status', '--json')).output) as Status;
  const states = async () => (await status()).conditions.filter(({ id }) => /^component/.test(id)).map(({ state }) => state);
  await expect.poll(states, PATIENCE).toEqual(['ok', 'ok']);
  const { reason } = (await status()).conditions.find(({ id }) => id === 'component/db')!;
  const [primary, replica] = /^\D*db-1 /.test(reason) ? (['a', 'b'] as const) : (['b', 'a'] as const);

  site.write(`of-${primary}/db.env`, envOf('new'));
  for (const age of ['old', 'odd']) {
    site.write(`of-${replica}/db.env`, envOf(age));
    expectFailure(await site.on(primary, 'passwords', 'db', '--set', '--force'), 1, /no password was changed.*hosts disagree/);
  }
  expectFailure(await site.on(primary, 'passwords', 'cache', '--set'), 1, /hosts disagree/);
  expect(admitsShop('old-shop-word')).toBe(true);

  site.write(`of-${replica}/db.env`, envOf('new'));
  if (!remoteCommands) {
    expectFailure(await site.on(replica, 'passwords', 'db', '--set'), 1, `type this on host ${primary}`);
    const half = await site.on('a', 'passwords', 'cache', '--set');
    expect(half).toMatchObject({ code: 1, output: expect.stringContaining('Still different: cache-2 on b') });
  }
  succeeded(await site.on(remoteCommands ? replica : primary, 'passwords', 'db', '--set'));
  succeeded(await site.on('b', 'passwords', 'cache', '--set'));
  for (const address of ['127.0.0.1', '127.0.0.2']) {
    expect([admitsShop('old-shop-word', address), admitsShop('new-shop-word', address)]).toEqual([false, true]);
    expect(redis(address, cache.ports, 'default', 'new-redis-word', 'ping')).toBe('PONG');
  }
  await expect.poll(states, PATIENCE).toEqual(['ok', 'ok']);

  succeeded(await site.on(replica, 'down'));
  // SASLprep leaves the soft hyphen out.
  site.write(`of-${primary}/db.env`, envOf('new').replace('new-shop', '\u00adodd-shop'));
  expectFailure(await site.on(primary, 'passwords', 'db', '--set'), 1, new RegExp(`not known .* on ${replica} .*--force`));
  succeeded(await site.on(primary, 'passwords', 'db', '--set', '--force'));
  expect(admitsShop('odd-shop-word', `127.0.0.${hosts.indexOf(primary) + 1}`)).toBe(true);
  expect(ups.map(({ output }) => output).join()).not.toMatch(SECRET);
  await site.on(primary, 'down');
});
