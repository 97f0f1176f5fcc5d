// Takes the service through an operator's tasks, under load. It uses the 15 ports from FIRST_PORT on.
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, afterEach, test } from 'node:test';
import { createClient } from 'reknit';
import { Load, until } from './load.mjs';

const FIRST_PORT = Number(process.env.FIRST_PORT ?? 7100);
const THREE = ['a', 'b', 'c'];
const FIVE = [...THREE, 'd', 'e'];
const LIMIT = { timeout: 120_000 };
const home = mkdtempSync(join(tmpdir(), 'orders-'));
const portOf = (name, use) => FIRST_PORT + 3 * FIVE.indexOf(name) + ['http', 'client', 'peer'].indexOf(use);
const addressOf = (name, use) => `127.0.0.1:${portOf(name, use)}`;
const processes = new Map();
const serving = new Map();
const load = new Load(() => [...serving.values()]);

async function start(name, { peers = THREE, joins = true } = {}) {
  const env = {
    NAME: name,
    PEERS: JSON.stringify(Object.fromEntries(peers.map((peer) => [peer, addressOf(peer, 'peer')]))),
    ADDRESS: addressOf(name, 'client'),
    PORT: portOf(name, 'http'),
    SECRET: `the secret of ${home}`,
    JOIN: joins,
  };
  const child = spawn(process.execPath, [join(import.meta.dirname, 'app.mjs')], {
    cwd: home,
    detached: true,
    env,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const exited = once(child, 'exit');
  processes.set(name, { child, exited });
  assert.equal(String(await Promise.race([once(child.stdout, 'data'), exited])), `${name} serves\n`);
  serving.set(name, `http://${addressOf(name, 'http')}`);
}

/** Returns the exit code. */
async function stop(name, signal) {
  const { child, exited } = processes.get(name);
  // A host that fails takes the processes of the backup with it.
  if (signal === 'SIGKILL') process.kill(-child.pid, signal);
  else child.kill(signal);
  const [code] = await exited;
  serving.delete(name);
  return code;
}

async function loseDisk(name) {
  await stop(name, 'SIGKILL');
  rmSync(join(home, `data-${name}`), { recursive: true, maxRetries: 5 });
}

async function voters() {
  const client = createClient({ endpoints: addressOf('a', 'client') });
  const { members } = await client.cluster.memberList({ linearizable: true }).finally(() => client.close());
  return members.flatMap(({ name, isLearner }) => (isLearner ? [] : name)).sort();
}

async function backupReaches(time) {
  const askedAt = Date.now();
  const states = await Promise.all([...serving.values()].map(async (url) => (await fetch(`${url}/backup`)).json()));
  return states.some(({ lostSeconds }) => lostSeconds !== null && askedAt - 1000 * lostSeconds > time);
}

for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(1));
process.on('exit', () => {
  for (const { child } of processes.values()) child.kill();
});

afterEach(() => load.check(), LIMIT);

after(async () => {
  await load.stop();
  await Promise.all([...processes.keys()].map((name) => stop(name, 'SIGTERM')));
  rmSync(home, { recursive: true });
  console.log(`${load.acknowledged.length} orders were acknowledged, and ${load.unanswered} were not`);
});

test('three processes found a cluster', LIMIT, async () => {
  await Promise.all(THREE.map((name) => start(name, { joins: false })));
  load.start();
});

test('they restart one by one', LIMIT, async () => {
  for (const name of THREE) {
    assert.equal(await stop(name, 'SIGTERM'), 0);
    await start(name);
  }
});

test('one loses its disk, and starts as always', LIMIT, async () => {
  await loseDisk('b');
  await start('b');
  assert.deepEqual(await voters(), THREE);
});

test('they grow to five, which outlast the loss of two', LIMIT, async () => {
  await Promise.all(['d', 'e'].map((name) => start(name, { peers: FIVE })));
  assert.deepEqual(await voters(), FIVE);
  await Promise.all(['a', 'c'].map((name) => stop(name, 'SIGKILL')));
  await load.check();
  await Promise.all(['a', 'c'].map((name) => start(name, { peers: FIVE })));
});

test('two leave', LIMIT, async () => {
  assert.deepEqual(await Promise.all(['d', 'e'].map((name) => stop(name, 'SIGUSR2'))), [0, 0]);
  assert.deepEqual(await voters(), THREE);
});

test('all lose their disks, and are restored from the backup', LIMIT, async () => {
  // The backup trails the cluster, so a loss of all disks without this pause would cost the orders of the last `lostSeconds`.
  await load.stop();
  const pausedAt = Date.now();
  await until(() => backupReaches(pausedAt));
  await Promise.all(THREE.map(loseDisk));
  const cluster = THREE.map((name) => `${name}=http://${addressOf(name, 'peer')}`).join();
  for (const name of THREE) {
    const target = ['--data-dir', join(home, `data-${name}`), '--name', name, '--initial-cluster', cluster];
    execFileSync('npx', ['--no', 'reknit', 'restore', '--from', join(home, 'backup'), ...target], { stdio: 'pipe' });
  }
  await Promise.all(THREE.map((name) => start(name)));
  load.start();
  const restoredAt = Date.now();
  await until(() => backupReaches(restoredAt));
});
