// Expressions that backtrack without end, tried on a thread.
import { appendFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { scratchDirectory } from '../../../../../tests/support/scratch.js';
import { createLogReader, tryOn } from '../../src/expressions/expression-host.js';

/** Each character doubles what a backtracking engine needs. */
const HOSTILE = `${'a'.repeat(60_000)}!`;

let scratch: string;
beforeEach(() => {
  scratch = scratchDirectory();
});

test('an expression without look-around is answered in linear time, however it backtracks', async () => {
  expect(await tryOn('(a+)+$', HOSTILE)).toBe('does not match');
  expect(await tryOn('^(([a-z])+.)+[A-Z]([a-z])+$', HOSTILE)).toBe('does not match');
  expect(await tryOn('(x+x+)+y|!$', HOSTILE)).toBe('matches');
});

test('one with look-ahead or a back-reference works, and is interrupted where it explodes', async () => {
  expect(await tryOn('(?=.*up)all', 'all is up')).toBe('matches');
  expect(await tryOn('(\\w+) \\1', 'is is')).toBe('matches');
  expect(await tryOn('(?=a)(a+)+$', HOSTILE)).toMatch('too long');
  expect(await tryOn('(a+)\\1+$', 'a'.repeat(8))).toBe('matches');
});

test('what is no expression is refused by name', async () => {
  await expect(tryOn('(', 'x')).rejects.toThrow(SyntaxError);
});

test('a line that is too much is passed over, and those around it are judged', async () => {
  const path = join(scratch, 'web.log');
  writeFileSync(path, 'FATAL of an earlier life\n');
  const reader = createLogReader({ path, from: 'end', pattern: 'FATAL|(?=a)(a+)+$', lineCharactersMax: 4096 });
  appendFileSync(path, `FATAL one\n${'a'.repeat(100)}!\nfine\nFATAL two\n`);
  expect(await reader.read()).toMatchObject({ matched: 2, last: 'FATAL two', passedOver: 1 });
  appendFileSync(path, 'FATAL three\n');
  expect(await reader.read()).toMatchObject({ matched: 1, last: 'FATAL three', passedOver: 0 });
  reader.close();
});

test('a thread that dies costs the task that killed it, and no other', async () => {
  const path = join(scratch, 'web.log');
  writeFileSync(path, '');
  const reader = createLogReader({ path, from: 'end', pattern: 'FATAL', lineCharactersMax: 4096 });
  appendFileSync(path, 'FATAL one\n');
  // Too large to be compiled: that is noticed only where it is tried.
  const deadly = '[a-c]x'.repeat(500_000);
  const [died, read, other] = await Promise.all([tryOn(deadly, 'a'), reader.read(), tryOn('b', 'b')]);
  expect(died).toMatch(/exited: .*too large/);
  expect([read.matched, other]).toEqual([1, 'matches']);
  reader.close();
});

test('a file that appears later is read from its beginning', async () => {
  const path = join(scratch, 'late.log');
  const reader = createLogReader({ path, from: 'end', pattern: 'FATAL', lineCharactersMax: 4096 });
  expect(await reader.read()).toMatchObject({ matched: 0 });
  writeFileSync(path, 'FATAL one\n');
  expect(await reader.read()).toMatchObject({ matched: 1 });
  reader.close();
});
