// Compactions and installs write in sorted order. The result must be what the plain order gives, also after a crash.
import { compareBytes, toHex } from '@reknit/base';
import type { KeySpace, PageWrite } from '@reknit/mvcc';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { SortedWrites } from '../../src/sorted-writes.js';
import { type CrashingHome, crashingHome, dump, finishNow } from '../support/crashing-home.js';
import { ALL, deleteOf, granted, opDelete, openSpace, opPut, positionAt, put, rangeOf, text } from '../support/requests.js';

test('writes come back as a plain sort would order them, in portions of any size', async () => {
  const key = fc.tuple(fc.uint8Array({ minLength: 1, maxLength: 3, max: 3 }), fc.constantFrom(0, 0, 1800));
  const write = fc.record({
    phase: fc.constantFrom(0, 1, 256, 70_000),
    key: key.map(([end, padding]) => Uint8Array.of(...new Uint8Array(padding), ...end)),
    value: fc.option(fc.uint8Array({ minLength: 1, maxLength: 40 }), { nil: undefined }),
  });
  const writes = fc.uniqueArray(write, { selector: ({ key }) => toHex(key), maxLength: 150, size: 'max' });
  const show = ({ key, value }: Omit<PageWrite, 'table'>): string => `${key.length} ${key.subarray(-3)} ${value}`;
  const property = fc.property(writes, fc.integer({ min: 1, max: 99 }), (given, portion) => {
    const sorted = new SortedWrites();
    for (const { phase, key, value } of given) sorted.add({ table: 'index', key, value }, phase);
    const taken: PageWrite[] = [];
    while (sorted.size > 0) taken.push(...sorted.take(portion));
    const expected = given.toSorted((left, right) => left.phase - right.phase || compareBytes(left.key, right.key));
    expect(taken.map(show)).toEqual(expected.map(show));
  });
  await fc.assert(property, { numRuns: 15 });
});

const TABLES = ['index', 'records'];
const contents = (space: KeySpace): string[] =>
  granted(space.range(rangeOf({ ...ALL, revision: space.compactRevision }))).kvs.map((kv) => `${text(kv.key)}@${kv.modRevision}`);

function compactAndFlush(space: KeySpace, home: CrashingHome, revision: number): void {
  granted(space.compact(revision));
  space.end(positionAt(space.applied.index + 1));
  space.flush((error) => expect(error).toBeUndefined());
  home.settle();
}

/** A snapshot holds only what is visible, so installing one gives the tables that a compaction must leave. */
function installedTables(space: KeySpace): string[] {
  const home = crashingHome();
  const source = space.snapshot();
  const sink = openSpace(home).beginInstall(source.position);
  for (let piece = source.next(100_000), count = 1; piece !== undefined; piece = source.next(100_000), count++) {
    sink.add(piece);
    if (count % 7 === 0) home.settle();
  }
  sink.finish((error) => expect(error).toBeUndefined());
  home.settle();
  source.close();
  return dump(home.openCurrent().view(), TABLES);
}

test('a compaction of any history is finished after a crash at any write, and no deleted key returns meanwhile', async () => {
  const change = fc.tuple(fc.constantFrom('a', 'b', 'c'), fc.constantFrom('put', 'put', 'delete'));
  const histories = fc.array(fc.array(change, { minLength: 1, maxLength: 2 }), { minLength: 6, maxLength: 14 });
  const property = fc.property(histories, fc.nat(2), (history, kept) => {
    for (let survivors = 0, writes = 1; survivors < writes; survivors++) {
      const home = crashingHome();
      const space = openSpace(home);
      for (const key of ['a', 'b', 'c']) put(space, key, '');
      for (const changes of history) {
        const success = changes.map(([key, kind]) => (kind === 'put' ? opPut(key, '') : opDelete(key)));
        granted(space.txn({ compare: [], success, failure: [] }));
      }
      compactAndFlush(space, home, space.revision - kept);
      const expected = { contents: contents(space), tables: installedTables(space) };
      space.compactionJob()!.step();
      home.crash((batch) => {
        writes = batch.length;
        return survivors;
      });
      const restarted = openSpace(home);
      expect(contents(restarted)).toEqual(expected.contents);
      expect(finishNow(restarted.scrubJob(), home).damaged).toEqual([]);
      finishNow(restarted.compactionJob()!, home);
      expect(dump(home.openCurrent().view(), TABLES)).toEqual(expected.tables);
    }
  });
  await fc.assert(property, { numRuns: 25 });
});

test('more versions than are sorted at once are installed and compacted completely', () => {
  const keyAt = (at: number): string => `${(at * 7919) % 9000}`.padEnd(900, '\0');
  const home = crashingHome();
  const space = openSpace(home);
  for (let at = 0; at < 27_000; at++) put(space, keyAt(at), '');
  granted(space.deleteRange(deleteOf('1', '2')));
  put(space, 'last', '');
  space.end(positionAt(1));
  space.flush(() => undefined);
  home.settle();
  const rowsOf = (of: CrashingHome): number[] => TABLES.map((table) => [...of.openCurrent().view().range(table, {})].length);
  const copyHome = crashingHome();
  const copy = openSpace(copyHome);
  const source = space.snapshot();
  const sink = copy.beginInstall(source.position);
  for (let piece = source.next(1e6); piece !== undefined; piece = source.next(1e6)) {
    sink.add(piece);
    copyHome.settle();
  }
  sink.finish((error) => expect(error).toBeUndefined());
  copyHome.settle();
  expect(rowsOf(copyHome)).toEqual([28_112, 28_112]);
  compactAndFlush(copy, copyHome, copy.revision);
  finishNow(copy.compactionJob()!, copyHome);
  expect(rowsOf(copyHome)).toEqual([7890, 7890]);
  expect(copy.counts.compactedVersions).toBe(28_112 - 7890);
}, 300_000);
