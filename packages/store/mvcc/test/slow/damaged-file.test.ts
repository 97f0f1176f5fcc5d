// A file of the state that the disk has changed is never mapped: it would end the process, or hide keys.
import { copyFileSync, readFileSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { CorruptRecordError, DamagedStateError, type KeySpace } from '@reknit/mvcc';
import { lmdbPagesHome } from '@reknit/mvcc/lmdb';
import * as fc from 'fast-check';
import { beforeAll, beforeEach, expect, test } from 'vitest';
import { scratchDirectory } from '../../../../../tests/support/scratch.js';
import { ALL, finish, flush, flushAt, get, granted, openSpace, put, rangeOf } from '../support/requests.js';

const PAGE = 4096;
const KEYS = 400;

const directory = scratchDirectory();
let whole: string;
let path: string;
let expected: Map<string, string>;

const open = (): KeySpace => openSpace(lmdbPagesHome({ directory }));

beforeAll(async () => {
  path = join(directory, 'pages-1');
  whole = join(directory, 'whole');
  expected = new Map();
  const space = open();
  for (let round = 0; round < 3; round++) {
    for (let at = 0; at < KEYS; at++) {
      const key = at % 80 === 0 ? `long-${at}`.padEnd(1200, '.') : `key-${at}`;
      const value = `${round} ${at}`.padEnd(at % 90 === 0 ? 9000 : 40, '.');
      put(space, key, value);
      expected.set(key, value);
    }
    if (round === 1) granted(space.compact(space.revision - 50));
    await flushAt(space, round + 1);
    const compaction = space.compactionJob();
    if (compaction !== undefined) await finish(compaction);
  }
  space.close();
  copyFileSync(path, whole);
});

beforeEach(() => copyFileSync(whole, path));

test('a whole file is opened', () => {
  const space = open();
  expect(granted(space.range(rangeOf(ALL))).kvs).toHaveLength(expected.size);
  space.close();
});

test.each([100, PAGE + 10, 10 * PAGE, -PAGE, -1])('a file that was cut at %i is refused', (at) => {
  truncateSync(path, at < 0 ? statSync(path).size + at : at);
  expect(open).toThrow(DamagedStateError);
});

test('one flipped bit that hides keys of a page is found', () => {
  const bytes = readFileSync(path);
  const isFullLeaf = (at: number): boolean => bytes[at + 18] === 2 && bytes.readUInt16LE(at + 20) > 64;
  const leaves = Array.from({ length: bytes.length / PAGE }, (_, page) => page * PAGE).filter(isFullLeaf);
  const refused = leaves.filter((leaf) => {
    const changed = Buffer.from(bytes);
    changed[leaf + 20]! ^= 0x40;
    writeFileSync(path, changed);
    try {
      open().close();
      return false;
    } catch (error) {
      expect(error).toBeInstanceOf(DamagedStateError);
      return true;
    }
  });
  // The others are pages that nothing uses any more.
  expect(refused.length).toBeGreaterThan(5);
});

test('a damaged file that is set aside is kept, and an empty state takes its place', async () => {
  truncateSync(path, 10 * PAGE);
  const own = scratchDirectory();
  copyFileSync(path, join(own, 'pages-1'));
  copyFileSync(join(directory, 'CURRENT'), join(own, 'CURRENT'));
  const home = lmdbPagesHome({ directory: own });
  expect(() => home.openCurrent()).toThrow(DamagedStateError);
  home.setAside();
  const space = openSpace(home);
  expect(space.flushed.index).toBe(0);
  put(space, 'a', '1');
  await flush(space);
  space.close();
  expect(statSync(join(own, 'damaged-pages')).size).toBe(10 * PAGE);
  const again = openSpace(lmdbPagesHome({ directory: own }));
  expect(get(again, 'a')).toBe('1');
  again.close();
});

test('whatever happens to its blocks, no key is missing or other than it was without a word', async () => {
  const bytes = readFileSync(whole);
  const blocks = bytes.length / 512;
  const block = fc.nat({ max: blocks - 1 }).map((at) => at * 512);
  const damage = fc.oneof(
    fc.record({ kind: fc.constant('flip'), one: fc.nat({ max: bytes.length - 1 }), other: fc.nat({ max: 7 }) }),
    fc.record({ kind: fc.constantFrom('zero', 'repeat', 'swap', 'cut'), one: block, other: block }),
  );
  const apply = (kind: string, one: number, other: number): Buffer => {
    const changed = Buffer.from(bytes);
    if (kind === 'flip') changed[one]! ^= 1 << other;
    if (kind === 'zero') changed.fill(0, one, one + 512);
    if (kind === 'repeat' || kind === 'swap') bytes.copy(changed, one, other, other + 512);
    if (kind === 'swap') bytes.copy(changed, other, one, one + 512);
    return kind === 'cut' ? changed.subarray(0, one) : changed;
  };
  await fc.assert(
    fc.property(damage, ({ kind, one, other }) => {
      fc.pre(kind !== 'cut' || one > 0);
      writeFileSync(path, apply(kind, one, other));
      const space = unlessDamaged(open);
      // Of the transaction before, which the log goes on from.
      if (space === undefined || space.flushed.index !== 3) return void space?.close();
      for (const [key, value] of expected) {
        const found = unlessDamaged(() => get(space, key));
        if (found !== undefined) expect(found).toBe(value);
        else expect(() => get(space, key)).toThrow(CorruptRecordError);
      }
      const all = unlessDamaged(() => granted(space.range(rangeOf(ALL))).kvs.length);
      expect(all ?? expected.size).toBe(expected.size);
      space.close();
    }),
    { numRuns: 100 },
  );
});

test('a table whose name has changed is not taken for an empty one', () => {
  writeFileSync(path, readFileSync(path, 'latin1').replaceAll('index\0', 'indey\0'), 'latin1');
  expect(open).toThrow(/list of tables/);
});

test('a sound file that ends before its last free page is opened', async () => {
  const pages = lmdbPagesHome({ directory }).openCurrent();
  // LMDB never writes the pages that one transaction takes and frees again.
  const place = { table: 'meta', key: Uint8Array.of(1) };
  await new Promise((done) =>
    pages.write(
      [
        { ...place, value: new Uint8Array(900_000) },
        { ...place, value: undefined },
      ],
      done,
    ),
  );
  expect(statSync(path).size).toBeLessThan(pages.sizeBytes().total);
  pages.close();
  const space = open();
  expect(get(space, 'key-1')).toBe(expected.get('key-1'));
  space.close();
});

test('a page that is listed as free twice is found before LMDB gives it out twice', () => {
  const bytes = readFileSync(path);
  const meta = bytes.readUInt32LE(152) > bytes.readUInt32LE(PAGE + 152) ? 0 : PAGE;
  const root = bytes.readUInt32LE(meta + 88) * PAGE;
  const lastNode = root + 24 + bytes.readUInt16LE(root + 24 + bytes.readUInt16LE(root + 20) - 2);
  // The list follows the node's header, its key and the list's length.
  const list = lastNode + 24;
  bytes.copy(bytes, list + 8, list, list + 8);
  writeFileSync(path, bytes);
  expect(open).toThrow(/listed twice/);
});

/** Changes the file in place, because it is mapped. */
function changeIndexLeaves(change: (page: Buffer) => void): void {
  const bytes = readFileSync(path);
  for (let at = 0; at < bytes.length; at += PAGE) {
    const page = bytes.subarray(at, at + PAGE);
    if (page[18] === 2 && page.includes('key-250\0\0\xff', 0, 'latin1')) change(page);
  }
  writeFileSync(path, bytes, { flag: 'r+' });
}

const WHILE_OPEN: Readonly<Record<string, () => void>> = {
  'a page that hides keys': () => changeIndexLeaves((page) => page.writeUInt16LE(2, 20)),
  'a zeroed page': () => changeIndexLeaves((page) => page.fill(0)),
  'a cut': () => truncateSync(path, 3 * PAGE),
  'a cut to nothing': () => truncateSync(path, 0),
};

test.each(Object.keys(WHILE_OPEN))('%s in an open file is found by a look-up, a range and the scrubber', async (damage) => {
  const space = open();
  WHILE_OPEN[damage]!();
  expect(() => get(space, 'key-250')).toThrow(CorruptRecordError);
  expect(() => space.range(rangeOf({ ...ALL, countOnly: true }))).toThrow(CorruptRecordError);
  expect((await finish(space.scrubJob())).damaged[0]?.message).toContain('pages-1 is damaged');
  expect(space.statistics().keys).toBe(KEYS);
  space.close();
});

test('a scan finds hidden keys though look-ups have used up their budget of checks', () => {
  const space = open();
  for (let at = 0; at < 1000; at++) get(space, 'key-1');
  WHILE_OPEN['a page that hides keys']!();
  expect(() => space.range(rangeOf({ ...ALL, countOnly: true }))).toThrow(CorruptRecordError);
  space.close();
});

test('nothing is written to a file that was cut while it was open', async () => {
  const space = open();
  put(space, 'a', '1');
  truncateSync(path, 0);
  await expect(flush(space)).rejects.toThrow(/was cut/);
  space.close();
});

function unlessDamaged<T>(action: () => T): T | undefined {
  try {
    return action();
  } catch (error) {
    expect([DamagedStateError, CorruptRecordError].some((kind) => error instanceof kind)).toBe(true);
    return undefined;
  }
}

test('a compaction of most of the state removes nothing from a damaged page of records', async () => {
  const space = open();
  granted(space.compact(space.revision));
  await flushAt(space, 4);
  const bytes = readFileSync(path);
  // This value is superseded.
  const value = '1 399'.padEnd(40, '.');
  for (let at = bytes.indexOf(value); at >= 0; at = bytes.indexOf(value, at + 1))
    bytes.fill(0, at - (at % PAGE) + 24, at - (at % PAGE) + 40);
  writeFileSync(path, bytes, { flag: 'r+' });
  await expect(finish(space.compactionJob()!)).rejects.toThrow(CorruptRecordError);
  expect(space.counts.compactedVersions).toBe(0);
  space.close();
});
