import { expect, test } from 'vitest';
import { moment } from '../src/flag-values.js';

const NOW = Date.UTC(2030, 5, 1);
const parse = moment('--to', () => NOW);

test.each([
  ['2030-01-31T14:05:00Z', Date.UTC(2030, 0, 31, 14, 5)],
  ['2030-01-31T14:05:00.250+02:00', Date.UTC(2030, 0, 31, 12, 5, 0, 250)],
  ['2030-01-31 14:05', new Date(2030, 0, 31, 14, 5).getTime()],
  [' 2030-01-31 14:05:00.149483+01', Date.UTC(2030, 0, 31, 13, 5, 0, 149)],
  ['2030-01-31 14:05:00.885 UTC', Date.UTC(2030, 0, 31, 14, 5, 0, 885)],
  ['2030-01-31 14:05:00 -0330', Date.UTC(2030, 0, 31, 17, 35)],
  ['10m', NOW - 600_000],
  ['2 days ago', NOW - 172_800_000],
])('%s is a moment', (text, time) => {
  expect(parse(text)).toBe(time);
});

test.each([
  '',
  '0',
  '1234',
  '14:05',
  '2030-01-31',
  '2030-02-30 10:00',
  '2030-01-31 25:00',
  '2031-01-01T00:00Z',
  '2030-01-31 14:05 CST',
  'yesterday',
])('"%s" is refused', (text) => {
  expect(() => parse(text)).toThrow(/use a past time/);
});
