// Real members whose volumes have gone back: n3 has a write that the others have forgotten, and they have another one.
import { cpSync, readdirSync, rmSync } from 'node:fs';
import { createClient } from '@reknit/client';
import { expect, test } from 'vitest';
import { planMembers } from '../support/members.js';
import { freePortBlock, freePorts } from '../support/ports.js';
import { COMMAND_PACE, useBenchForEach } from '../support/reknit-command.js';

const bench = useBenchForEach();
const WITHIN_MS = 600_000;
const PATIENTLY = { ...COMMAND_PACE, timeout: 180_000 };
const clientOf = (endpoints: string) => createClient({ endpoints, timeoutMs: 60_000 });

function replace(directory: string, from: string): void {
  rmSync(directory, { recursive: true, force: true });
  cpSync(from, directory, { recursive: true });
}

/** The later write makes the member record that the first is decided. */
async function write(endpoint: string, key: string): Promise<void> {
  await using client = clientOf(endpoint);
  for (const each of [key, 'later']) await client.put(each, 'paid');
}

async function keysAt(endpoint: string): Promise<readonly string[]> {
  await using client = clientOf(endpoint);
  const keys = ['before', 'forgotten', 'after'];
  const values = await Promise.all(keys.map((key) => client.get(key)));
  return keys.filter((_, at) => values[at] === 'paid');
}

async function gaugesAt(endpoint: string, ...names: readonly string[]): Promise<readonly number[]> {
  const text = await (await fetch(`http://${endpoint}/metrics`)).text();
  return names.map((name) => Number(new RegExp(`^reknit_${name} (.*)$`, 'm').exec(text)?.[1]));
}

/** It follows the manual. */
async function keysOfKept(directory: string): Promise<readonly string[]> {
  const [client, peer] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
  cpSync(directory, bench.path('fork'), { recursive: true });
  const urls = ['--listen-client-urls', client, '--listen-peer-urls', peer];
  bench.start('node', '--name', 'n3', '--data-dir', 'fork', '--force-new-cluster', ...urls);
  await expect.poll(async () => (await fetch(`${client}/readyz`)).status, PATIENTLY).toBe(200);
  return await keysAt(client);
}

test('a forked member exits, and with --self-heal rejoins and keeps its data', { timeout: WITHIN_MS }, async () => {
  const cluster = await (await planMembers(3, { flags: { protocol: 'paxos' } })).start();
  const [first, second, late] = cluster.members;
  await write(late.endpoint, 'before');
  await cluster.kill();
  for (const { name, dataDirectory } of [first, second]) replace(bench.path(name), dataDirectory);
  await cluster.start();
  await write(late.endpoint, 'forgotten');
  await cluster.kill();
  for (const { name, dataDirectory } of [first, second]) replace(dataDirectory, bench.path(name));
  await Promise.all([first.start(), second.start()]);
  await write(first.endpoint, 'after');

  // Without the second member neither side wins, so the fork lasts. Two linked voters would otherwise be a majority.
  await second.kill();
  const forked = late.spawn();
  for (const { endpoint } of [first, late]) {
    const gauges = () => gaugesAt(endpoint, 'history_forked', 'peers_up', 'voters', 'failure_tolerance');
    await expect.poll(gauges, PATIENTLY).toEqual([1, 1, 3, -2]);
  }
  await second.start();
  await forked.logged('parts from that of the majority at entry');
  await expect.poll(() => gaugesAt(first.endpoint, 'history_forked', 'failure_tolerance'), PATIENTLY).toEqual([0, 0]);
  await late.kill();
  await late.start({ 'self-heal': true });
  expect(await keysAt(late.endpoint)).toEqual(['before', 'after']);
  const metrics = async () => (await fetch(`http://${late.endpoint}/metrics`)).text();
  expect(await metrics()).toContain('reknit_kept_forks 1');
  const status = () => bench.command('status', '--endpoints', first.endpoint);
  expect(await status()).toMatchObject({ code: 1, output: expect.stringContaining('may hold acknowledged writes') });

  const aside = () => readdirSync(late.dataDirectory).filter((name) => name.startsWith('set-aside-'));
  const kept = `${late.dataDirectory}/${aside()[0]}`;
  // The next replacement deletes all other data that were set aside.
  await late.kill();
  rmSync(`${late.dataDirectory}/identity.json`);
  await late.start({ 'self-heal': true });
  expect(aside()).toHaveLength(2);
  expect(await keysOfKept(kept)).toEqual(['before', 'forgotten']);
  rmSync(kept, { recursive: true });
  expect(await metrics()).toContain('reknit_kept_forks 0');
  await expect.poll(async () => (await status()).code, PATIENTLY).toBe(0);
});

test('an agent rebuilds a forked member, and is degraded until a person deletes its data', { timeout: WITHIN_MS }, async () => {
  const port = await freePortBlock();
  const [endpoint, names] = [`127.0.0.1:${port + 20}`, ['n1', 'n2', 'n3']];
  const dataOf = (name: string): string => bench.path('.reknit', name);
  const runAndWrite = async (key: string): Promise<void> => {
    const running = bench.start('up', '--client-port', `${port}`);
    await running.said(/Ctrl-C stops the cluster/);
    await write(endpoint, key);
    await running.kill('SIGINT');
  };
  await runAndWrite('before');
  for (const name of names) replace(bench.path(name), dataOf(name));
  await runAndWrite('forgotten');
  replace(bench.path('newer'), dataOf('n3'));
  for (const name of names) replace(dataOf(name), bench.path(name));
  await runAndWrite('after');
  replace(dataOf('n3'), bench.path('newer'));

  bench.start('up');
  const status = () => bench.command('status');
  await expect
    .poll(async () => (await status()).output, PATIENTLY)
    .toContain('may hold acknowledged writes that the store lacks');
  await expect.poll(() => keysAt(endpoint), PATIENTLY).toEqual(['before', 'after']);
  const { code, output } = await status();
  expect(code).not.toBe(0);
  const [, kept] = /so (\S+) may hold acknowledged writes that the store/.exec(output);
  expect(await keysOfKept(kept)).toEqual(['before', 'forgotten']);
  rmSync(kept, { recursive: true });
  await expect.poll(async () => (await status()).code, PATIENTLY).toBe(0);
});
