import { expect, test } from 'vitest';
import { guardedPath, Refusals } from '../src/archive/duplicates.js';
import { decodeLedger, encodeLedger, inheritedFiles, type Ledger, settledFiles } from '../src/archive/ledger.js';
import { segmentName } from '../src/archive/wal-files.js';
import { parseLineage } from '../src/timelines.js';

const BYTES = 2 ** 24;
const segment = (timeline: number, number: number): string => segmentName(timeline, number * BYTES, BYTES);
const LEDGER: Ledger = { writer: 'a', timeline: 2, next: 5 * BYTES, queued: [segment(2, 4)], unqueued: [segment(1, 1)] };

test('a ledger stays short with a long queue', () => {
  const ledger = { ...LEDGER, queued: ['00000002.history', ...Array.from({ length: 1000 }, (_, at) => segment(2, at))] };
  const text = encodeLedger(ledger, BYTES);
  expect(text.length).toBeLessThan(200);
  expect(decodeLedger(text, BYTES)).toEqual(ledger);
});

test('a comment that names anything but WAL is no ledger', () => {
  for (const text of [null, 'for replicas', encodeLedger({ ...LEDGER, queued: ['../PG_VERSION'] }, BYTES)])
    expect(decodeLedger(text, BYTES)).toBeUndefined();
});

test('a primary also inherits from predecessors that have noted nothing', () => {
  const lineage = parseLineage(4, '1\t0/2000100\n2\t0/6000100\n3\t0/8000000\n');
  expect(inheritedFiles(LEDGER, lineage, BYTES)).toEqual([
    segment(2, 4),
    '00000003.history',
    segment(2, 5),
    segment(3, 6),
    segment(3, 7),
  ]);
});

test('nothing is settled that the ledger names or is too old to know', () => {
  const names = [segment(1, 1), segment(2, 3), segment(2, 4), segment(2, 5), '00000003.history', segment(3, 5)];
  expect(settledFiles(LEDGER, names, BYTES)).toEqual([segment(2, 3)]);
});

test.each([
  ['test ! -f /wal/%f && cp %p /wal/%f', '/wal/%f'],
  ['[ ! -e "/wal/%f.gz" ] && gzip <%p >/wal/%f.gz', '/wal/%f.gz'],
  ['ssh vault test ! -f /wal/%f && scp %p vault:/wal', undefined],
  ['test ! -f /wal/$HOST/%f && cp %p /wal/$HOST', undefined],
])('the archive of  %s  is known only if it is certain', (command, path) => expect(guardedPath(command)).toBe(path));

test('a refused segment counts as archived only if other segments pass after each of two rounds', () => {
  const [refusals, refused] = [new Refusals(), segment(1, 1)];
  for (const round of [0, 1]) {
    const note = (name: string | undefined, failures: number, successes: number, lastArchived: string): number => {
      refusals.note(name, { failures: 10 * round + failures, successes: 10 * round + successes, lastArchived });
      return refusals.held.size;
    };
    expect([1, 2, 3].map((failures) => note(refused, failures, 0, segment(2, 2)))).toEqual([0, 0, 1]);
    expect([note(undefined, 9, 0, segment(2, 2)), note(undefined, 9, 1, '00000002.history')]).toEqual([1, 1]);
    expect([...refusals.archived]).toEqual([]);
    expect(note(undefined, 9, 2, segment(2, 3))).toBe(0);
  }
  expect([...refusals.archived]).toEqual([refused]);
});
