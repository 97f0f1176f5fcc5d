// Members inside applications, and one started by hand beside them: membership, upkeep, backup, and a blocked event loop.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { expect, onTestFinished, test } from 'vitest';
import {
  createClient,
  directoryStorage,
  type EmbeddedMemberOptions,
  memoryStorage,
  startMember,
} from '../../packages/cli/src/index.js';
import { testAuthority } from '../support/certificates.js';
import { enableUsers } from '../support/clients.js';
import { freePorts } from '../support/ports.js';
import { LAUNCHER } from '../support/reknit-command.js';
import { scratchDirectory } from '../support/scratch.js';

const PATIENTLY = { timeout: 90_000, interval: 100 };
const SECRET = 'the secret of these members';
const LIBRARY = new URL('../../packages/cli/dist/index.js', import.meta.url).href;

async function plan(names: readonly string[], shared: Partial<EmbeddedMemberOptions> = {}) {
  const addresses = (await freePorts(2 * names.length)).map((port) => `127.0.0.1:${port}`);
  const cluster = Object.fromEntries(names.map((name, at) => [name, addresses[at]]));
  const optionsOf = (name: string) => ({
    name,
    cluster,
    secret: SECRET,
    clientAddress: addresses[names.length + names.indexOf(name)],
    ...shared,
  });
  async function start(name: string, own: Partial<EmbeddedMemberOptions> = {}) {
    const member = await startMember({ ...optionsOf(name), storage: memoryStorage(), ...own });
    const client = createClient({ endpoints: member.endpoint, tls: shared.tls, secret: Buffer.from(SECRET), timeoutMs: 60_000 });
    onTestFinished(() => member.stop('at-once').then(() => client.close()));
    await member.ready;
    return Object.assign(member, { client });
  }
  return { optionsOf, start, startAll: (some = names) => Promise.all(some.map((name) => start(name))) };
}

function run(...words: readonly string[]) {
  const child = spawn(process.execPath, words, { stdio: ['ignore', 'pipe', 'ignore'] });
  const exited = once(child, 'exit');
  onTestFinished(async () => void (child.kill() && (await exited)));
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  return { exited, nextLine: async (): Promise<string> => (await lines.next()).value };
}

test('a member is replaced as its error advises, is removed, returns and leaves, and the application learns of each end', async () => {
  const { start, startAll, optionsOf } = await plan(['a', 'b', 'c']);
  const [a, b, c] = await startAll();
  await a.client.put('order', 'paid');
  await c.stop('at-once');
  expect(await c.ended).toEqual({ reason: 'stopped' });
  const storage = directoryStorage(scratchDirectory());
  const refused = await startMember({ ...optionsOf('c'), storage });
  expect(await refused.ended).toMatchObject({ reason: 'failed', error: { hint: expect.stringContaining('`join: true`') } });
  const second = await start('c', { storage, join: true });
  expect(await second.client.get('order')).toBe('paid');

  const [end] = await Promise.all([second.ended, a.remove('c')]);
  expect(end).toMatchObject({ reason: 'removed', error: { code: 'member-removed' } });
  await expect(start('c', { storage, join: true })).rejects.toMatchObject({ code: 'member-removed' });
  await expect(a.remove('c')).rejects.toThrow(/the members are (a, b|b, a)/);

  const third = await start('c', { join: true });
  await Promise.all([a.leave(), b.leave()]);
  expect([await a.ended, await b.ended]).toEqual([{ reason: 'left' }, { reason: 'left' }]);
  expect(await third.client.get('order')).toBe('paid');
  await expect(third.leave()).rejects.toThrow('it is the only one');
});

test('a successor is ready only once its shards have all their copies', async () => {
  const { start, startAll } = await plan(['a', 'b', 'c']);
  const [a, , c] = await startAll();
  const { keyspaces } = a.client;
  await expect.poll(() => keyspaces.create('orders', { shards: 4 }), PATIENTLY).toBeDefined();
  await c.stop('at-once');
  const { client } = await start('c', { join: true });
  const { shards } = await client.keyspaces.describe('orders');
  expect(shards.map(({ members }) => members.toSorted().join(''))).toEqual(Array(4).fill('abc'));
});

test('a member compacts, keeps its quota, obeys further flags, and has metrics', async () => {
  const { start } = await plan(['a'], { autoCompaction: '1s', quota: '1MB', flags: ['--max-txn-ops=1'] });
  const { client, metrics, endpoint } = await start('a');
  for (const value of 'xyz') await client.put('k', value);
  await expect.poll(() => client.kv.range({ key: 'k', revision: 2 }).then(String, String), PATIENTLY).toContain('compacted');
  await expect(client.txn().put('a', '').put('b', '').commit()).rejects.toThrow('too many operations');
  await expect(client.put('k', 'x'.repeat(1_200_000))).rejects.toThrow('space exceeded');
  for (const text of [await metrics(), await (await fetch(`http://${endpoint}/metrics`)).text()])
    expect(text).toContain('etcd_server_quota_backend_bytes 1000000');
});

test('the backup works behind TLS and users, and warns of an emptied destination', async () => {
  const directory = scratchDirectory();
  const authority = await testAuthority(directory);
  const { certFile: cert, keyFile: key } = await authority.issue('member');
  const [backup, logged] = [join(directory, 'backup'), [] as string[]];
  const log = { log: (_: string, text: string) => void logged.push(text) };
  const member = await (await plan(['a'], { tls: { ca: authority.caFile, cert, key }, backup, log })).start('a');
  await enableUsers(member.client, 'password');
  await expect
    .poll(() => member.backup, PATIENTLY)
    .toMatchObject({ runner: 'member a', verified: { revision: 1 }, problems: [] });
  expect(await member.metrics()).toContain('reknit_backup_active 1');
  rmSync(backup, { recursive: true, maxRetries: 5 });
  await expect.poll(() => logged.join(), PATIENTLY).toMatch(/the backup has a problem: .*emptied/);
  expect(member.backup?.lostSeconds).toBeNull();
});

test('a member started by hand joins by name, and its continuous backup brings a keyspace back', async () => {
  const [secretFile, data, backup] = ['secret', 'data', 'backup'].map((name) => join(scratchDirectory(), name));
  const { start, optionsOf } = await plan(['a', 'b']);
  const { cluster, clientAddress } = optionsOf('b');
  const { client, endpoint } = await start('a', { cluster: { a: cluster.a } });
  await client.keyspaces.create('orders', { shards: 1, replicas: 1 });
  await client.keyspace('orders').put('order', 'paid');
  writeFileSync(secretFile, SECRET);
  run(
    ...[LAUNCHER, 'node', '--name=b', '--join', `--data-dir=${data}`, `--secret-file=${secretFile}`],
    ...[`--initial-cluster=a=http://${cluster.a},b=http://${cluster.b}`, `--listen-peer-urls=http://${cluster.b}`],
    ...[`--listen-client-urls=http://${clientAddress}`, `--continuous-backup={to: ${backup}, keep: 2d}`],
  );
  const metrics = (): Promise<string> => fetch(`http://${clientAddress}/metrics`).then((response) => response.text(), String);
  await expect.poll(metrics, PATIENTLY).toMatch(/^reknit_backup_lag_seconds \d/m);
  await client.keyspaces.delete('orders');
  expect(await run(LAUNCHER, 'keyspace', 'restore', 'orders', '--storage', backup, '--endpoints', endpoint).exited).toEqual([
    0,
    null,
  ]);
  expect(await client.keyspace('orders').get('order')).toBe('paid');
});

/** It takes the lead and a lock, and blocks its event loop until a file exists. */
const BLOCKING_APPLICATION = `
  import { existsSync, writeSync } from 'node:fs';
  import { createClient, memoryStorage, startMember } from '${LIBRARY}';
  const [options, endpoints, file] = JSON.parse(process.argv[1]);
  const member = await startMember({ ...options, storage: memoryStorage() });
  await member.ready;
  const client = createClient({ endpoints: member.endpoint, timeoutMs: 60_000 });
  const id = (await client.maintenance.status()).header.memberId;
  const others = createClient({ endpoints });
  while (!member.leads)
    for (const endpoint of endpoints) await others.maintenance.moveLeader(id, endpoint).catch(() => undefined);
  await client.put('owner', 'c');
  const { fence, signal } = await client.lock('job', { ttl: 2 });
  writeSync(1, 'blocked\\n');
  while (!existsSync(file)) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20);
  const abortedAtOnce = signal.aborted;
  const owner = await client.get('owner');
  const { succeeded } = await client.txn().if(fence).put('owner', 'c').commit();
  console.log(JSON.stringify({ abortedAtOnce, owner, succeeded, aborted: signal.aborted }));`;

test('an application that blocks its event loop loses the lead and its lock, counts as down, and then serves again', async () => {
  const { startAll, optionsOf } = await plan(['a', 'b', 'c']);
  const file = join(scratchDirectory(), 'continue');
  const given = [optionsOf('c'), ['a', 'b'].map((name) => optionsOf(name).clientAddress), file];
  const { nextLine } = run('--input-type=module', '-e', BLOCKING_APPLICATION, JSON.stringify(given));
  const [a, b] = await startAll(['a', 'b']);
  expect(await nextLine()).toBe('blocked');
  await expect.poll(() => a.leads || b.leads, PATIENTLY).toBe(true);
  await a.client.lock('job', { ttl: 60 });
  await a.client.put('owner', 'a');
  await b.stop();
  await expect(a.client.put('other', '', { timeoutMs: 500 })).rejects.toThrow();
  writeFileSync(file, '');
  expect(JSON.parse(await nextLine())).toEqual({ abortedAtOnce: false, owner: 'a', succeeded: false, aborted: true });
  await a.client.put('other', '');
});
