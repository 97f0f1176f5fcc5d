// A reknit.yaml beyond a limit is refused before it costs much time or memory.
import { expect, test } from 'vitest';
import { parseReknitFile, readReknitFile } from '../../src/components.js';

const web = (setting: string): string => `components:\n  web: { command: a, ${setting} }\n`;
const listOf = (count: number, item: (at: number) => string): string => `[${Array.from({ length: count }, (_, at) => item(at))}]`;
const databases = (count: number): string =>
  `components: { db: { driver: postgres, data: db, databases: ${listOf(count, (at) => `d${at}`)} } }`;
const nestedAliases = Array.from({ length: 8 }, (_, at) => `x-${at + 1}: &a${at + 1} ${listOf(9, () => `*a${at}`)}\n`).join('');

test.each([
  ['nested aliases', `x-0: &a0 [a]\n${nestedAliases}${web('detect: *a8')}`, 'more than 100000 keys and values'],
  ['a long list', databases(70_000), 'more than 50000 keys, values'],
  ['stray brackets', ']'.repeat(1_000_000), 'more than 50000 keys, values'],
  ['too many databases', databases(1001), '1000 databases at the most'],
  ['a long command line', `components: { web: { command: ${'a '.repeat(10_001)} } }`, 'more than 10000 words'],
])('a file with %s is refused with the limit', (_, text, limit) => {
  const problem = expect.objectContaining({ text: expect.stringContaining(limit) });
  expect(parseReknitFile(text, '/srv')).toEqual({ ok: false, problems: expect.arrayContaining([problem]) });
});

test('the entries beyond the limit of a list are not read', () => {
  const text = web(`detect: ${listOf(40, (at) => (at < 32 ? '{ log: a }' : 'wrong'))}`);
  expect(parseReknitFile(text, '/srv')).toMatchObject({ problems: [{ text: 'has 40 entries: expected 32 at the most' }] });
});

test('a file without an end is refused', () => {
  expect(readReknitFile('/dev/zero')).toMatchObject({ problems: [{ text: expect.stringContaining('is longer than') }] });
});

test('a hundred components with a hundred variables each, and a thousand databases, are within the limits', () => {
  const env = Array.from({ length: 100 }, (_, at) => `      V${at}: value\n`).join('');
  const components = Array.from({ length: 100 }, (_, at) => `  c${at}:\n    command: a\n    env:\n${env}`).join('');
  expect(parseReknitFile(`components:\n${components}`, '/srv').ok).toBe(true);
  expect(parseReknitFile(databases(1000), '/srv').ok).toBe(true);
});
