import { describe, expect, it } from 'vitest';
import type { GroupId, LogEntry, Wal } from '../src/index.js';
import { appendOf, Bench, contentOf, entryOf, find, identityOf, slotOf } from './support.js';

const [BUSY, STUCK] = [1 as GroupId, 2 as GroupId];
const PAYLOAD = 'x'.repeat(700);
const HARD_STATE = { round: 1, vote: 'node-1', history: 0, commit: 0 };
const ignore = (): void => {};

function advance(bench: Bench, wal: Wal, entries: number): void {
  for (let left = entries; left > 0; left--) {
    const index = wal.groups.get(BUSY)!.lastIndex + 1;
    bench.write(wal, appendOf(BUSY, { entries: [entryOf(index, 1, PAYLOAD)] }));
    bench.setBase(wal, BUSY, index, 1);
  }
}

/** A log whose segments are all held by the first entries of one group. */
function pinned(entries: readonly LogEntry[] = [entryOf(1, 1, 'undecided'), entryOf(2, 1)]): { bench: Bench; wal: Wal } {
  const bench = new Bench({ segmentBytes: 16 * 1024 });
  const wal = bench.open();
  for (const group of [BUSY, STUCK]) wal.createGroup(identityOf(group), { index: 0, round: 0 });
  bench.write(wal, appendOf(STUCK, { entries, hardState: HARD_STATE }));
  advance(bench, wal, 60);
  expect(wal.statistics().segments).toBeGreaterThan(5);
  return { bench, wal };
}

describe('a dropped group', () => {
  it('frees its segments, stays gone after a power cut, and its number is refused', () => {
    const { bench, wal } = pinned();
    wal.dropGroup(STUCK, ignore);
    expect(() => wal.createGroup(identityOf(STUCK), { index: 0, round: 0 })).toThrow('used once');
    bench.settle();
    expect(wal.statistics().segments).toBeLessThanOrEqual(2);
    bench.machine.crash();
    expect([...bench.open().groups.keys()]).toEqual([BUSY]);
  });

  it('stays gone when the batch with the record is damaged', () => {
    const { bench, wal } = pinned();
    bench.write(wal, appendOf(BUSY, { entries: [entryOf(61, 1, 'holds the segment')] }));
    wal.append([appendOf(BUSY, { hardState: HARD_STATE })], ignore);
    wal.append([appendOf(STUCK, { entries: [entryOf(3, 1, 'beside the record')] })], ignore);
    wal.dropGroup(STUCK, ignore);
    bench.settle();
    bench.write(wal, appendOf(BUSY, { entries: [entryOf(62, 1)] }));
    const { path, offset } = find(bench, 'beside the record');
    bench.machine.disk.corrupt(path, offset, 1);
    const opened = bench.tryOpen();
    expect(opened.ok && [opened.repaired.map(({ kind }) => kind), [...opened.wal.groups.keys()]]).toEqual([['rot'], [BUSY]]);
  });

  it('may have entries and its record in the oldest batch of the log', () => {
    for (let filler = 0; filler < 12; filler++) {
      const { bench, wal } = pinned();
      advance(bench, wal, filler);
      wal.append([appendOf(BUSY, { hardState: HARD_STATE })], ignore);
      wal.append([appendOf(STUCK, { entries: [entryOf(3, 1, PAYLOAD.repeat(2))] })], ignore);
      wal.dropGroup(STUCK, ignore);
      advance(bench, wal, 1);
      expect([...bench.open().groups.keys()]).toEqual([BUSY]);
    }
  });
});

describe('relocating', () => {
  it('keeps the log bounded beside a group whose base never moves', () => {
    const { bench, wal } = pinned();
    const content = contentOf(wal, STUCK);
    for (let round = 0; round < 40; round++) {
      wal.relocate(STUCK, 2, 1e6, ignore);
      advance(bench, wal, 4);
      expect(wal.statistics().segments).toBeLessThanOrEqual(4);
    }
    bench.machine.crash();
    const again = bench.open();
    expect([contentOf(again, STUCK), again.groups.get(STUCK)!.hardState]).toEqual([content, HARD_STATE]);
  });

  it('keeps ballots and holes, stops at its limit, and copies nothing twice', () => {
    const slots = [slotOf(1, 1, 4), slotOf(3, 1, 5), slotOf(4, 1, 6)];
    const { bench, wal } = pinned(slots);
    expect([1, 1e6, 1e6].map((bytesMax) => wal.relocate(STUCK, 1, bytesMax, ignore))).toEqual([1, 2, 0]);
    bench.settle();
    expect(wal.statistics().segments).toBeLessThanOrEqual(2);
    const log = bench.open().groups.get(STUCK)!;
    expect([...log.read(1, 4, 1e6), ...log.read(3, 4, 1e6)]).toEqual(slots);
    expect(log.heldThrough).toBe(1);
  });

  it('leaves a damaged entry in its segment until it is repaired', () => {
    const { bench, wal } = pinned();
    const { path, offset } = find(bench, 'undecided');
    bench.machine.disk.corrupt(path, offset, 1);
    expect(wal.relocate(STUCK, 1, 1e6, ignore)).toBe(1);
    bench.settle();
    expect(wal.groups.get(STUCK)!.damaged).toEqual([1]);
    expect(bench.segments()).toContain(path);
    bench.write(wal, appendOf(STUCK, { entries: [entryOf(1, 1, 'undecided')] }));
    expect(bench.segments()).not.toContain(path);
  });
});
