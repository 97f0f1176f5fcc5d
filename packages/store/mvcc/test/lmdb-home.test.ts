import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { utf8Decode } from '@reknit/base';
import { AccessError, DamagedStateError, FormatError, type Pages, type PageWrite } from '@reknit/mvcc';
import { lmdbPagesHome } from '@reknit/mvcc/lmdb';
import { beforeEach, expect, test } from 'vitest';
import { openFilesIn } from '../../../../tests/support/open-files.js';
import { scratchDirectory } from '../../../../tests/support/scratch.js';
import { bytes, completed } from './support/requests.js';

let directory: string;

beforeEach(() => {
  directory = scratchDirectory();
});

const write = (pages: Pages, value: string): Promise<void> =>
  completed((done) => pages.write([{ table: 'meta', key: bytes('key'), value: bytes(value) }], done));

const generations = (): string[] => readdirSync(directory).filter((name) => /^pages-\d+$/.test(name));

test('a directory is made, and holds one generation and the name of it', async () => {
  const nested = join(directory, 'not', 'there');
  const pages = lmdbPagesHome({ directory: nested }).openCurrent();
  await write(pages, '1');
  expect(readFileSync(join(nested, 'CURRENT'), 'utf8')).toBe('1\n');
  expect(existsSync(join(nested, 'pages-1'))).toBe(true);
  pages.close();
});

test('what is left of unfinished generations is removed at the next start', async () => {
  const pages = lmdbPagesHome({ directory }).openCurrent();
  await write(pages, '1');
  pages.close();
  writeFileSync(join(directory, 'pages-2'), 'rest');
  writeFileSync(join(directory, 'pages-2-lock'), 'rest');
  const again = lmdbPagesHome({ directory }).openCurrent();
  expect(generations()).toEqual(['pages-1']);
  again.close();
});

test('the old generation is freed off the event loop, and after LMDB has let go of it', async () => {
  const home = lmdbPagesHome({ directory });
  const [old, created] = [home.openCurrent(), home.create()];
  await new Promise<void>((resolve) => home.promote(() => resolve()));
  const removed = (): string[] => openFilesIn(directory).filter((name) => name === 'pages-1 (deleted)');
  old.close();
  expect(removed()).not.toEqual([]);
  await expect.poll(removed).toEqual([]);
  created.close();
});

test('a generation that is given up frees its space at once', async () => {
  const home = lmdbPagesHome({ directory });
  const [current, created] = [home.openCurrent(), home.create()];
  await write(created, 'new');
  created.close();
  home.discard!();
  expect(openFilesIn(directory).filter((name) => name.startsWith('pages-2'))).toEqual([]);
  current.close();
});

test('a promotion leaves only the new generation, and numbers rise over restarts', async () => {
  const home = lmdbPagesHome({ directory });
  const old = home.openCurrent();
  const created = home.create();
  await write(created, 'new');
  await new Promise<void>((resolve) => home.promote(() => resolve()));
  old.close();
  expect(generations()).toEqual(['pages-2']);
  created.close();
  const later = lmdbPagesHome({ directory });
  later.openCurrent();
  later.create();
  expect(generations()).toEqual(['pages-2', 'pages-3']);
});

test('a CURRENT that names no generation is refused and left as it is', () => {
  writeFileSync(join(directory, 'CURRENT'), 'garbage');
  expect(() => lmdbPagesHome({ directory }).openCurrent()).toThrow(FormatError);
  expect(readFileSync(join(directory, 'CURRENT'), 'utf8')).toBe('garbage');
});

async function stateWith(value: string): Promise<void> {
  const pages = lmdbPagesHome({ directory }).openCurrent();
  await write(pages, value);
  pages.close();
}

test('without CURRENT nothing is taken for left over: the only state there is stays, and the error says how to name it again', async () => {
  await stateWith('precious');
  renameSync(join(directory, 'pages-1'), join(directory, 'pages-7'));
  rmSync(join(directory, 'CURRENT'));
  const before = readFileSync(join(directory, 'pages-7'));
  expect(() => lmdbPagesHome({ directory }).openCurrent()).toThrow(`echo 7 > ${join(directory, 'CURRENT')}`);
  expect(readFileSync(join(directory, 'pages-7')).equals(before)).toBe(true);
  writeFileSync(join(directory, 'CURRENT'), '7\n');
  const pages = lmdbPagesHome({ directory }).openCurrent();
  const view = pages.view();
  expect(utf8Decode(view.get('meta', bytes('key'))!)).toBe('precious');
  view.close();
  pages.close();
});

test('a CURRENT whose generation is missing does not cost the others', async () => {
  await stateWith('precious');
  writeFileSync(join(directory, 'CURRENT'), '2\n');
  expect(() => lmdbPagesHome({ directory }).openCurrent()).toThrow(FormatError);
  expect(generations()).toEqual(['pages-1']);
});

test('a CURRENT that cannot be read is not a missing one', async () => {
  await stateWith('precious');
  rmSync(join(directory, 'CURRENT'));
  mkdirSync(join(directory, 'CURRENT'));
  expect(() => lmdbPagesHome({ directory }).openCurrent()).toThrow(AccessError);
  expect(generations()).toEqual(['pages-1']);
});

test('a file that is no state is refused, not handed to lmdb, which would end the process', () => {
  writeFileSync(join(directory, 'CURRENT'), '1\n');
  writeFileSync(join(directory, 'pages-1'), 'garbage'.repeat(1000));
  expect(() => lmdbPagesHome({ directory }).openCurrent()).toThrow(DamagedStateError);
});

test('a promotion that cannot be written is an error, and the old generation stays current', async () => {
  const home = lmdbPagesHome({ directory });
  const old = home.openCurrent();
  await write(old, 'old');
  home.create();
  rmSync(directory, { recursive: true, force: true });
  const error = await new Promise((resolve) => home.promote(resolve));
  expect(error).toBeInstanceOf(Error);
  old.close();
});

test('a write after the close is an error, not silence', async () => {
  const pages = lmdbPagesHome({ directory }).openCurrent();
  await write(pages, '1');
  pages.close();
  await expect(write(pages, '2')).rejects.toThrow('closed');
});

test('a batch that may take its time goes in small pieces, and hurries once it may not, or others wait behind it', async () => {
  const pages = lmdbPagesHome({ directory }).openCurrent();
  let taken = 0;
  function* writes(count: number): IterableIterator<PageWrite> {
    for (let n = 0; n < count; n++) {
      taken++;
      yield { table: 'meta', key: bytes(`key-${n}`), value: bytes('value') };
    }
  }
  /** The largest number of writes that were taken between two questions whether there is time. */
  const largestPiece = (count: number, mayTakeTime: () => boolean): Promise<number> =>
    new Promise((resolve, reject) => {
      let [largest, before] = [0, (taken = 0)];
      const asked = (): boolean => {
        largest = Math.max(largest, taken - before);
        before = taken;
        return mayTakeTime();
      };
      pages.write(writes(count), (error) => (error === undefined ? resolve(largest) : reject(error)), asked);
    });
  const small = await largestPiece(1000, () => true);
  expect(small).toBeLessThan(200);
  expect(await largestPiece(3000, () => false)).toBeGreaterThan(2 * small);
  // The pieces of a long batch grow, so that it needs fewer syncs.
  expect(await largestPiece(4000, () => true)).toBe(3 * small);
  let asked = 0;
  expect(await largestPiece(3000, () => asked++ < 4)).toBeGreaterThan(2 * small);
  const hurried = largestPiece(1000, () => ++asked > 0);
  const follower = new Promise((done) => pages.write(writes(1), done));
  // Once another batch waits, nobody asks whether there is time.
  asked = 0;
  await Promise.all([hurried, follower]);
  expect([asked, taken]).toEqual([0, 1001]);
  pages.close();
});
