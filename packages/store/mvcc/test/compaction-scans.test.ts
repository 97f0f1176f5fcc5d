// A compaction finds its removals by the index or by the records. Both must remove the same, and the second must finish whatever the
// first has left.
import { type MemoryPagesHome, memoryPagesHome } from '@reknit/mvcc';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { CompactionJob } from '../src/compaction/compaction-job.js';
import { isWorthScanningIndex } from '../src/compaction/scan-by-index.js';
import { LongKeys } from '../src/long-keys.js';
import { ReadView, SharedView } from '../src/read-view.js';
import { atOnce } from '../src/slicing.js';
import { dump } from './support/crashing-home.js';
import { deleteOf, opDelete, openSpace, opPut, positionAt, put } from './support/requests.js';

type History = readonly (readonly [kind: 'put' | 'delete' | 'both' | 'delete-all', key: string])[];

interface Stored {
  readonly home: MemoryPagesHome;
  readView(): ReadView;
  readonly revision: number;
}

function store(history: History): Stored {
  const home = memoryPagesHome({ schedule: (run) => run() });
  const space = openSpace(home);
  for (const [kind, key] of history) {
    if (kind === 'put') put(space, key, 'v');
    else if (kind === 'both') space.txn({ compare: [], success: [opPut(key, 'v'), opDelete(key), opPut('a', 'v')], failure: [] });
    else space.deleteRange(deleteOf(key, kind === 'delete' ? '' : '\0'));
  }
  space.end(positionAt(1));
  space.flush(() => undefined);
  const { revision } = space;
  const longKeys = atOnce(LongKeys.read(home.openCurrent().view(), 0));
  const pages = () => new SharedView(home.openCurrent().view());
  return {
    home,
    revision,
    readView: () => new ReadView({ layers: [], pages: pages(), flushedRevision: revision, longKeys, salt: 0 }),
  };
}

/** Returns the number of batches. @param writesMax it is interrupted after this many */
function compact({ home, readView }: Stored, to: number, by: 'index' | 'records', writesMax = Number.POSITIVE_INFINITY): number {
  let [left, batches] = [writesMax, 0];
  const job = new CompactionJob({
    from: -1,
    to,
    resumes: by === 'records',
    keys: Number.NEGATIVE_INFINITY,
    counts: { puts: 0, deletes: 0, ranges: 0, txns: 0, compactedVersions: 0 },
    flushBytes: 1e9,
    collectedBytesMax: 10_000,
    readView,
    isCurrent: () => left > 0,
    write: (batch, done) => {
      const writes = Array.from(batch, (write) => ({ ...write, key: write.key.slice() })).slice(0, left);
      left -= writes.length;
      batches++;
      home.openCurrent().write(writes, done);
    },
    advanced: () => undefined,
    finished: () => undefined,
    cancelled: () => undefined,
  });
  while (job.step() === undefined);
  return batches;
}

const tablesOf = ({ home }: Stored): string[] => dump(home.openCurrent().view(), ['index', 'long', 'records']);

const key = fc.constantFrom('a', 'a\0', 'b', 'c', 'l'.repeat(1000), 'm'.repeat(1000));
const histories = fc.array(fc.tuple(fc.constantFrom('put', 'put', 'put', 'delete', 'both', 'delete-all'), key), {
  maxLength: 150,
  size: 'max',
});

test('the scan of the index removes what the scan of the records does, wherever it is interrupted and then resumed', async () => {
  await fc.assert(
    fc.property(histories, fc.nat(), fc.nat(400), (history, at, writes) => {
      const [byRecords, byIndex, resumed] = [store(history), store(history), store(history)];
      const to = 1 + (at % byRecords.revision);
      compact(byRecords, to, 'records');
      compact(byIndex, to, 'index');
      compact(resumed, to, 'index', writes);
      compact(resumed, to, 'records');
      expect(tablesOf(byIndex)).toEqual(tablesOf(byRecords));
      expect(tablesOf(resumed)).toEqual(tablesOf(byRecords));
    }),
    { numRuns: 60 },
  );
});

test.each([
  ['many keys', 1500],
  ['one key', 1],
])('removals of %s that do not fit into memory go in several rounds', (_, keys) => {
  const stored = store(Array.from({ length: 3000 }, (_, at) => ['put', `k${at % keys}`]));
  expect(compact(stored, stored.revision, 'index')).toBeGreaterThan(3);
  expect(tablesOf(stored)).toHaveLength(2 * keys);
});

test('the index is read only if a good part of it is to be compacted', () => {
  const { readView, revision } = store([
    ...Array.from({ length: 600 }, (_, at) => ['put', `k${at}`] as const),
    ['delete-all', 'k'],
  ]);
  expect(isWorthScanningIndex(readView(), 0, revision, 0)).toBe(true);
  expect(isWorthScanningIndex(readView(), 480, 500, 0)).toBe(false);
  expect(isWorthScanningIndex(readView(), revision - 1, revision, 0)).toBe(true);
});

test('a damaged entry ends the scan of the index before anything is removed', () => {
  const stored = store([
    ['put', 'a'],
    ['put', 'a'],
    ['put', 'b'],
  ]);
  const [place, value] = stored.readView().view.first('index', {})!;
  stored.home.openCurrent().write([{ table: 'index', key: place, value: value.with(0, 1) }], () => undefined);
  expect(() => compact(stored, stored.revision, 'index')).toThrow('wrong checksum');
  expect(tablesOf(stored)).toHaveLength(6);
});
