import { expect, it } from 'vitest';
import { nextFormats } from '../../../tests/support/next-formats.js';
import { FLOOR_LEVEL, type Format, formatAt, mayWrite, newestFormat, newestLevel } from '../src/index.js';

const next = nextFormats('log');
const OLD = newestFormat('log');

it('a new format raises the level that this version speaks, and is written from that level on', () => {
  next.learn();
  expect(newestLevel()).toBe(next.level);
  const formats = [FLOOR_LEVEL, next.released, next.level, next.level + 1].map((level) => formatAt('log', level));
  expect(formats).toEqual([OLD, OLD, OLD + 1, OLD + 1]);
});

it('a format of the floor may always be written, what is new from its level on, and what nobody listed never', () => {
  next.learn();
  const may = (format: number, level: number): boolean => mayWrite('log', format, () => level);
  expect(may(OLD, FLOOR_LEVEL)).toBe(true);
  expect([next.released, next.level].map((level) => may(OLD + 1, level))).toEqual([false, true]);
  expect(may(OLD + 2, next.level + 9)).toBe(false);
});

it('data of a level below the floor are written in the formats of 0.7.0', () => {
  const released = { log: 2, state: 3, operation: 12, part: 20, configuration: 1, 'reknit/incidents/': 1, 'reknit/roles/': 2 };
  const written = Object.keys(released).map((name) => [name, formatAt(name as Format, 3)]);
  expect(Object.fromEntries(written)).toEqual(released);
});
