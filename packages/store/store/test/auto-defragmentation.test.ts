import { expect, test } from 'vitest';
import { AutoDefragmentation } from '../src/housekeeping/auto-defragmentation.js';

/** Returns the seconds of an hour at which a defragmentation begins. None of them succeeds. */
function beginnings({ size = 100, inUse = 10, finished = true, compactsEvery = 3600 }): number[] {
  const auto = new AutoDefragmentation(() => 0);
  const statistics = () => ({ keys: 0, overlayBytes: 0, sizeBytes: size * 2 ** 20, inUseBytes: inUse * 2 ** 20 });
  return Array.from({ length: 3600 }, (_, second) => second).filter((second) => {
    const compactRevision = 1 + Math.floor(second / compactsEvery);
    return auto.isDue({ compactRevision, compactionFinished: finished, statistics }, second * 1000);
  });
}

test('a compaction that frees most of the file leads to one attempt', () => {
  expect(beginnings({})).toEqual([5]);
});

test('frequent compactions lead to one attempt in half an hour', () => {
  expect(beginnings({ compactsEvery: 300 })).toEqual([5, 1810]);
});

test('gigabytes that are nearly all free are given back during the pause', () => {
  expect(beginnings({ size: 4000, inUse: 100, compactsEvery: 1500 })).toEqual([5, 1505, 3005]);
  expect(beginnings({ size: 4000, inUse: 1000, compactsEvery: 1500 })).toEqual([5, 1810]);
});

test.each([{ inUse: 51 }, { size: 30, inUse: 1 }, { finished: false }])('nothing is copied with %o', (state) => {
  expect(beginnings(state)).toEqual([]);
});
