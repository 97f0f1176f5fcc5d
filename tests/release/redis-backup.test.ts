// The backup of Redis under `reknit up`, with real servers and the commands that a user types.

import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { attempt } from '@reknit/base';
import { childrenOf } from '@reknit/linux';
import { Redis } from 'ioredis';
import { expect, onTestFinished, test } from 'vitest';
import { Fleet } from '../support/fleet.js';
import { freePortBlock } from '../support/ports.js';
import { OPEN_REDIS } from '../support/redis-choices.js';
import { expectFailure, type Status, useBench, Workbench } from '../support/reknit-command.js';
import { BackupChecker } from '../truth/database-backup.js';

const PATIENCE = { timeout: 90_000, interval: 1000 };
const DB = ['--component', 'db'];
const PLACE = 'share/db';

async function openSite(db: object, backup: object = {}) {
  const site = new Workbench();
  const first = await freePortBlock();
  onTestFinished(async () => {
    await site.command('down');
    await site.close();
  });
  site.write('db.key', 'k'.repeat(32));
  const usual = {
    ...OPEN_REDIS,
    ports: first + 2,
    data: `var/\${subject}`,
    backup: { to: PLACE, keyFile: 'db.key', ...backup },
  };
  const pages = [{ command: ['sh', '-c', `(cat; echo) >> ${site.path('pages')}`], resolved: true }];
  site.write('reknit.yaml', { cluster: { nodes: 1, clientPort: first }, pages, components: { db: { ...usual, ...db } } });
  const send = (instance: number, name: string, ...args: string[]): Promise<unknown> => {
    const client = new Redis({ host: '127.0.0.1', port: first + 1 + instance, protocol: 2, retryStrategy: null });
    return client
      .on('error', () => undefined)
      .call(name, args)
      .finally(() => client.disconnect());
  };
  const json = async (...words: string[]) => {
    const { output, errors } = await site.command(...words, '--json');
    expect(output, errors).not.toBe('');
    return JSON.parse(output);
  };
  const claim = async () => ((await json('status')) as Status).conditions.find(({ id }) => id === 'backup/db');
  const verified = () => expect.poll(claim, PATIENCE).toMatchObject({ state: 'ok', backup: { verifiedAt: expect.any(Number) } });
  return { site, send, json, claim, verified };
}

test('a FLUSHALL is undone, and the file and the key bring the database back after the loss of everything', async () => {
  const { site, send, json, claim, verified } = await openSite({ instances: 2 });
  const copies = () => Promise.all([1, 2].map((instance) => send(instance, 'GET', 'balance')));
  const running = await site.begin();
  await verified();
  await send(1, 'SET', 'balance', '100');
  expect(await json('backup', 'now', ...DB)).toMatchObject({ ok: true, backups: [{}, {}] });
  const to = new Date().toISOString();
  await send(1, 'FLUSHALL');
  expectFailure(await site.command('backup', 'list', ...DB, '--storage', PLACE), 2, '--storage');
  const plan = await site.command('restore', '--to', to);
  expect(plan).toMatchObject({ code: 2, output: expect.stringContaining('It loses every write after') });
  expect(await copies()).toEqual([null, null]);
  const approval = /To approve it: +reknit (.*)/.exec(plan.output)![1]!.split(' ');
  expect(await site.command(...approval)).toMatchObject({ code: 0 });
  await expect.poll(copies, PATIENCE).toEqual(['100', '100']);
  await verified();
  await expect
    .poll(() => readdirSync(site.path('var'), { recursive: true }).join(), PATIENCE)
    .not.toMatch(/reknit-(replaced|scratch)/);
  const metrics = await (await fetch((await json('status')).agent.metricsUrl)).text();
  expect(metrics).toMatch(/^reknit_database_backup_restore_duration_seconds\{name="db"\} \d/m);

  await running.kill('SIGINT');
  for (const name of ['.reknit', 'var']) rmSync(site.path(name), { recursive: true });
  const stored = readdirSync(site.path(PLACE));
  await site.begin();
  await expect.poll(claim, PATIENCE).toMatchObject({ state: 'down', backup: { problem: 'foreign' } });
  expectFailure(await site.command('backup', 'now', ...DB, '--new-place'), 1, 'reknit restore --component db');
  expect(readdirSync(site.path(PLACE))).toEqual(stored);
  expect(await json('restore', ...DB, '--confirm', 'db', '--force')).toMatchObject({ outcome: 'restored' });
  await expect.poll(copies, PATIENCE).toEqual(['100', '100']);
  await verified();
});

test('no process of Reknit grows with the size of a snapshot, and a trial finds a known write that has expired', async () => {
  const settings = { appendonly: 'no', save: '', rdbcompression: 'no', 'enable-debug-command': 'yes' };
  const { site, send, json, verified } = await openSite({ settings });
  const peakOf = (pid: number) =>
    attempt(() => Number(/VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))![1]) / 1024) ?? 0;
  const isJob = (pid: number) => attempt(() => readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes('place-program'));
  await site.begin();
  await verified();
  await send(1, 'DEBUG', 'POPULATE', '5000', 'key', '100000');
  const [before, ofJobs] = [peakOf(site.agent()), [] as number[]];
  const { process: agent } = JSON.parse(site.read('.reknit/agent/agent.json'));
  const children = () => childrenOf(agent).map(({ pid }) => pid);
  const sampling = setInterval(() => ofJobs.push(...children().filter(isJob).map(peakOf)), 200);
  onTestFinished(() => clearInterval(sampling));
  const { time, id } = (await json('backup', 'now', ...DB)).backups.at(-1);
  await sleep(Math.max(0, time + 11_000 - Date.now()));
  expect(await json('backup', 'verify', ...DB)).toMatchObject({ verified: { backup: id } });
  await send(1, 'FLUSHALL');
  await json('restore', ...DB, '--confirm', 'db');
  await expect.poll(() => send(1, 'DBSIZE'), PATIENCE).toBe(5000);
  expect(peakOf(site.agent()) - before).toBeLessThan(50);
  expect(ofJobs).not.toEqual([]);
  expect(Math.max(...ofJobs)).toBeLessThan(200);
});

test('status promises no more than a restore returns when the place is damaged, removed and filled', async () => {
  const { site, send, claim } = await openSite({}, { every: '20s', keep: '1m' });
  const [place, away] = [site.path(PLACE), site.path('share/away')];
  mkdirSync(site.path('share'));
  execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=1m', 'tmpfs', site.path('share')]);
  onTestFinished(() => void execFileSync('umount', ['-l', site.path('share')]));
  await site.begin();
  const acknowledged: { number: number; at: number }[] = [];
  let count = 0;
  const write = (number: number) =>
    send(1, 'SET', `<${number}>`, '').then(() => acknowledged.push({ number, at: Date.now() }), String);
  const writing = setInterval(() => write(++count), 500);
  onTestFinished(() => clearInterval(writing));
  const checker = new BackupChecker({
    now: Date.now,
    wait: sleep,
    claims: async () => [await claim()],
    completeUntil: async () => {
      rmSync(site.path('copy'), { recursive: true, force: true });
      if ((await site.command('restore', ...DB, '--into', 'copy')).code !== 0) return Number.NEGATIVE_INFINITY;
      const snapshot = readFileSync(site.path('copy/dump.rdb'));
      return acknowledged.find(({ number }) => !snapshot.includes(`<${number}>`))?.at ?? Date.now();
    },
    breakPlace: (how) => {
      if (how === 'fill') expect(() => writeFileSync(site.path('share/filler'), Buffer.alloc(2 ** 20))).toThrow('ENOSPC');
      else if (how === 'remove') renameSync(place, away);
      else
        for (const name of readdirSync(place).filter((each) => each.endsWith('.dump')))
          writeFileSync(
            `${place}/${name}`,
            readFileSync(`${place}/${name}`).map((byte, at) => (at === 400 ? ~byte : byte)),
          );
    },
    mendPlace: () => {
      rmSync(site.path('share/filler'), { force: true });
      if (existsSync(away) && existsSync(place)) return readdirSync(place).length;
      if (existsSync(away)) renameSync(away, place);
      return 0;
    },
    openPages: () =>
      site
        .lines('pages')
        .filter((line) => line.includes('"backup/db"'))
        .reduce((open, line) => open + (JSON.parse(line).resolved ? -1 : 1), 0),
  });
  await checker.awaitVerified();
  for (const how of ['damage', 'remove', 'fill'] as const) await checker.round(how);
}, 900_000);

test('a host without an instance adds and takes a backup, and a side copy needs neither the store nor a server', async () => {
  const [fleet, port] = [useBench(new Fleet()), await freePortBlock()];
  const section = { ...fleet.section(['a', 'b'], port + 3), store: `127.0.0.1:${port}`, remoteCommands: true };
  const idle = { driver: 'process', command: ['sleep', '1000'], hosts: ['a'] };
  const db = { ...OPEN_REDIS, hosts: ['b'], ports: port + 5, data: fleet.path('var'), verify: [{ soak: '1s' }] };
  const declare = (fields: object) =>
    fleet.write('reknit.yaml', { fleet: section, components: { idle, db: { ...db, ...fields } } });
  declare({});
  const store = await fleet.startStore(port);
  await fleet.startHosts(['a', 'b']);
  await fleet.upOf('b').said(/is the primary/);
  expectFailure(await fleet.on('a', 'backup', 'now', ...DB), 1, 'db has no backup');
  declare({ backup: PLACE });
  expect(await fleet.on('a', 'apply', '-f', 'reknit.yaml', '--fleet')).toMatchObject({ code: 0 });
  expect(await fleet.on('a', 'backup', 'now', ...DB)).toMatchObject({ code: 0, output: expect.stringContaining('db is stored') });
  await fleet.upOf('b').kill('SIGINT');
  await store.kill('SIGINT');
  rmSync(fleet.path('var'), { recursive: true });
  await fleet.startHost('b');
  expect(await fleet.on('b', 'stop', 'db')).toMatchObject({ output: expect.stringContaining('db-1') });
  expect(await fleet.on('a', 'restore', ...DB, '--into', fleet.path('copy'))).toMatchObject({ code: 0 });
  expect(readdirSync(fleet.path('copy'))).toEqual(['dump.rdb']);
});
