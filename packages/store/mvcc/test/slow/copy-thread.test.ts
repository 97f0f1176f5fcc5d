// Snapshots that the copy thread reads. ../suite/snapshot.test.ts covers those that it loads.
import { closeSync, openSync, readdirSync, readFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { carriedCrc32c, crc32c } from '@reknit/base';
import { CorruptRecordError, type KeySpace, type SnapshotSource } from '@reknit/mvcc';
import { CopyThread, lmdbPagesHome } from '@reknit/mvcc/lmdb';
import { expect, onTestFinished, test, vi } from 'vitest';
import { scratchDirectory } from '../../../../../tests/support/scratch.js';
import { closing } from '../suite/back-ends.js';
import { testThread } from '../support/copy-thread.js';
import {
  compactPhysically,
  completed,
  flushAt,
  get,
  granted,
  hashOf,
  leaseOf,
  openSpace,
  put,
  putOf,
} from '../support/requests.js';

const PIECE_BYTES = 32 * 1024;
const LONG = 'l'.repeat(2000);

function open(copyThread: CopyThread): { space: KeySpace; directory: string } {
  const directory = scratchDirectory();
  return { space: closing(openSpace(lmdbPagesHome({ directory, copyThread }))), directory };
}

async function filled(copyThread: CopyThread): Promise<ReturnType<typeof open>> {
  const opened = open(copyThread);
  const { space } = opened;
  granted(space.grantLease(leaseOf(7n, 60)));
  for (let at = 0; at < 300; at++) put(space, `key ${at % 100}`, `value ${at} `.repeat(at % 2 === 0 ? 1 : 500));
  for (const key of [`${LONG}b`, `${LONG}a`, `${LONG}b`]) granted(space.put(putOf(key, key.slice(-1), { lease: 7n })));
  await flushAt(space, 400);
  return opened;
}

const read = (source: SnapshotSource): Promise<Uint8Array | undefined | Error> =>
  new Promise((done) => source.read(PIECE_BYTES, done));

async function readAll(source: SnapshotSource): Promise<Uint8Array[]> {
  const pieces: Uint8Array[] = [];
  try {
    for (let piece = await read(source); piece !== undefined; piece = await read(source)) {
      if (piece instanceof Error) throw piece;
      pieces.push(piece);
    }
    return pieces;
  } finally {
    source.close();
  }
}

const install = (space: KeySpace, from: KeySpace, pieces: readonly Uint8Array[]): Promise<void> =>
  completed((done) => {
    const sink = space.beginInstall(from.flushed);
    for (const piece of pieces) sink.add(piece);
    sink.finish(done);
  });

test('the thread reads the bytes that this thread would, whatever is flushed and compacted before it begins', async () => {
  const { copyThread, calls } = testThread();
  const { space } = await filled(copyThread);
  const [there, here] = [space.snapshot(), closing(space.snapshot())];
  const expected: Uint8Array[] = [];
  for (let piece = here.next(PIECE_BYTES); piece !== undefined; piece = here.next(PIECE_BYTES)) expected.push(piece);
  here.close();
  for (let round = 1; round <= 4; round++) {
    for (let at = 0; at < 100; at++) put(space, `key ${at}`, 'later '.repeat(800));
    granted(space.compact(space.revision));
    await flushAt(space, 400 + round);
    await compactPhysically(space);
  }
  expect(Buffer.concat(await readAll(there)).equals(Buffer.concat(expected))).toBe(true);
  expect(calls.length).toBeGreaterThan(expected.length);
});

test('a state passes through the thread on both sides, with its leases and long keys', async () => {
  const { copyThread, calls } = testThread();
  const source = (await filled(copyThread)).space;
  const { space } = open(copyThread);
  await install(space, source, await readAll(source.snapshot()));
  expect(new Set(calls)).toEqual(new Set(['next', 'add', 'finish']));
  expect(await hashOf(space)).toBe(await hashOf(source));
  expect([get(space, `${LONG}a`), get(space, `${LONG}b`)]).toEqual(['a', 'b']);
  expect(space.leases.get(7n)!.attachedKeys().sort()).toEqual([`${LONG}a`, `${LONG}b`]);
});

test('recycled pieces share a few buffers and carry their checksums, even if one is larger than its buffer', async () => {
  const { copyThread } = testThread();
  const source = (await filled(copyThread)).space;
  put(source, 'huge', 'x'.repeat(10 * PIECE_BYTES));
  await flushAt(source, 401);
  const { space } = open(copyThread);
  const [snapshot, sink] = [closing(source.snapshot()), space.beginInstall(source.flushed)];
  const marks: boolean[] = [];
  for (let piece = await read(snapshot); piece instanceof Uint8Array; piece = await read(snapshot)) {
    expect(carriedCrc32c(piece, 7)).toBe(crc32c(piece, 7));
    await new Promise<void>((written) => sink.add(piece, written));
    // Each message makes a new object for the same memory, so a mark tells a used buffer from a new one.
    const end = new Uint8Array(piece.buffer, piece.buffer.byteLength - 1);
    marks.push(end[0] === 1);
    end[0] = 1;
    snapshot.recycle!(piece);
  }
  await completed((done) => sink.finish(done));
  expect(await hashOf(space)).toBe(await hashOf(source));
  expect(marks.length).toBeGreaterThan(20);
  expect(marks.filter((wasUsed) => !wasUsed).length).toBeLessThan(8);
});

test('a state is read here until its compaction has finished, because that needs the index', async () => {
  const { copyThread, calls } = testThread();
  const source = (await filled(copyThread)).space;
  granted(source.compact(source.revision));
  await flushAt(source, 401);
  const pieces = await readAll(source.snapshot());
  expect(calls).toEqual([]);
  await compactPhysically(source);
  expect(Buffer.concat(await readAll(source.snapshot())).equals(Buffer.concat(pieces))).toBe(true);
  expect(calls).toContain('next');
});

test.each([
  ['a value', 'value 151 ', 0],
  ['the header of a page', 'key 51value 151 ', -53],
])('damage to %s ends the snapshot with the error for damage', async (_, text, offset) => {
  const { copyThread, calls } = testThread();
  const { space, directory } = await filled(copyThread);
  const path = join(directory, 'pages-1');
  const at = readFileSync(path).indexOf(text) + offset;
  const file = openSync(path, 'r+');
  writeSync(file, Uint8Array.of(1, 2, 3, 4), 0, 4, at);
  closeSync(file);
  const failure = await readAll(space.snapshot()).catch((error) => error);
  expect(failure).toBeInstanceOf(CorruptRecordError);
  expect(failure.message).toContain(offset === 0 ? 'a record with a wrong checksum' : `${path} is damaged`);
  expect(calls).toContain('next');
});

test('a thread that fails ends its copies and leaves no file, and later ones do without it', async () => {
  const { copyThread, started } = testThread();
  const source = (await filled(copyThread)).space;
  const { space, directory } = open(copyThread);
  const pieces = await readAll(source.snapshot());
  const outcomes = [install(space, source, pieces), readAll(source.snapshot())].map((each) => each.catch(String));
  started[0]!.emit('error', new Error('out of memory'));
  expect(await Promise.all(outcomes)).toEqual(Array(2).fill(expect.stringContaining('out of memory')));
  expect(readdirSync(directory)).not.toContain('pages-2');
  await install(space, source, await readAll(source.snapshot()));
  expect([await hashOf(space), started.length]).toEqual([await hashOf(source), 1]);
});

test('a process that can start no thread copies without one', async () => {
  const copyThread = new CopyThread(() => {
    throw new Error('EAGAIN');
  });
  const source = (await filled(copyThread)).space;
  const { space } = open(copyThread);
  await install(space, source, await readAll(source.snapshot()));
  expect(await hashOf(space)).toBe(await hashOf(source));
});

test('a closed snapshot gets no more pieces, and the thread exits when it has nothing to do', async () => {
  const { copyThread, started } = testThread();
  const source = (await filled(copyThread)).space;
  const snapshot = source.snapshot();
  const late = vi.fn();
  snapshot.read(PIECE_BYTES, late);
  snapshot.close();
  await readAll(source.snapshot());
  const keepRunning = setInterval(() => undefined, 1000);
  onTestFinished(() => clearInterval(keepRunning));
  await new Promise((closed) => started[0]!.once('close', closed));
  await readAll(source.snapshot());
  expect([late.mock.calls, started.length]).toEqual([[], 2]);
});
