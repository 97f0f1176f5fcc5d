// What only real files can show: modes, full disks, and locks that end with their holder.
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import { Server } from 'node:net';
import path from 'node:path';
import { Worker } from 'node:worker_threads';
import { afterEach, beforeAll, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { openFilesIn } from '../../../../../tests/support/open-files.js';
import { scratchDirectory } from '../../../../../tests/support/scratch.js';
import type { DiskError } from '../../../src/index.js';
import { borrowLock, createNodeDisk, lockWarning } from '../../../src/node/index.js';
import { BUILT, build, endChildren, runScript } from '../../node/child.js';

const disk = createNodeDisk();
let directory: string;

beforeAll(build);
beforeEach(() => {
  directory = scratchDirectory();
});
afterEach(() => endChildren());

const LOCKER = `
  const { createNodeDisk } = await import('${BUILT}');
  console.log(createNodeDisk().lock(process.argv[1]));
  setInterval(() => {}, 1000);
`;

test('files and directories are for this user only', () => {
  disk.makeDirectory(`${directory}/a/b`);
  disk.open(`${directory}/a/b/f`, 'create').close();
  const modes = ['a', 'a/b', 'a/b/f'].map((name) => fs.statSync(`${directory}/${name}`).mode & 0o777);
  expect(modes).toEqual([0o700, 0o700, 0o600]);
});

test('a removed file is freed off the event loop, and another one is closed at once', async () => {
  const [kept, removed] = [disk.open(`${directory}/kept`, 'create'), disk.open(`${directory}/removed`, 'create')];
  disk.remove(removed.path);
  kept.close();
  removed.close();
  expect(openFilesIn(directory)).toEqual(['removed (deleted)']);
  await expect.poll(() => openFilesIn(directory)).toEqual([]);
});

test('preallocated space is occupied', () => {
  const file = disk.open(`${directory}/f`, 'create');
  file.preallocate(3_000_000);
  file.close();
  expect(fs.statSync(`${directory}/f`).blocks * 512).toBeGreaterThanOrEqual(3_000_000);
});

test('a write that meets a full disk fails as such and poisons the file', async () => {
  const file = disk.open('/dev/full', 'write');
  const error = await new Promise<DiskError | undefined>((done) => file.writeAndSync(0, [new Uint8Array(10)], done));
  expect(error).toMatchObject({ name: 'DiskError', code: 'no-space', path: '/dev/full' });
  expect(() => file.write(0, new Uint8Array(1))).toThrow(/failed sync/);
  file.close();
});

test('many chunks, more than the kernel takes at once, arrive in order', async () => {
  const file = disk.open(`${directory}/f`, 'create');
  const chunks = Array.from({ length: 5000 }, (_, index) => Uint8Array.of(index & 255, index >> 8));
  expect(await new Promise((done) => file.writeAndSync(0, chunks, done))).toBeUndefined();
  expect(file.read(0, 20_000)).toEqual(Uint8Array.from(chunks.flatMap((chunk) => [...chunk])));
  file.close();
});

test('a read uses spare memory if that is large enough, and shows none of its old bytes', () => {
  const file = disk.open(`${directory}/f`, 'create');
  file.write(0, Uint8Array.of(1, 2, 3));
  const spare = new Uint8Array(4).fill(9);
  expect(file.read(1, 2, spare).buffer).toBe(spare.buffer);
  for (const length of [4, 5]) expect(file.read(1, length, spare)).toEqual(Uint8Array.of(2, 3));
  file.close();
});

test('a lock is refused while its holder lives, even stopped, and free as soon as it was killed', async () => {
  const lock = `${directory}/lock`;
  const holder = runScript(LOCKER, lock);
  expect(await holder.line()).toBe('true');
  expect(fs.readFileSync(lock, 'utf8')).toBe(`${holder.pid}\n`);
  expect(disk.lock(lock)).toBe(false);
  expect(disk.lock(`${directory}/../${path.basename(directory)}/lock`)).toBe(false);
  holder.process.kill('SIGSTOP');
  expect(disk.lock(lock)).toBe(false);
  holder.process.kill('SIGKILL');
  await holder.exited;
  expect(disk.lock(lock)).toBe(true);
  expect(fs.readFileSync(lock, 'utf8')).toBe(`${process.pid}\n`);
});

test('of many that race for the lock of a killed process one gets it', async () => {
  // Another name: this process still holds the other one, in a directory whose inode number may be used again.
  const lock = `${directory}/raced-lock`;
  const holder = runScript(LOCKER, lock);
  await holder.line();
  holder.process.kill('SIGKILL');
  await holder.exited;
  const rivals = Array.from({ length: 4 }, () => runScript(LOCKER, lock));
  const answers = await Promise.all(rivals.map((rival) => rival.line()));
  expect(answers.sort()).toEqual(['false', 'false', 'false', 'true']);
});

const CONTAINER = ['--map-root-user', '--net'];

test.runIf(spawnSync('unshare', [...CONTAINER, 'true']).status === 0)('a lock excludes another network namespace', () => {
  const lock = `${directory}/lock`;
  const script = [process.execPath, '--input-type=module', '-e', `${LOCKER} process.exit()`, lock];
  const tryInContainer = () => `${spawnSync('unshare', [...CONTAINER, ...script]).stdout}`;
  const release = borrowLock(lock) as () => void;
  expect([tryInContainer(), lockWarning(lock)]).toEqual([expect.stringContaining('false'), undefined]);
  release();
  expect(tryInContainer()).toContain('true');
});

test('a runtime that binds no abstract socket, such as Bun, locks the file alone or says why it cannot', async () => {
  const lock = `${directory}/lock`;
  const listen = vi.spyOn(Server.prototype, 'listen').mockReturnThis();
  onTestFinished(() => listen.mockRestore());
  const release = borrowLock(lock) as () => void;
  expect(await runScript(LOCKER, lock).line()).toBe('false');
  release();
  expect(await runScript(LOCKER, lock).line()).toBe('true');
  expect(borrowLock(lock)).toBe('held-elsewhere');
  fs.writeFileSync(`${directory}/flock`, '#!/bin/sh\necho "flock: No locks available" >&2; exit 1', { mode: 0o755 });
  vi.stubEnv('PATH', directory);
  onTestFinished(() => void vi.unstubAllEnvs());
  expect(() => borrowLock(lock)).toThrow(/binds no abstract socket, and flock: No locks/);
});

test('a child that outlives the holder does not keep the lock', async () => {
  const lock = `${directory}/lock`;
  const child = `(await import('node:child_process')).spawn('sleep', ['60'], { detached: true, stdio: 'ignore' })`;
  const holder = runScript(`${LOCKER} console.log(String(${child}.pid));`, lock);
  expect(await holder.line()).toBe('true');
  const pid = Number(await holder.line());
  onTestFinished(() => void process.kill(pid));
  holder.process.kill('SIGKILL');
  await holder.exited;
  expect(disk.lock(lock)).toBe(true);
});

test('a worker thread holds a lock until it is terminated', async () => {
  const lock = `${directory}/lock`;
  const script = `const { parentPort, workerData } = require('node:worker_threads');
    import('${BUILT}').then(({ createNodeDisk }) => parentPort.postMessage(createNodeDisk().lock(workerData)));
    setInterval(() => {}, 1000);`;
  const worker = new Worker(script, { eval: true, execArgv: [], workerData: lock });
  expect([await once(worker, 'message'), disk.lock(lock)]).toEqual([[true], false]);
  await worker.terminate();
  expect(disk.lock(lock)).toBe(true);
});

test.runIf(process.platform === 'linux')(
  'a file system without locks gives a warning, and the socket still excludes',
  async () => {
    const lock = `${directory}/lock`;
    fs.writeFileSync(`${directory}/flock`, '#!/bin/sh\necho "flock: No locks available" >&2; exit 1', { mode: 0o755 });
    vi.stubEnv('PATH', directory);
    const isTaken = disk.lock(lock);
    vi.unstubAllEnvs();
    expect([isTaken, lockWarning(lock)]).toEqual([true, expect.stringMatching(/other containers.*No locks available/)]);
    expect(await runScript(LOCKER, lock).line()).toBe('false');
  },
);
