import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { checkIncrements } from '../src/check-files.js';

const directory = mkdtempSync(join(tmpdir(), 'reknit-log-'));
afterAll(() => rmSync(directory, { recursive: true }));

const command = (...words: readonly string[]): string =>
  `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`;
const SET = command('SET', 'file', 'one');
const ZEROS = '\0'.repeat(100);
let files = 0;

async function check(...texts: readonly string[]): Promise<readonly unknown[]> {
  const parts = texts.map((text) => ({ path: join(directory, `${files++}.aof`), bytes: text.length, writtenAt: 0 }));
  for (const [at, { path }] of parts.entries()) writeFileSync(path, texts[at]!, 'latin1');
  const { state, readable } = await checkIncrements(parts);
  return [state, ...readable.map(({ bytes }) => bytes)];
}

test.each([
  ['nothing', '', 'sound'],
  ['zeros', ZEROS, 'torn'],
  ['other bytes', '*\xff*1\r\n$x\r\n', 'torn'],
  ['a transaction without its end', command('MULTI') + SET + ZEROS, 'torn'],
  ['zeros and a whole command', ZEROS + SET, 'damaged'],
  ['a megabyte of zeros and a whole command', '\0'.repeat(2 ** 20 - SET.length - 3) + SET, 'damaged'],
  ['a wrong length and a whole command', SET.replace('$3', '$9999') + SET, 'damaged'],
])('a command that is followed by %s is readable, and the file is judged', async (_, rest, state) => {
  expect(await check(SET + rest)).toEqual([state, SET.length]);
});

test('a file that is cut or zeroed at any byte is readable up to its last whole entry', async () => {
  const entries = ['#TS:1700000000\r\n', SET, command('multi') + command('SET', 'k', '') + command('exec')];
  const text = entries.join('');
  const ends = [0, ...entries.map((_, at) => entries.slice(0, at + 1).join('').length)];
  for (let at = 0; at < text.length; at++) {
    const whole = ends.findLast((end) => end <= at);
    expect(await check(text.slice(0, at))).toEqual([whole === at ? 'sound' : 'torn', whole]);
    expect(await check(text.slice(0, at) + ZEROS)).toEqual(['torn', whole]);
  }
});

test('values and commands may cross the window through which the file is read', async () => {
  const text = command('SET', 'large', SET.repeat(20_000)) + SET.repeat(20_000);
  expect(await check(text)).toEqual(['sound', text.length]);
});

test('an earlier part is torn only if no later one has a command', async () => {
  expect(await check(SET + ZEROS, '')).toEqual(['torn', SET.length, 0]);
  expect(await check(SET + ZEROS, ZEROS)).toEqual(['torn', SET.length, 0]);
  expect(await check(SET + ZEROS, SET)).toEqual(['damaged', SET.length]);
});
