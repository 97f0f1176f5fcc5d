// Runs the recipes of docs/library.md as they stand there, each as one or several processes, and checks what the page promises.
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { type LocalCluster, startCluster } from '../../packages/cli/src/index.js';
import { freePorts } from '../support/ports.js';
import { root } from './snippets.js';

const home = join(root, 'tmp/recipes');
const sections = readFileSync(join(root, 'docs/library.md'), 'utf8').split(/^## /m);
const children: { readonly child: ChildProcess; readonly closed: Promise<unknown> }[] = [];
let cluster: LocalCluster;

beforeAll(async () => {
  rmSync(home, { recursive: true, force: true });
  mkdirSync(home, { recursive: true });
  cluster = await startCluster({ nodes: 1 });
});
afterEach(async () => {
  for (const { child } of children) child.kill('SIGKILL');
  await Promise.all(children.splice(0).map(({ closed }) => closed));
});
afterAll(async () => {
  await cluster.stop();
  rmSync(home, { recursive: true, force: true });
});

function start(title: string, env: Record<string, string> = {}, ...words: string[]) {
  const code = /```js\n(.*?)```/s.exec(sections.find((section) => section.startsWith(title)) ?? '')?.[1];
  if (code === undefined) throw new Error(`docs/library.md has no recipe "${title}"`);
  const script = join(home, `recipe-${children.length}.mjs`);
  writeFileSync(script, code);
  const child = spawn(process.execPath, [script, ...words], {
    cwd: home,
    env: { ETCDCTL_ENDPOINTS: cluster.endpoints.join(), ...env },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const closed = once(child, 'close').then(([status]) => status);
  children.push({ child, closed });
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  return { child, closed, nextLine: async (): Promise<string | undefined> => (await lines.next()).value };
}

/** Runs several processes at once, and returns what they have printed, in sorted order. */
async function runTogether(count: number, title: string, ...words: string[]): Promise<readonly unknown[]> {
  const programs = Array.from({ length: count }, () => start(title, {}, ...words));
  const lines = await Promise.all(programs.map(({ nextLine }) => nextLine()));
  expect(await Promise.all(programs.map(({ closed }) => closed))).toEqual(programs.map(() => 0));
  return lines.sort();
}

test('three processes without a server pass a lock on when its holder dies', async () => {
  const names = ['a', 'b', 'c'];
  const addresses = (await freePorts(6)).map((port) => `127.0.0.1:${port}`);
  const PEERS = JSON.stringify(Object.fromEntries(names.map((name, at) => [name, addresses[at]])));
  const holders = names.map(async (NAME, at) => {
    const { child, nextLine } = start('No server', {
      NAME,
      PEERS,
      ADDRESS: addresses[3 + at],
      SECRET: 'the secret of this test',
    });
    return { at, child, token: Number((await nextLine())?.replace('holds ', '')) };
  });
  const first = await Promise.race(holders);
  first.child.kill('SIGKILL');
  const second = await Promise.race(holders.filter((_, at) => at !== first.at));
  expect(second.token).toBeGreaterThan(first.token);
});

test('a cron job runs once', async () => {
  expect(await runTogether(3, 'A cron job', '2030-01-31')).toEqual(['sending the report', 'skipped', 'skipped']);
});

test('a lock protects a counter across processes', async () => {
  await runTogether(3, 'Locks and');
  expect(await cluster.client().get('runs')).toBe('3');
});

test('a leader whose key is deleted stops and leads again, and hands over at its end', async () => {
  const client = cluster.client();
  const first = start('Leader election');
  expect(await first.nextLine()).toBe('leading');
  await client.kv.deleteRange({ key: 'scheduler/', prefix: true });
  expect([await first.nextLine(), await first.nextLine()]).toEqual(['stopping', 'leading']);
  const second = start('Leader election');
  first.child.kill('SIGTERM');
  expect([await first.closed, await second.nextLine()]).toEqual([0, 'leading']);
  expect(await client.get('schedule')).toBe(`${second.child.pid}`);
});

test('a registry shows an instance until it dies', async () => {
  const [a, b] = ['a:80', 'b:80'].map((ADDRESS) => start('A service registry', { ADDRESS }));
  for (const wanted of ['a:80,b:80', 'a:80']) {
    for (let line = await a.nextLine(); line !== wanted; line = await a.nextLine()) expect(line).toBeDefined();
    b.child.kill('SIGKILL');
  }
});

test('configuration reloads, also after a malformed value', async () => {
  const { nextLine } = start('Configuration');
  expect(await nextLine()).toBe('level info');
  await cluster.client().put('config/web', '{ level:');
  expect(await nextLine()).toMatch(/^ignored .*web$/);
  await cluster.client().putJson('config/web', { level: 'debug' });
  expect(await nextLine()).toBe('level debug');
});

test('a rate limit holds across processes', async () => {
  expect(await runTogether(4, 'A rate limit')).toEqual(['allowed', 'allowed', 'allowed', 'refused']);
});

test('the test with an embedded cluster passes', async () => {
  expect(await start('Tests with').closed).toBe(0);
});
