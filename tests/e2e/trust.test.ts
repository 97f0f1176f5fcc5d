// A supervised cluster with users: the agent and the commands get in by the cluster's secret, and nobody else does.

import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { type ClientOptions, createClient } from '@reknit/client';
import { beforeAll, expect, test } from 'vitest';
import { etcdctlAt } from '../support/etcdctl.js';
import { requireShape } from '../support/json-shapes.js';
import { freePortBlock } from '../support/ports.js';
import { expectFailure, killQuietly, type Running, useBench } from '../support/reknit-command.js';

const bench = useBench();
const secretFile = bench.path('data/secret');
let up: Running;
let endpoints: readonly string[];

const connect = (options: ClientOptions) => createClient({ endpoints, timeoutMs: 30_000, ...options });
let unproven: unknown;
const root = (password: string): ClientOptions => ({ auth: { user: 'root', password } });

async function killAndSeeHealed(name: string): Promise<void> {
  const from = up.output.length;
  killQuietly(bench.processes(`--name=${name}`)[0]!);
  await up.said(/resolved/, from);
}

beforeAll(async () => {
  bench.write('reknit.yaml', `cluster: { clientPort: ${await freePortBlock()} }\n`);
  up = await bench.begin('-f', 'reknit.yaml', '--data', 'data');
  const { nodes } = JSON.parse(bench.read('data/agent/config.json'));
  endpoints = nodes.map(({ clientUrl }: { clientUrl: string }) => clientUrl);
  await using stranger = connect({ keyspace: '_system' });
  unproven = await stranger.put('reknit/controller', '').catch((error: unknown) => error);
  ['user add root:first', 'auth enable'].map(etcdctlAt(endpoints).line);
});

test('a client could not change `_system` before users were on either', () => {
  expect(String(unproven)).toMatch(/a change needs the proof of the cluster secret/);
});

test('a killed member is healed while users are on, and the commands show it without a password', async () => {
  await killAndSeeHealed('n2');
  expect(bench.json('incidents')).toMatchObject({
    source: 'store',
    incidents: expect.arrayContaining([expect.objectContaining({ subject: 'n2' })]),
  });
  expect(bench.run('status')).toMatchObject({ code: 0, output: expect.stringContaining('leader') });
  expect(bench.json('check')).toMatchObject({ verdict: 'equal' });
});

test('`_system` and the control routes are closed to root, and health stays open', async () => {
  await using asRoot = connect({ ...root('first'), keyspace: '_system' });
  await expect(asRoot.kv.range({ key: 'reknit/controller' })).rejects.toThrow(/needs the proof of the cluster secret/);
  for (const route of ['vitals', 'replicas', 'scrub', 'secrets', 'identity?challenge=00', 'unsafe-recovery'])
    expect((await fetch(`${endpoints[0]}/reknit/${route}`)).status, route).toBe(401);
  // Under another name the command does not know the cluster's directory, and so not its secret.
  const stranger = bench.run('status', '--endpoints', endpoints[0]!.replace('127.0.0.1', 'localhost'));
  expect(stranger.output + stranger.errors).toContain('REKNIT_SECRET_FILE');
  expect((await fetch(`${endpoints[0]}/livez`)).status).toBe(200);
});

test('the secret opens calls and streams', async () => {
  await using client = connect({ secret: readFileSync(secretFile), keyspace: '_system', endpoints: endpoints[0] });
  for await (const { events } of client.watch({ key: 'reknit/agents/', prefix: true, startRevision: 1 })) {
    expect(events).not.toHaveLength(0);
    break;
  }
  expect((await client.kv.range({ key: 'reknit/controller' })).kvs).toHaveLength(1);
});

test("the secret sets root's password, and another secret does not", async () => {
  bench.write('password', 'second\n');
  bench.write('other', 'the secret of another cluster');
  const reset = ['auth', 'reset', '--root-password-file', 'password'];
  expectFailure(bench.run(...reset, '--secret-file', 'other'), 1, 'does not hold');
  expect(bench.run('auth', 'reset').code).toBe(2);
  expect(bench.json(...reset)).toEqual({ format: 1, done: 'root-password' });
  await using before = connect(root('first'));
  await expect(before.kv.range({ key: 'a' })).rejects.toThrow(/authentication failed/);
});

test('a rotation fails no write, shuts the old secret out, and lets a restarted member back in', async () => {
  const old = readFileSync(secretFile);
  const from = up.output.length;
  await using writer = connect(root('second'));
  const rotation = bench.start('secret', 'rotate');
  let rotating = true;
  const rotated = rotation.said(/no longer accepted/).finally(() => {
    rotating = false;
  });
  while (rotating) await writer.kv.put({ key: 'a', value: 'b' });
  await rotated;
  expect(up.output.slice(from)).not.toMatch(/resolved|escalated/);
  expect(readFileSync(secretFile)).not.toEqual(old);
  expect([`${secretFile}.next`, `${secretFile}.previous`].filter(existsSync)).toEqual([]);
  await using outdated = connect({ secret: old });
  await expect(outdated.kv.range({ key: 'a' })).rejects.toThrow(/does not hold/);
  await killAndSeeHealed('n3');
  expect(bench.run('why', 'n3').code).toBe(0);
});

test('with a copy of the secret, as on another host, the steps are told and none can be skipped', () => {
  writeFileSync(bench.path('copy'), readFileSync(secretFile));
  const rotate = (...words: string[]) => bench.run('secret', 'rotate', '--secret-file', 'copy', ...words);
  expect(rotate()).toMatchObject({ code: 2, output: expect.stringContaining('--step add') });
  expect(JSON.parse(rotate('--step', 'add', '--json').output)).toMatchObject({ done: ['add'] });
  expectFailure(rotate('--step', 'switch'), 1, 'does not accept the secret');
  expectFailure(rotate('--step', 'finish'), 1, 'still uses the old secret');
});

test('the secret turns users off', async () => {
  expect(bench.json('auth', 'reset', '--disable')).toEqual({ format: 1, done: 'disabled' });
  await using anonymous = connect({});
  await expect.poll(() => anonymous.kv.put({ key: 'a', value: 'c' })).toBeDefined();
});

test('users and roles are managed without etcdctl', async () => {
  const auth = (line: string) => bench.command('auth', ...line.split(' '));
  const change = async (line: string) => expect(await auth(line), line).toMatchObject({ code: 0 });
  await change('user root --delete');
  for (const _ of [1, 2]) {
    await change('enable');
    await change('role shop --readwrite shop/ --read=');
    await change('user app --password-file password --grant shop');
  }
  for (const line of ['user typo --grant shpo', 'user typo --revoke shop', 'role shop --revoke shpo/', 'role typo --delete'])
    expectFailure(await auth(line), 2, 'nothing was changed');
  const listed = JSON.parse((await auth('list --json')).output);
  requireShape('users', listed);
  expect(listed).toMatchObject({ enabled: true, users: [{ name: 'app', roles: ['shop'] }, { name: 'root' }] });
  expect((await auth('list')).output).toContain('role shop: read all keys, readwrite prefix "shop/"');

  await using app = connect({ auth: { user: 'app', password: 'second' } });
  await app.put('shop/a', 'b');
  await expect(app.put('a', 'd')).rejects.toThrow('permission denied');
  await change('role shop --revoke shop/');
  await expect(app.put('shop/a', 'c')).rejects.toThrow('permission denied');
  expect(await app.get('shop/a')).toBe('b');
  await change('user app --revoke shop');
  await expect(app.get('shop/a')).rejects.toThrow('permission denied');
});
