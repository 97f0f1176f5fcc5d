import { expect, test } from 'vitest';
import { missingWalFile } from '../src/missing-wal.js';
import { parseLineage, parseLsn } from '../src/timelines.js';

const segment = (timeline: number, number: number): string => `0000000${timeline}000000000000000${number}`;
const HISTORIES = ['00000002.history', '00000003.history'];

/** The primary is on timeline 3. @param ends where the timelines 1 and 2 end */
function missing(at: readonly [number, string], ends: readonly string[], files: readonly string[], flushed = '0/8000100') {
  const lineage = parseLineage(3, ends.map((end, index) => `${index + 1}\t${end}\tpromoted\n`).join(''));
  const source = { major: 15, lineage, flushed: parseLsn(flushed), oldest: 0, segmentBytes: 2 ** 24, files: new Set(files) };
  return missingWalFile({ timeline: at[0], offset: parseLsn(at[1]) }, HISTORIES.slice(0, 1), source);
}

const IN_ONE_SEGMENT = ['0/6000100', '0/6000200'];

test('the segment in which a timeline ends is read from the next timeline, and not from a partial file', () => {
  const files = [...HISTORIES, `${segment(1, 6)}.partial`, `${segment(2, 6)}.partial`, segment(3, 6)];
  expect(missing([1, '0/6000080'], IN_ONE_SEGMENT, files)).toBe(segment(2, 6));
  expect(missing([1, '0/6000100'], IN_ONE_SEGMENT, files)).toBeUndefined();
  expect(missing([2, '0/6000180'], IN_ONE_SEGMENT, files)).toBeUndefined();
  expect(missing([1, '0/6000080'], IN_ONE_SEGMENT, [...files, segment(2, 6)])).toBeUndefined();
});

test('a gap counts once the replica has reached it, although older segments are there', () => {
  const files = [...HISTORIES, segment(1, 3), segment(1, 5)];
  expect(missing([1, '0/3FFFFF8'], IN_ONE_SEGMENT, files)).toBeUndefined();
  expect(missing([1, '0/4000000'], IN_ONE_SEGMENT, files)).toBe(segment(1, 4));
});

test('a timeline that ends with its segment keeps that segment', () => {
  const files = [...HISTORIES, segment(1, 5), segment(2, 6)];
  for (const offset of ['0/5000100', '0/6000000'])
    expect(missing([1, offset], ['0/6000000', '0/7000100'], files)).toBeUndefined();
});

test('a segment that the primary has not begun is not missing', () => {
  expect(missing([3, '0/8000000'], IN_ONE_SEGMENT, [], '0/8000000')).toBeUndefined();
  expect(missing([3, '0/8000000'], IN_ONE_SEGMENT, [], '0/8000100')).toBe(segment(3, 8));
});

test('a later history is needed only if the replica lacks it too', () => {
  expect(missing([1, '0/5000100'], IN_ONE_SEGMENT, [segment(1, 5)])).toBe('00000003.history');
  expect(missing([1, '0/5000100'], IN_ONE_SEGMENT, [segment(1, 5), '00000003.history'])).toBeUndefined();
});
