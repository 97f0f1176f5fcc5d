import { appendFileSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { timeOfLine } from '@reknit/examine';
import { beforeEach, expect, test } from 'vitest';
import { scratchDirectory } from '../../../tests/support/scratch.js';
import { rotate } from '../../drivers/programs/src/process/rotate.js';
import { LogFile } from '../src/logs/log-file.js';
import { type LogOptions, readLogs } from '../src/logs/read-logs.js';

const ALL = Number.POSITIVE_INFINITY;
let directory: string;
beforeEach(() => {
  directory = scratchDirectory();
});

const path = (name: string): string => join(directory, name);
const texts = (lines: Iterable<{ readonly text: string }>): readonly string[] => [...lines].map(({ text }) => text);
const at = (second: number): string => `2030-01-31T14:05:0${second}Z`;

async function read(files: Readonly<Record<string, string>>, options: LogOptions): Promise<readonly string[]> {
  for (const [name, text] of Object.entries(files)) writeFileSync(path(name), text);
  const lines: string[] = [];
  for await (const { subject, text } of readLogs(() => ['a', 'b'].map((name) => ({ subject: name, path: path(name) })), options))
    lines.push(`${subject} ${text}`);
  return lines;
}

test.each([
  '2030-01-31T14:05:06.700Z started',
  '[2030-01-31T15:05:06.7+01:00] started',
  '2030-01-31 14:05:06.700 UTC [17] LOG:  started',
  '2030/01/31 09:05:06,700 -0500 started',
  '17:M 31 Jan 2030 14:05:06.700 +0000 * Ready',
  `{"msg":"due at 2001-01-01 00:00:00","time":${Date.UTC(2030, 0, 31, 14, 5, 6, 700)}}`,
  `{"ts":${Date.UTC(2030, 0, 31, 14, 5, 6, 700) / 1000}}`,
  '{"level":"info","ts":"2030-01-31T14:05:06.700123Z"}',
])('the time is found in %s', (line) => {
  expect(timeOfLine(line)).toBe(Date.UTC(2030, 0, 31, 14, 5, 6, 700));
});

test('a time without a zone is local, and other numbers are no time', () => {
  expect(timeOfLine('2030/01/31 14:05:06 [notice]')).toBe(new Date(2030, 0, 31, 14, 5, 6).getTime());
  expect(timeOfLine('::1 - - [31/Jan/2030:15:05:06 +0100] "GET /"')).toBe(Date.UTC(2030, 0, 31, 14, 5, 6));
  expect(['listening on 8001', '{"time":12}', '2030-13-45 14:05:06'].map(timeOfLine)).toEqual([undefined, undefined, undefined]);
});

test('logs are merged by time, and a line without one stays with its neighbour', async () => {
  const files = { a: `banner\n${at(1)}\n${at(4)}\n  at frame\n`, 'b.1': `${at(2)}\n`, b: `${at(3)}\r\n\u001b[31m${at(5)}` };
  const all = ['a banner', `a ${at(1)}`, `b ${at(2)}`, `b ${at(3)}`, `a ${at(4)}`, 'a   at frame', `b ${at(5)}`];
  expect(await read(files, { lines: ALL })).toEqual(all);
  for (const name of Object.keys(files)) utimesSync(path(name), new Date(at(9)), new Date(at(9)));
  expect(await read({}, { lines: ALL, since: Date.parse(at(3)) })).toEqual(all.slice(3));
});

test('a log without times is selected by the last change of each file', async () => {
  writeFileSync(path('a.1'), 'old\n');
  utimesSync(path('a.1'), 1000, 1000);
  expect(await read({ a: 'new\n' }, { lines: ALL, since: 2_000_000 })).toEqual(['a new']);
});

test.each([0, 1, 2, 20_000, 29_999, 30_000, 30_001])('the last %i lines are found across rotated files', async (count) => {
  const lines = Array.from({ length: 30_000 }, (_, number) => `línea ${number}`);
  const text = `${lines.join('\n')}\n`;
  // A rotation may cut a line in two.
  const files = { 'a.2': text.slice(0, 100_003), 'a.1': text.slice(100_003, -5), a: text.slice(-5) };
  expect(await read(files, { lines: count })).toEqual(lines.slice(Math.max(0, lines.length - count)).map((line) => `a ${line}`));
});

test('a follower gets each line once through rotations, also if the log has grown past its position again', async () => {
  const file = new LogFile(path('a'));
  const rotated = (): Promise<unknown> => rotate(path('a'), { bytesMax: 1, keep: 3 });
  writeFileSync(path('a'), 'one\ntw');
  expect(texts(file.past(ALL, 0))).toEqual(['one']);
  appendFileSync(path('a'), 'o\nthree\n');
  await rotated();
  appendFileSync(path('a'), 'four\n');
  await rotated();
  appendFileSync(path('a'), 'five is longer than all before\n');
  expect(texts([...file.fresh(), ...file.fresh()])).toEqual(['two', 'three', 'four', 'five is longer than all before']);
  expect(texts(file.fresh())).toEqual([]);

  rmSync(path('a'));
  expect(texts(file.fresh())).toEqual([]);
  writeFileSync(path('a'), 'six\n');
  expect(texts(file.fresh())).toEqual(['six']);
});

test('output without line ends is split', () => {
  writeFileSync(path('a'), `${'x'.repeat(3_000_000)}\n`);
  const lengths = texts(new LogFile(path('a')).past(ALL, 0)).map(({ length }) => length);
  expect([lengths.length, lengths.reduce((sum, length) => sum + length)]).toEqual([3, 3_000_000]);
});
