import { expect, test } from 'vitest';
import { segmentName } from '../src/archive/wal-files.js';
import { type BaseBackup, type Contents, chainsOf, fullsToKeep, rivalOf } from '../src/backup/chains.js';
import { type Beginning, lsnText, parseLineage, tipOf, withNextMark } from '../src/timelines.js';

const SEGMENT = 2 ** 24;

/** Returns the history of a timeline that leaves its parent in the middle of a segment. */
const fork = (history: string, parent: number, segment: number, beginning: Beginning): string =>
  `${withNextMark(history, beginning)}\n${parent}\t${lsnText((segment + 0.5) * SEGMENT)}\tno recovery target specified\n`;

function backup(timeline: number, segment: number, time: number): BaseBackup {
  const [id, start] = [`${time}F`, segment * SEGMENT + 40];
  return { id, full: id, kind: 'full', time, bytes: 1, restoredBytes: 1, timeline, start, stop: start + 200, hasAllFiles: true };
}

/** @param timelines by number: the history, and the stored segments */
const contents = (backups: readonly BaseBackup[], timelines: Record<number, [string, number[]]>): Contents => ({
  backups,
  segmentBytes: SEGMENT,
  lineages: Object.entries(timelines).map(([number, [history]]) => parseLineage(Number(number), history)),
  segments: new Set(
    Object.entries(timelines).flatMap(([number, [, all]]) => all.map((at) => segmentName(Number(number), at * SEGMENT, SEGMENT))),
  ),
});

const outline = (stored: Contents) =>
  chainsOf(stored).map(({ lineage, from, end }) => ({ timeline: tipOf(lineage).number, from, end: end / SEGMENT }));

test('a missing segment ends a chain, and only a backup with all its files begins the next', () => {
  const backups = [backup(1, 1, 10), backup(1, 3, 20), { ...backup(1, 4, 30), hasAllFiles: false }, backup(1, 5, 40)];
  expect(outline(contents(backups, { 1: ['', [1, 2, 4, 5, 6]] }))).toEqual([
    { timeline: 1, from: 10, end: 3 },
    { timeline: 1, from: 40, end: 7 },
  ]);
});

test('the latest timeline counts, not the highest, and expiry keeps its WAL', () => {
  const backups = [backup(1, 1, 10), backup(3, 4, 25), backup(2, 3, 40)];
  const stored = contents(backups, {
    1: ['', [1]],
    3: [fork('', 1, 2, { beganAt: 20 }), [2, 3, 4]],
    2: [fork('', 1, 2, { beganAt: 30 }), [2, 3]],
  });
  expect(outline(stored)).toEqual([{ timeline: 2, from: 10, end: 4 }]);
  expect(backups.map((needed) => fullsToKeep(stored, [needed]))).toEqual([3, 3, 1]);
  expect(stored.lineages.slice(1).map((lineage) => rivalOf(lineage, stored))).toEqual([undefined, 2]);
});

test('a descendant counts although its clock is behind, and no abandoned segment stands in for its own', () => {
  const second = fork('', 1, 2, { beganAt: 50 });
  const stored = contents([backup(1, 1, 10)], {
    1: ['', [1]],
    2: [second, [2, 3, 4]],
    3: [fork(second, 2, 3, { beganAt: 40 }), [4]],
  });
  expect(outline(stored)).toEqual([{ timeline: 3, from: 10, end: 3 }]);
});

test('a restore begins a branch at its promotion, and the earlier branch stays whole', () => {
  const restored = fork('', 1, 2, { beganAt: 50, isRestored: true });
  const stored = contents([backup(1, 1, 10), backup(1, 3, 30)], {
    1: ['', [1, 2, 3, 4, 5]],
    2: [restored, [2]],
    3: [fork(restored, 2, 3, { beganAt: 60 }), [3]],
  });
  expect(outline(stored)).toEqual([
    { timeline: 1, from: 10, end: 6 },
    { timeline: 3, from: 60, end: 4 },
  ]);
  expect(chainsOf(stored).map(({ backups }) => backups.length)).toEqual([2, 1]);
});

test('a timeline that Reknit has not begun is a rival, and is never restored', () => {
  const stored = contents([backup(1, 1, 10)], { 1: ['', [1, 2]], 2: [fork('', 1, 2, {}), [2, 3]] });
  expect(outline(stored)).toEqual([{ timeline: 1, from: 10, end: 3 }]);
  expect(rivalOf(stored.lineages[0]!, stored)).toBe(2);
});

test('a timeline that was begun by hand is no rival once it has archived nothing for ten minutes', () => {
  const rivalAfter = (minutes: number, beginning: Beginning, backups = [backup(1, 1, 10)]) => {
    const stored = contents(backups, { 1: ['', [1, 2]], 2: [fork('', 1, 2, beginning), [2, 3]] });
    const storedAt = new Map([2, 1].map((timeline, at) => [timeline, 1000 + at * minutes * 60_000]));
    return rivalOf(stored.lineages[0]!, { ...stored, storedAt });
  };
  expect([rivalAfter(9, {}), rivalAfter(10, {})]).toEqual([2, undefined]);
  // A restore would follow these two.
  expect([rivalAfter(10, { beganAt: 20 }), rivalAfter(10, {}, [backup(1, 1, 10), backup(2, 3, 20)])]).toEqual([2, 2]);
});
