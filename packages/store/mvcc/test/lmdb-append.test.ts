// Records come in the order of their keys, so LMDB is told to append them.
import type { Pages, PageWrite } from '@reknit/mvcc';
import { lmdbPagesHome } from '@reknit/mvcc/lmdb';
import { expect, test } from 'vitest';
import { scratchDirectory } from '../../../../tests/support/scratch.js';

const row = (table: string, number: number, bytes = 1000): PageWrite => ({
  table,
  key: Uint8Array.of(number >> 8, number),
  value: new Uint8Array(bytes),
});
const written = (pages: Pages, batch: PageWrite[]): Promise<Error | undefined> => new Promise((done) => pages.write(batch, done));

test('records of a kilobyte fill their pages', async () => {
  const pages = lmdbPagesHome({ directory: scratchDirectory() }).openCurrent();
  const records = Array.from({ length: 2000 }, (_, at) => row('records', at + 1));
  expect(await written(pages, [...records, row('meta', 1)])).toBeUndefined();
  expect(pages.sizeBytes().inUse).toBeLessThan(2000 * 1100);
  pages.close();
});

test.each([
  [1, 1000],
  [999, 1000],
  [1000, 1000],
  [4200, 1000],
  [101, 10],
  [2500, 10],
])('what follows %i records of %i bytes is not written if LMDB has skipped them', async (count, bytes) => {
  const directory = scratchDirectory();
  const [pages, stranger] = [lmdbPagesHome({ directory }).openCurrent(), lmdbPagesHome({ directory }).openCurrent()];
  // To the first writer this looks like a key that the disk has changed.
  await written(stranger, [row('records', 60_000)]);
  const records = Array.from({ length: count }, (_, at) => row('records', at + 1, bytes));
  expect((await written(pages, [...records, row('meta', 1)]))?.message).toMatch(/holds a key that was not written to it/);
  const view = pages.view();
  expect([...view.range('meta', {})]).toEqual([]);
  view.close();
  for (const each of [pages, stranger]) each.close();
});
