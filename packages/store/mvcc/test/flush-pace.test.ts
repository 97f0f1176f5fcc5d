import { memoryPagesHome, openKeySpace, type PagesHome } from '@reknit/mvcc';
import { expect, test } from 'vitest';
import { put } from './support/requests.js';

test('a flush of a large layer hurries before the overlay is full, although the next flush is not due', () => {
  const pages = memoryPagesHome().openCurrent();
  let mayTakeTime: (() => boolean) | undefined;
  pages.write = (_batch, _done, asked) => {
    mayTakeTime = asked;
  };
  const options = { branch: 'b', flushBytes: 28_000, overlayBytesMax: 64_000 };
  const space = openKeySpace({ openCurrent: () => pages } as PagesHome, options);
  const fillTo = (bytes: number): void => {
    while (space.statistics().overlayBytes < bytes) put(space, 'a', 'x'.repeat(100));
  };
  fillTo(40_000);
  space.flush(() => undefined);
  expect(mayTakeTime?.()).toBe(true);
  fillTo(60_000);
  expect([space.overlayFull, mayTakeTime?.()]).toEqual([false, false]);
});
