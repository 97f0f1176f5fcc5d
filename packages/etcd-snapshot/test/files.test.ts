import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import {
  hashSnapshotFile,
  openSnapshotFile,
  saveSnapshotStream,
  verifySnapshotFile,
  writeSnapshotFile,
} from '../src/node/index.js';
import { contentOf, manyPuts, written } from './support.js';

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'reknit-snapshot-'));
});
afterEach(() => rmSync(directory, { recursive: true }));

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
