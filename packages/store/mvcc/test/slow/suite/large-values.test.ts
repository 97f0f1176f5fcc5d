// A slice of work over large values is no longer than one over small ones: whoever works in slices does it so that others need
// not wait, and 500 values of a megabyte are half a second.
import type { Job, KeySpace } from '@reknit/mvcc';
import { beforeEach, describe, expect, test } from 'vitest';
import { backEnds } from '../../suite/back-ends.js';
import { ALL, deleteOf, flushAt, granted, openSpace, opRange, put, rangeOf } from '../../support/requests.js';

const VALUES = 12;
const VALUE_BYTES = 500_000;
/** Two of them are about a slice: so many are needed at least. */
const SLICES_MIN = 4;

describe.each(backEnds())('large values on $name', ({ newHome }) => {
  let space: KeySpace;

  beforeEach(async () => {
    space = openSpace(newHome());
    for (let at = 0; at < VALUES; at++) put(space, `key-${at}`, String(at % 10).repeat(VALUE_BYTES));
    await flushAt(space, 1);
  });

  const slicesOf = async (job: Job<unknown> | undefined): Promise<number> => {
    for (let slices = 1; ; slices++) {
      if (job?.step() !== undefined) return slices;
      await new Promise((resolve) => setImmediate(resolve));
    }
  };

  test.each([
    ['in the order of keys', {}],
    ['by revision', { sortTarget: 3, sortOrder: 2 }],
    ['by value', { sortTarget: 4, sortOrder: 1 }],
  ] as const)('a range %s is read in many slices', async (_name, order) => {
    const pieces: number[] = [];
    const job = space.rangeJob(rangeOf({ ...ALL, ...order }), (kvs) => pieces.push(kvs.length));
    expect(await slicesOf(job)).toBeGreaterThanOrEqual(SLICES_MIN);
    expect(Math.max(...pieces)).toBeLessThanOrEqual(VALUES / SLICES_MIN);
  });

  test('those that a transaction asks for are not all read while it is applied', async () => {
    const success = Array.from({ length: VALUES }, (_, at) => opRange({ key: `key-${at}` }));
    const applied = granted(space.txn({ compare: [], success, failure: [] }));
    expect(await slicesOf(applied.rest)).toBeGreaterThanOrEqual(SLICES_MIN);
    expect(applied.responses.map((each) => each.kind === 'range' && each.result.kvs[0]!.value.length)).toEqual(
      success.map(() => VALUE_BYTES),
    );
  });

  test('so are a hash, a scrub and a deletion that gives back what it took', async () => {
    expect(await slicesOf(space.hashJob(0))).toBeGreaterThanOrEqual(SLICES_MIN);
    expect(await slicesOf(space.scrubJob())).toBeGreaterThanOrEqual(SLICES_MIN);
    expect(await slicesOf(space.deletionJob(deleteOf('key-', 'key.', true)))).toBeGreaterThanOrEqual(SLICES_MIN);
  });
});
