// The list of free pages: files of lmdb 3, which older versions of Reknit used, and writes that lmdb 3 cannot commit.
import { closeSync, openSync, readFileSync, statSync, writeFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { open as openWithLmdb } from 'lmdb';
import { beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { unpack } from '../../../../../tests/frozen/sets.js';
import { openFilesIn } from '../../../../../tests/support/open-files.js';
import { scratchDirectory } from '../../../../../tests/support/scratch.js';
import { lmdbPagesHome } from '../../src/lmdb/index.js';
import { findDamage, readFreeList } from '../../src/lmdb/page-file.js';
import { PageReader } from '../../src/lmdb/page-reader.js';
import { LEASES, recordKey } from '../../src/page-keys.js';
import type { Pages } from '../../src/pages.js';
import { completed } from '../support/requests.js';

const BINARY = { encoding: 'binary', keyEncoding: 'binary' } as const;

let directory: string;
let path: string;

beforeEach(() => {
  directory = scratchDirectory();
  path = join(directory, 'pages-1');
  writeFileSync(join(directory, 'CURRENT'), '1\n');
});

const numbers = (from: number, count: number, step = 1): number[] => Array.from({ length: count }, (_, at) => from + at * step);
const keyOf = (number: number): Buffer => Buffer.from(recordKey(number, 0));
const rowOf = (number: number): Buffer => Buffer.alloc(1200, String(number));
const open = (): Pages => lmdbPagesHome({ directory }).openCurrent();

const put = (pages: Pages, keys: readonly number[]): Promise<void> =>
  completed((done) => {
    const writes = keys.map((number) => ({ table: LEASES, key: keyOf(number), value: rowOf(number) }));
    pages.write(writes, done);
  });

async function close(pages: Pages): Promise<void> {
  pages.close();
  await vi.waitUntil(() => openFilesIn(directory).length === 0, { timeout: 60_000, interval: 5 });
}

async function expectRows(pages: Pages, keys: readonly number[]): Promise<void> {
  const view = pages.view();
  const rows = Array.from(view.range(LEASES, {}), (row) => Buffer.concat(row));
  view.close();
  await close(pages);
  expect(Buffer.concat(rows).equals(Buffer.concat(keys.flatMap((number) => [keyOf(number), rowOf(number)])))).toBe(true);
  expect(findDamage(path, 0)).toBeUndefined();
}

function isPlain(): boolean {
  const file = openSync(path, 'r');
  try {
    return readFreeList(new PageReader(file, 0), statSync(path).size).isPlain;
  } finally {
    closeSync(file);
  }
}

describe.each([4096, 16_384])('a file of lmdb 3 with pages of %i bytes', (pageSize) => {
  const KEPT = [...numbers(1, 1000), ...numbers(9001, 1000)];

  beforeEach(() => {
    unpack(`lmdb-3-pages-of-${pageSize}`, directory);
    expect(isPlain()).toBe(false);
  });

  test('opens whole, and its free pages are used again', async () => {
    const pages = open();
    const { size } = statSync(path);
    await put(pages, numbers(10_001, 6000));
    await expectRows(pages, [...KEPT, ...numbers(10_001, 6000)]);
    expect(statSync(path).size).toBe(size);
  });

  test('is converted only once', async () => {
    await close(open());
    const converted = readFileSync(path);
    await close(open());
    expect(readFileSync(path).equals(converted)).toBe(true);
  });

  test('opens whole after a crash that left the new list without its meta page', async () => {
    const head = readFileSync(path).subarray(0, 2 * pageSize);
    await close(open());
    const file = openSync(path, 'r+');
    writeSync(file, head);
    closeSync(file);
    expect(isPlain()).toBe(false);
    const pages = open();
    await put(pages, numbers(10_001, 1000));
    await expectRows(pages, [...KEPT, ...numbers(10_001, 1000)]);
  });
});

// lmdb 3.5 fails a commit with each of these seeds, each in another way. Small pages make the list's tree deep after few writes.
test.each([34, 39, 71])('every commit succeeds while readers hold back many free pages (seed %i)', async (seed) => {
  const table = openWithLmdb({ path, noSubdir: true, pageSize: 512, noSync: true, overlappingSync: false, ...BINARY });
  onTestFinished(() => table.close());
  const stored = new Set<number>();
  let state = seed;
  const below = (limit: number): number => {
    state = (state * 48_271) % 2_147_483_647;
    return state % limit;
  };
  const write = (number: number, removes: boolean): void => {
    const key = Buffer.from([0, 0, number >> 8, number]);
    if (removes) table.removeSync(key);
    else table.putSync(key, Buffer.alloc(40));
    stored[removes ? 'delete' : 'add'](number);
  };
  for (let round = 0; round < 15; round++) {
    const size = [1, 10, 60, 250, 1000][below(5)]!;
    const step = below(3) === 0 ? 1 + below(40) : 1;
    const removes = below(2) === 0;
    let next = below(8000) + step;
    table.resetReadTxn();
    const reader = table.useReadTransaction();
    for (let left = below(Math.min(400, Math.floor(8000 / size))); left >= 0; left--, next += size * step)
      table.transactionSync(() => numbers(next, size, step).map((number) => write(number % 8000, removes)));
    table.resetReadTxn();
    reader.done();
  }
  expect(table.getKeysCount()).toBe(stored.size);
});
