// A compaction leaves the disk to writers, and hurries when nobody writes or the next one waits.
import { memoryPagesHome, openKeySpace } from '@reknit/mvcc';
import { expect, test } from 'vitest';
import { StorageMaintenance } from '../src/group/storage-maintenance.js';

test('a compaction takes its time only while entries are applied and no later compaction waits', () => {
  const due: (() => void)[] = [];
  const home = memoryPagesHome({ schedule: (run) => due.push(run) });
  const pages = home.openCurrent();
  const write = pages.write.bind(pages);
  let mayTakeTime: (() => boolean) | undefined;
  pages.write = (batch, done, asked) => {
    mayTakeTime = asked;
    write(batch, done);
  };
  const space = openKeySpace(Object.assign(Object.create(home), { openCurrent: () => pages }), { branch: 'b' });
  let now = 0;
  const clock = { now: () => now, wall: () => now, after: () => ({ cancel: () => undefined }), soon: () => undefined };
  const maintenance = new StorageMaintenance(
    space,
    clock,
    { snapshotCount: 1000, catchupEntries: 0, random: () => 0 },
    { durableIndex: () => space.applied.index, base: () => 0, baseMax: () => 0, oldThrough: () => 0, flushed: () => undefined },
  );
  const apply = (compacts: boolean): void => {
    space.put({ key: Uint8Array.of(1), value: Uint8Array.of(2), lease: 0n });
    if (compacts) space.compact(space.revision);
    space.end({ branch: 'b', epoch: 1, index: space.applied.index + 1, round: 1 });
  };
  apply(true);
  maintenance.tick(now);
  due.shift()!();
  expect(space.compactionFinished).toBe(false);
  const asked = mayTakeTime!;
  expect(asked()).toBe(true);
  now = 1000;
  expect(asked()).toBe(false);
  apply(false);
  maintenance.tick(now);
  expect(asked()).toBe(true);
  apply(true);
  expect(asked()).toBe(false);
});

test('a compaction that cannot be written is reported like a flush, and not thrown from a timer', () => {
  const due: (() => void)[] = [];
  const home = memoryPagesHome({ schedule: (run) => due.push(run) });
  const pages = home.openCurrent();
  const space = openKeySpace(Object.assign(Object.create(home), { openCurrent: () => pages }), { branch: 'b' });
  const clock = { now: () => 0, after: (_delay: number, run: () => void) => due.push(run) };
  const failures: Error[] = [];
  const callbacks = { failed: (error: Error) => failures.push(error) };
  const maintenance = new StorageMaintenance(space, clock, { random: () => 0 }, callbacks);
  space.put({ key: Uint8Array.of(1), value: Uint8Array.of(2), lease: 0n });
  space.compact(space.revision);
  space.end({ branch: 'b', epoch: 1, index: 1, round: 1 });
  space.flush(() => undefined);
  due.shift()!();
  const full = new Error('the disk is full');
  pages.write = (_batch, done) => due.push(() => done(full));
  maintenance.startCompaction();
  while (due.length > 0) due.shift()!();
  expect(failures).toEqual([full]);
});
