// A defragmentation beside writes, flushes, compactions and installs, and with a crash after each of its steps.
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { CorruptRecordError, type Job, type KeySpace, memoryPagesHome, openKeySpace } from '@reknit/mvcc';
import { lmdbPagesHome } from '@reknit/mvcc/lmdb';
import { expect, test } from 'vitest';
import { scratchDirectory } from '../../../../../tests/support/scratch.js';
import { type CrashingHome, crashingHome } from '../support/crashing-home.js';
import { deleteOf, granted, leaseOf, positionAt, putOf, rangeOf } from '../support/requests.js';

const OPTIONS = { branch: 'b' };
/** These entries need several steps of the copy in each large table. */
const FILLED = 30;

/** Each entry overwrites and deletes keys all over the keyspace, replaces a lease, and sometimes compacts. */
function applyNext(space: KeySpace, value = 'v'): void {
  const index = space.applied.index + 1;
  space.grantLease(leaseOf(BigInt(index), 60, index));
  for (let at = 0; at < 60; at++) space.put(putOf(`key ${(index * 61 + at * 37) % 900}`, `${value}${index}`));
  space.put(putOf(`${'l'.repeat(1000)}${index % 7}`, 'long', { lease: BigInt(index) }));
  space.deleteRange(deleteOf(`key ${(index * 13) % 900}`));
  space.revokeLease(BigInt(index - 3));
  if (index > FILLED && index % 3 === 0) space.compact(space.compactRevision + 200);
  space.end(positionAt(index));
}

function finish<T>(job: Job<T>): T {
  for (;;) {
    const result = job.step();
    if (result !== undefined) return result;
  }
}

const contentOf = (space: KeySpace): unknown => ({
  hash: granted(finish(space.hashJob(0))),
  leases: Array.from(space.leases, (lease) => `${lease.id} ${lease.keyCount}`).sort(),
  damaged: finish(space.scrubJob()).damaged,
});

function expectedAt(index: number, value?: string): unknown {
  const space = openKeySpace(memoryPagesHome(), OPTIONS);
  while (space.applied.index < index) applyNext(space, value);
  return contentOf(space);
}

function filled(home: CrashingHome, entries = FILLED): KeySpace {
  const space = openKeySpace(home, OPTIONS);
  while (space.applied.index < entries) applyNext(space);
  space.flush(() => undefined);
  home.settle();
  return space;
}

/** Returns a step that keeps a flush and a compaction under way. */
function traffic(space: KeySpace, value?: string): () => void {
  let flushing = false;
  let compaction: Job<true> | undefined;
  return () => {
    compaction ??= space.compactionJob();
    if (compaction?.step() === true) compaction = undefined;
    if (flushing) return;
    flushing = true;
    applyNext(space, value);
    space.flush((error) => {
      expect(error).toBeUndefined();
      flushing = false;
    });
  };
}

function defragment(space: KeySpace): (Error | undefined)[] {
  const outcomes: (Error | undefined)[] = [];
  space.defragment((error) => outcomes.push(error));
  return outcomes;
}

test('a crash after any step of a defragmentation under load loses nothing that was flushed', () => {
  let stepsAfterEnd = 0;
  for (let steps = 0; stepsAfterEnd < 4; steps++) {
    const home = crashingHome();
    const space = filled(home);
    const step = traffic(space);
    step();
    const outcomes = defragment(space);
    for (let left = steps; left > 0; left--) {
      home.settleOne();
      step();
    }
    if (outcomes.length > 0) {
      stepsAfterEnd++;
      expect(outcomes).toEqual([undefined]);
      expect(steps).toBeGreaterThan(10);
      expect(contentOf(space)).toEqual(expectedAt(space.applied.index));
    }
    home.crash((writes) => Math.floor((writes.length * (steps % 3)) / 2));
    const reopened = openKeySpace(home, OPTIONS);
    expect(reopened.flushed.index).toBeGreaterThanOrEqual(space.flushed.index);
    expect(contentOf(reopened), `after ${steps} steps`).toEqual(expectedAt(reopened.flushed.index));
  }
});

test('a snapshot cancels a defragmentation, and none begins while it is installed', () => {
  const source = filled(crashingHome(), FILLED + 1).snapshot();
  const home = crashingHome();
  const space = filled(home);
  const cancelled = defragment(space);
  home.settleOne();
  const sink = space.beginInstall(source.position);
  for (const outcomes of [cancelled, defragment(space)])
    expect(outcomes[0]?.message).toMatch(/a snapshot .* is replacing the state/);
  for (let piece = source.next(65_536); piece !== undefined; piece = source.next(65_536)) sink.add(piece);
  sink.finish((error) => expect(error).toBeUndefined());
  home.settle();
  const later = defragment(space);
  while (space.mayInstall) expect(home.settleOne()).toBe(true);
  expect(() => space.beginInstall(source.position)).toThrow('no snapshot begins');
  home.settle();
  expect(later).toEqual([undefined]);
  home.crash();
  expect(contentOf(openKeySpace(home, OPTIONS))).toEqual(expectedAt(FILLED + 1));
});

test('a damaged record is still found after a defragmentation', async () => {
  const home = memoryPagesHome();
  const space = openKeySpace(home, OPTIONS);
  space.put(putOf('a', 'value'));
  await new Promise((flushed) => space.flush(flushed));
  home.damage('flip', 'records', () => 0);
  await new Promise((done) => space.defragment(done));
  expect(() => space.range(rangeOf({ key: 'a' }))).toThrow(CorruptRecordError);
});

test('LMDB gives the space back while it is written to, and a cancelled copy leaves no file', async () => {
  const directory = scratchDirectory();
  const files = (): string[] => readdirSync(directory).filter((name) => /^pages-\d+$/.test(name));
  const value = 'x'.repeat(1000);
  const space = openKeySpace(lmdbPagesHome({ directory }), OPTIONS);
  while (space.applied.index < 10 * FILLED) applyNext(space, value);
  await new Promise((flushed) => space.flush(flushed));
  const before = statSync(join(directory, 'pages-1')).size;
  const compaction = space.compactionJob()!;
  while (compaction.step() === undefined) await nextTurn();

  const cancelled = defragment(space);
  space.cancelDefragmentation('no room');
  expect([cancelled[0]?.message, files()]).toEqual(['no room', ['pages-1']]);

  const step = traffic(space, value);
  const outcomes = defragment(space);
  while (outcomes.length === 0 || space.flushed.index < space.applied.index) {
    if (outcomes.length === 0) step();
    await nextTurn();
  }
  expect([outcomes, files()]).toEqual([[undefined], ['pages-3']]);
  expect(statSync(join(directory, 'pages-3')).size).toBeLessThan(before / 2);
  expect(contentOf(space)).toEqual(expectedAt(space.applied.index, value));
  space.close();
});
