import { expect, test } from 'vitest';
import { LAST_BYTES_MAX, linesOf } from '../src/process/last-output.js';

const lastLines = (output: string) => linesOf(output.slice(-LAST_BYTES_MAX), output.length, (text) => text);

test('a last line whose beginning is out of reach is announced, and not quoted', () => {
  expect(lastLines(`token=${'x'.repeat(3 * LAST_BYTES_MAX)}\n`)).toEqual([
    expect.stringMatching(/^\(a line of more than 8 KiB.*reknit logs/),
  ]);
});

test('blank output has no lines, and a short line after a long one is quoted', () => {
  expect(lastLines('\n'.repeat(3 * LAST_BYTES_MAX))).toEqual([]);
  expect(lastLines(`${'x'.repeat(3 * LAST_BYTES_MAX)}\nError: no\n`)).toEqual(['Error: no']);
});
