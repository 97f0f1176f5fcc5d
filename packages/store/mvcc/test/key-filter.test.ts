// A put of a new key skips its look-up by a filter. It must never take a live key for a new one.
import { type KeySpace, memoryPagesHome, type PagesHome } from '@reknit/mvcc';
import * as fc from 'fast-check';
import { expect, type MockInstance, test, vi } from 'vitest';
import { KeyFilter } from '../src/key-filter.js';
import { hashOfKey } from '../src/key-hash.js';
import type { ReadView } from '../src/read-view.js';
import { deleteOf, flushAt, granted, openSpace, put, putOf } from './support/requests.js';

/** The keys are scattered, some hold a zero byte, and a few are too long for the index. */
const keyAt = (at: number): string =>
  `${(at * 7919) % 100_003}${at % 5 === 0 ? '\0' : ''}${'x'.repeat(at % 499 === 0 ? 950 : 0)}`;

async function flushAll(space: KeySpace): Promise<void> {
  await flushAt(space, space.applied.index + 1);
}

test('puts and deletions find exactly the keys that a plain set holds, while the filter is built and after', async () => {
  const step = fc.record({
    kind: fc.constantFrom('put', 'put', 'put', 'delete'),
    from: fc.nat(9000),
    count: fc.integer({ min: 300, max: 1500 }),
    after: fc.constantFrom('nothing', 'nothing', 'flush', 'flush', 'begin-flush', 'restart'),
  });
  const property = fc.property(fc.array(step, { minLength: 8, maxLength: 12 }), async (steps) => {
    const home = memoryPagesHome();
    const live = new Set<string>();
    let space = openSpace(home);
    let flushing: Promise<void> | undefined;
    for (const { kind, from, count, after } of steps) {
      const wrong = Array.from({ length: count }, (_, at) => keyAt(from + at)).filter((key) => {
        if (kind === 'delete') return (granted(space.deleteRange(deleteOf(key))).deleted === 1) !== live.delete(key);
        const existed = live.size === live.add(key).size;
        return (granted(space.put(putOf(key, '', { prevKv: true }))).prevKv !== undefined) !== existed;
      });
      expect(wrong).toEqual([]);
      await flushing;
      if (after !== 'nothing') flushing = flushAll(space);
      if (after !== 'begin-flush') await flushing;
      if (after !== 'restart') continue;
      space.close();
      space = openSpace(home);
    }
  });
  await fc.assert(property, { numRuns: 8 });
}, 120_000);

test('after a restart, new keys soon need no look-up in the pages', async () => {
  const home = memoryPagesHome();
  const first = openSpace(home);
  for (let at = 0; at < 3000; at++) put(first, keyAt(at), '');
  await flushAll(first);
  first.close();
  const pages = home.openCurrent();
  const view = pages.view();
  const { mock } = vi.spyOn(view, 'first');
  vi.spyOn(pages, 'view').mockReturnValue(view);
  const space = openSpace({ openCurrent: () => pages } as PagesHome);
  for (let at = 3000; at < 7000; at++) put(space, keyAt(at), '');
  const lookUps = mock.calls.length;
  expect(lookUps).toBeGreaterThan(1000);
  for (let at = 7000; at < 10_000; at++) put(space, keyAt(at), '');
  expect(mock.calls.length - lookUps).toBeLessThan(30);
});

test('beside large layers the filter waits for their flush, and then knows the keys from before and since', async () => {
  const pages = memoryPagesHome().openCurrent();
  const space = openSpace({ openCurrent: () => pages } as PagesHome);
  for (let at = 0; at < 21_000; at++) put(space, `old ${at % 1000}`, '');
  for (let at = 0; at < 100; at++) put(space, `new ${at}`, '');
  const view = pages.view.bind(pages);
  let first!: MockInstance;
  vi.spyOn(pages, 'view').mockImplementation(() => {
    const opened = view();
    first = vi.spyOn(opened, 'first');
    return opened;
  });
  const flushing = flushAll(space);
  for (let at = 100; at < 200; at++) put(space, `new ${at}`, '');
  await flushing;
  for (let at = 200; at < 20_000; at++) put(space, `new ${at}`, '');
  expect(first.mock.calls.length).toBeLessThan(8000);
  const known = [...Array(1000).keys()].flatMap((at) => [`old ${at}`, `new ${at}`]);
  expect(known.filter((key) => granted(space.put(putOf(key, '', { prevKv: true }))).prevKv === undefined)).toEqual([]);
});

test('the filter grows without losing a key, and starts again when most keys are gone', () => {
  const empty = { layers: [], view: memoryPagesHome().openCurrent().view() } as unknown as ReadView;
  const filter = new KeyFilter();
  while (!filter.excludes('absent')) filter.missed(empty);
  const keys = Array.from({ length: 120_000 }, (_, at) => `key ${at}`);
  for (const key of keys) filter.created(hashOfKey(key));
  expect(keys.filter((key) => filter.excludes(key))).toEqual([]);
  expect(keys.filter((key) => !filter.excludes(`other ${key}`)).length).toBeLessThan(keys.length / 20);
  for (const _ of keys) filter.deleted();
  expect(filter.excludes('absent')).toBe(false);
});
