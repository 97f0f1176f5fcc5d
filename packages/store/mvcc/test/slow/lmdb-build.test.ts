// Files that the builder writes without LMDB. LMDB must read them and go on writing to them, and no check may find fault with them.
import { mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { compareBytes, toHex } from '@reknit/base';
import { openKeySpace, type Pages, type PagesBuilder, type PageWrite } from '@reknit/mvcc';
import { lmdbPagesHome } from '@reknit/mvcc/lmdb';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { scratchDirectory } from '../../../../../tests/support/scratch.js';
import { searchSize } from '../../../../../tests/support/search-size.js';
import { RowSorter } from '../../src/lmdb/build/row-sorter.js';
import { findDamage } from '../../src/lmdb/page-file.js';

type Row = readonly [key: Uint8Array, value: Uint8Array];

function newHome() {
  const directory = scratchDirectory();
  const home = lmdbPagesHome({ directory });
  home.openCurrent().close();
  return { home, directory, files: () => readdirSync(directory).filter((name) => !name.endsWith('-lock')) };
}

const finished = (builder: PagesBuilder): Promise<Pages | Error> => new Promise((done) => builder.finish(done));
const written = (pages: Pages, batch: PageWrite[]): Promise<unknown> => new Promise((done) => pages.write(batch, done));
const text = ([key, value]: Row): string => `${Buffer.from(key).toString('hex')} ${Buffer.from(value).toString('latin1')}`;
const byKey = ([left]: Row, [right]: Row): number => compareBytes(left, right);

function keyOf(number: number, length: number): Uint8Array {
  const key = Buffer.alloc(length, number);
  key.writeUInt32BE(number);
  return key;
}

/** Reads by LMDB's cursor, by its search and directly, after the check of the whole file. */
function expectRows(pages: Pages, path: string, table: string, rows: readonly Row[]): void {
  expect(findDamage(path, 0)).toBeUndefined();
  const view = pages.view();
  const expected = rows.map(text);
  expect(Array.from(view.range(table, {}), text)).toEqual(expected);
  expect(Array.from(view.range(table, { verified: true, direct: true }), text)).toEqual(expected);
  expect(rows.map(([key]) => text([key, view.get(table, key)!]))).toEqual(expected);
  view.close();
}

async function buildAndChange(rows: readonly Row[]): Promise<void> {
  const { home, directory } = newHome();
  const path = join(directory, 'pages-2');
  const builder = home.build!();
  for (const [key, value] of rows) builder.append('records', key, value);
  const pages = (await finished(builder)) as Pages;
  expectRows(pages, path, 'records', rows);
  expect(await new Promise((done) => home.promote(done))).toBeUndefined();
  // Removals merge pages, and new rows between the old ones split them.
  const added = rows.filter((_, at) => at % 5 === 0).map(([key, value]): Row => [Uint8Array.of(...key, 1), value]);
  const removals = rows.filter((_, at) => at % 3 > 0).map(([key]) => ({ table: 'records', key, value: undefined }));
  expect(await written(pages, [...added.map(([key, value]) => ({ table: 'records', key, value })), ...removals])).toBeUndefined();
  expectRows(pages, path, 'records', [...rows.filter((_, at) => at % 3 === 0), ...added].sort(byKey));
  pages.close();
}

test('a tree of any height is whole, wherever its last page ends', async () => {
  // A page holds two such rows or three such children, so 40 rows make five levels.
  for (let count = 0; count <= 40; count++)
    await buildAndChange(Array.from({ length: count }, (_, at): Row => [keyOf(at, 1900), Uint8Array.of(at)]));
});

test('rows of any size are stored, also at the limits of a node and of a page', async () => {
  const around = (limit: number) => fc.integer({ min: limit - 20, max: limit + 20 });
  const sizes = fc.tuple(
    fc.oneof(fc.integer({ min: 4, max: 14 }), fc.integer({ min: 4, max: 1977 })),
    fc.oneof(fc.nat(40), fc.nat(3000), around(2016), around(4072), around(8168)),
  );
  const property = fc.property(fc.array(sizes, { maxLength: 400, size: 'max' }), (all) =>
    buildAndChange(all.map(([key, value], at): Row => [keyOf(at, key), Buffer.alloc(value, `${at} `)])),
  );
  await fc.assert(property, { numRuns: searchSize({ short: 8, long: 60 }) });
});

test("LMDB's first transaction may free hundreds of pages", async () => {
  await buildAndChange(Array.from({ length: 450 }, (_, at): Row => [keyOf(at, 4), new Uint8Array(9000)]));
});

test('inserted rows are sorted over many runs, beside a value that is larger than any buffer', async () => {
  const { home, directory, files } = newHome();
  const builder = home.build!();
  const rows = Array.from({ length: 12_000 }, (_, at): Row => [keyOf(Math.imul(at, 2_654_435_761) >>> 0, 200), keyOf(at, 100)]);
  const large: Row = [keyOf(1, 4), Buffer.alloc(2_500_000, 'large value ')];
  for (const [key, value] of rows) builder.insert('leases', key, value);
  builder.append('records', ...large);
  const order: number[] = [];
  for (const call of [1, 2, 3]) builder.drain(() => order.push(call));
  const pages = (await finished(builder)) as Pages;
  expectRows(pages, join(directory, 'pages-2'), 'leases', rows.sort(byKey));
  expectRows(pages, join(directory, 'pages-2'), 'records', [large]);
  expect([order, files()]).toEqual([
    [1, 2, 3],
    ['CURRENT', 'pages-1', 'pages-2'],
  ]);
  pages.close();
});

test('the sorter orders keys that share long prefixes, or are prefixes of each other', async () => {
  const { directory } = newHome();
  const part = fc.constantFrom('', '\0', '\0\0\0\0', '\xff', '/registry/pods/', 'a', 'b');
  const key = fc.array(part, { maxLength: 8 }).map((parts) => Buffer.from(parts.join(''), 'latin1'));
  const property = fc.property(fc.array(key, { maxLength: 1500, size: 'max' }), async (keys) => {
    const sorter = new RowSorter(join(directory, 'scratch'), 8192);
    for (const each of keys) sorter.add(each, Uint8Array.of(each.length));
    expect(await new Promise((done) => sorter.seal(done))).toBeUndefined();
    const taken: string[] = [];
    while (sorter.take(7, (each, value) => taken.push(`${toHex(each)} ${value}`)));
    sorter.close();
    expect(taken).toEqual(keys.sort(compareBytes).map((each) => `${toHex(each)} ${each.length}`));
  });
  await fc.assert(property, { numRuns: searchSize({ short: 20, long: 200 }) });
});

test.each(['append', 'insert'] as const)(
  'a key that is given twice to %s fails the build, which leaves no file',
  async (method) => {
    const { home, files } = newHome();
    const builder = home.build!();
    for (const number of [1, 2, 2]) builder[method]('leases', keyOf(number, 4), Uint8Array.of(1));
    expect(await finished(builder)).toMatchObject({ message: 'the rows of a table are out of order' });
    expect(files()).toEqual(['CURRENT', 'pages-1']);
  },
);

test('an installation gives its space back at its first failure, and not only at its end', () => {
  const { home, files } = newHome();
  const space = openKeySpace(home, { branch: 'b' });
  const sink = space.beginInstall(space.applied);
  expect(files()).toContain('pages-2');
  sink.add(Uint8Array.of(9));
  expect(files()).toEqual(['CURRENT', 'pages-1']);
  space.close();
});

test('an installation that cannot become current gives its space back', async () => {
  const source = openKeySpace(newHome().home, { branch: 'b' });
  const snapshot = source.snapshot();
  const { home, directory, files } = newHome();
  const space = openKeySpace(home, { branch: 'b' });
  mkdirSync(join(directory, 'CURRENT.next'));
  const sink = space.beginInstall(snapshot.position);
  sink.add(snapshot.next(1000)!);
  expect(await new Promise((done) => sink.finish(done))).toMatchObject({ code: 'EISDIR' });
  expect(files()).toEqual(['CURRENT', 'CURRENT.next', 'pages-1']);
  for (const each of [snapshot, source, space]) each.close();
});

test.each(['before', 'while'])(
  'a build that another generation overtakes %s it finishes fails, and answers all',
  async (when) => {
    const { home, files } = newHome();
    const builder = home.build!();
    builder.insert('leases', keyOf(1, 4), Uint8Array.of(1));
    const drained = new Promise((done) => builder.drain(done));
    const finishing = when === 'while' ? finished(builder) : undefined;
    home.create().close();
    const givenUp = { message: 'the new generation was given up' };
    expect([await drained, await (finishing ?? finished(builder))]).toMatchObject([givenUp, givenUp]);
    expect(files()).toEqual(['CURRENT', 'pages-1', 'pages-3']);
  },
);
