// Long keys are held in memory. A scan passes every key that is held, so its steps tell how many there are.
import { type KeySpace, memoryPagesHome } from '@reknit/mvcc';
import { describe, expect, test } from 'vitest';
import {
  ALL,
  compactPhysically,
  deleteOf,
  finish,
  flushAt,
  get,
  granted,
  keysOf,
  openSpace,
  put,
  rangeOf,
} from '../support/requests.js';
import { backEnds, closing } from './back-ends.js';

const KEYS = 1200;
const long = (at: number): string => `${10_000 + at}`.padEnd(1000, 'l');

function stepsOfScan(space: KeySpace): number {
  const job = space.deletionJob(deleteOf('1', '2'));
  let steps = 1;
  while (job.step() === undefined) steps++;
  return steps;
}

async function fill(space: KeySpace): Promise<void> {
  for (let at = 0; at < KEYS; at++) put(space, long(at), 'v');
  put(space, long(50_000), 'stays');
  await flushAt(space);
}

async function deleteAndCompact(space: KeySpace): Promise<void> {
  granted(space.deleteRange(deleteOf('1', '2')));
  put(space, 'short', 'v');
  granted(space.compact(space.revision));
  await flushAt(space);
}

describe.each(backEnds())('long keys on $name', ({ newHome }) => {
  test('are forgotten once their last version is compacted, but not by a reader that began before', async () => {
    const home = newHome();
    const space = closing(openSpace(home));
    await fill(space);
    const reader = space.rangeJob(rangeOf({ ...ALL, keysOnly: true }));
    await deleteAndCompact(space);
    expect(stepsOfScan(space)).toBeGreaterThan(1);
    await compactPhysically(space);
    expect(stepsOfScan(space)).toBe(1);
    expect(keysOf(granted(await finish(reader)))).toHaveLength(KEYS + 1);

    put(space, long(7), 'again');
    await flushAt(space);
    expect((await finish(space.scrubJob())).damaged).toEqual([]);
    expect([7, 8, 50_000].map((at) => get(space, long(at)))).toEqual(['again', undefined, 'stays']);
  });
});

test('long keys are forgotten in slices, except one that a flush is writing meanwhile', async () => {
  const held: (() => void)[] = [];
  let isHeld = false;
  const home = memoryPagesHome({ schedule: (run) => (isHeld ? void held.push(run) : run()) });
  const space = openSpace(home);
  await fill(space);
  await deleteAndCompact(space);
  const job = space.compactionJob()!;
  while (space.counts.compactedVersions < 2 * KEYS) job.step();

  isHeld = true;
  put(space, long(7), 'again');
  const flushed = flushAt(space);
  let steps = 0;
  while (job.step() === undefined) steps++;
  isHeld = false;
  for (const run of held) run();
  await flushed;
  expect(steps).toBeGreaterThan(2);
  expect(get(space, long(7))).toBe('again');
  expect((await finish(space.scrubJob())).damaged).toEqual([]);
});
