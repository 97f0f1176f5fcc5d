import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { scratchDirectory } from '../../../../tests/support/scratch.js';
import {
  createSha256,
  hashSnapshotFile,
  openSnapshotFile,
  saveSnapshotStream,
  verifySnapshotFile,
  writeSnapshotFile,
} from '../src/node/index.js';
import { contentOf, manyPuts, written } from './support.js';

let directory: string;
beforeEach(() => {
  directory = scratchDirectory();
});

const content = contentOf(manyPuts(3000));

async function* inPieces(bytes: Uint8Array, size: number): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
}

test('a written file is private, and verifies', async () => {
  const path = join(directory, 'a.db');
  const saved = await writeSnapshotFile(path, content);
  expect(await verifySnapshotFile(path)).toMatchObject({ ...saved, keys: 3000 });
  expect(await hashSnapshotFile(path, saved.bytes - 32)).toBe(saved.sha256);
  expect(statSync(path).mode & 0o777).toBe(0o600);
});

test('a large snapshot is hashed in another thread, with the same result', async () => {
  const [here, there] = [createSha256(1000), createSha256(2 ** 30)];
  for (const hash of [here, there])
    for (const size of [5, 200_000, 1]) hash.update(new Uint8Array(size + 9).fill(size).subarray(9));
  expect([here.waitingBytes, there.waitingBytes]).toEqual([undefined, 200_006]);
  await expect.poll(() => there.waitingBytes).toBe(0);
  expect([...there.digest()]).toEqual([...here.digest()]);
  there.close();
});

test('a stream is stored wherever its pieces end', async () => {
  const bytes = written(content);
  for (const size of [1000, bytes.length - 32, bytes.length - 5]) {
    await saveSnapshotStream(join(directory, 'a.db'), inPieces(bytes, size));
    expect(readFileSync(join(directory, 'a.db')).equals(bytes)).toBe(true);
  }
});

test('a stream that ends early leaves no file', async () => {
  const saving = saveSnapshotStream(join(directory, 'a.db'), inPieces(written(content).subarray(0, -4096), 1000));
  await expect(saving).rejects.toMatchObject({ code: 'hash-mismatch' });
  expect(readdirSync(directory)).toEqual([]);
});

test('a directory is not a snapshot', () => {
  expect(() => openSnapshotFile(directory)).toThrow('is not a regular file');
});
