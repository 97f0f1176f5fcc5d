import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import {
  appendFileSync,
  closeSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statfsSync,
  statSync,
} from 'node:fs';
import { statfs, writeFile } from 'node:fs/promises';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Runtime } from '@reknit/runtime';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { scratchDirectory } from '../../../../tests/support/scratch.js';
import { LogRotator } from '../src/process/log-rotator.js';
import { rotate } from '../src/process/rotate.js';

vi.mock('node:fs/promises', async (original) => {
  const real = await original<typeof import('node:fs/promises')>();
  return { ...real, statfs: vi.fn(real.statfs), writeFile: vi.fn(real.writeFile) };
});

const LIMITS = { bytesMax: 10, keep: 2 };
const NOTHING = { wasRemoved: false, rotatedBytes: 0, droppedBytes: 0 };
let scratch: string;
let directory: string;
let log: string;

beforeEach(() => {
  scratch = scratchDirectory();
  directory = `${scratch}/logs`;
  log = `${directory}/a.log`;
  mkdirSync(directory);
});

const files = (): Record<string, string> =>
  Object.fromEntries(readdirSync(directory).map((name) => [name, readFileSync(`${directory}/${name}`, 'utf8')]));

/** A process whose output is this file, and the same descriptor to write through. */
function writerOf(path: string): { readonly pid: number | undefined; readonly output: number } {
  const output = openSync(path, 'a');
  const child = spawn('cat', { stdio: ['pipe', output, output] });
  onTestFinished(() => {
    child.kill();
    closeSync(output);
  });
  return { pid: child.pid, output };
}

test('a log that is too large is set aside with its permissions, and the oldest one goes', async () => {
  expect(await rotate(log, LIMITS)).toEqual(NOTHING);
  for (const text of ['first, too long', 'second, too long', 'third, too long', 'short']) {
    appendFileSync(log, text, { mode: 0o600 });
    expect(await rotate(log, LIMITS)).toEqual({ ...NOTHING, rotatedBytes: text === 'short' ? 0 : text.length });
  }
  expect(files()).toEqual({ 'a.log': 'short', 'a.log.1': 'third, too long', 'a.log.2': 'second, too long' });
  expect(statSync(`${log}.1`).mode & 0o777).toBe(0o600);
});

test('a log is only emptied where nothing is to be kept', async () => {
  appendFileSync(log, 'much too long for it');
  await rotate(log, { ...LIMITS, keep: 0 });
  expect(files()).toEqual({ 'a.log': '' });
});

test('the event loop turns during a copy, and what is written meanwhile is kept in order', async () => {
  const written = [randomBytes(8_000_000)];
  appendFileSync(log, written[0]!);
  const rotating = rotate(log, LIMITS);
  while ((await Promise.race([rotating, nextTurn()])) === undefined) {
    written.push(randomBytes(4));
    appendFileSync(log, written.at(-1)!);
  }
  expect(written.length).toBeGreaterThan(8);
  expect(Buffer.concat([readFileSync(`${log}.1`), readFileSync(log)]).equals(Buffer.concat(written))).toBe(true);
});

test.each([
  ['is known before', () => vi.mocked(statfs).mockResolvedValueOnce({ ...statfsSync(directory), bavail: 30, bsize: 1 })],
  [
    'shows while copying',
    () => vi.mocked(writeFile).mockRejectedValueOnce(Object.assign(new Error('quota'), { code: 'EDQUOT' })),
  ],
])('a log is emptied and its end kept when the lack of room %s', async (_when, fillDisk) => {
  appendFileSync(log, 'the oldest and the newest');
  fillDisk();
  expect(await rotate(log, LIMITS)).toEqual({ ...NOTHING, rotatedBytes: 25, droppedBytes: 15 });
  expect(files()).toEqual({ 'a.log': '', 'a.log.1': 'the newest' });
});

test('a copy that is given up leaves all logs as they were', async () => {
  const before = { 'a.log': 'much too long for it', 'a.log.1': 'older' };
  for (const [name, text] of Object.entries({ ...before, 'a.log.1.part': 'of a crash' }))
    appendFileSync(`${directory}/${name}`, text);
  await expect(rotate(log, { ...LIMITS, signal: AbortSignal.abort() })).rejects.toThrow(/abort/);
  expect(files()).toEqual(before);
});

test.each([
  ['by itself', () => rmSync(log)],
  ['with its directory', () => rmSync(directory, { recursive: true })],
  ['after a rename', () => [renameSync(log, `${log}.old`), rmSync(`${log}.old`)]],
])('a log that was removed %s comes back and is still rotated', async (_how, remove) => {
  const { pid, output } = writerOf(log);
  expect(await rotate(log, { ...LIMITS, pid })).toEqual(NOTHING);
  remove();
  for (const text of ['first ', 'second', 'third']) {
    appendFileSync(output, text);
    expect(await rotate(log, { ...LIMITS, pid })).toMatchObject({ wasRemoved: true });
  }
  expect(files()).toEqual({ 'a.log': 'third', 'a.log.1': 'first second' });
});

test('a removed file to which a program has sent its output by itself is left alone', async () => {
  const { pid } = writerOf(`${directory}/temporary`);
  rmSync(`${directory}/temporary`);
  expect(await rotate(log, { ...LIMITS, pid })).toEqual(NOTHING);
});

test('each rotation is reported, a lasting failure or removal once, and no failure keeps another log from its turn', async () => {
  const due: (() => void)[] = [];
  const said: string[] = [];
  const clock = { now: () => 0, after: (_ms: number, callback: () => void) => due.push(callback) } as unknown as Runtime['clock'];
  new LogRotator({
    runtime: { clock, log: { log: (_level, text) => void said.push(text) } },
    logs: () => ['bad', 'good'].map((name) => ({ ...LIMITS, subject: name, path: name })),
    rotate: (path) =>
      path === 'bad'
        ? Promise.reject(new Error('read-only'))
        : Promise.resolve({ wasRemoved: true, rotatedBytes: 30, droppedBytes: 20 }),
  });
  for (const look of [0, 1]) {
    due[look]!();
    await nextTurn();
  }
  const eachTime = [/good was rotated at 30 bytes/, /^20 bytes .* dropped/];
  expect(said).toEqual(
    [/bad cannot be rotated: read-only/, /good was removed/, ...eachTime, ...eachTime].map((each) => expect.stringMatching(each)),
  );
});
