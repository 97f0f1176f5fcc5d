// A file gets its name only when it is complete and durable. Until then it is PATH.part, which a failure removes.
import { createHash } from 'node:crypto';
import { open, rename, rm, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { concatBytes, EMPTY_BYTES, toHex } from '@reknit/base';
import { SnapshotFileError } from '../errors.js';
import { HASH_BYTES } from '../records.js';
import type { WritableContent } from '../types.js';
import { writeSnapshot } from '../write-snapshot.js';
import { pauses } from './pauses.js';

export interface SavedSnapshot {
  readonly bytes: number;
  /** The hash that ends the file, in hex. */
  readonly sha256: string;
}

/** etcd sends pieces of 32 KiB, and a write for each would cost more than hashing it. */
const WRITE_BYTES_MIN = 256 * 1024;

export async function writeSnapshotFile(
  path: string,
  content: WritableContent,
  options: { readonly signal?: AbortSignal | undefined } = {},
): Promise<SavedSnapshot> {
  const pause = pauses(options.signal);
  let last: Uint8Array = EMPTY_BYTES;
  async function* chunks(): AsyncGenerator<Uint8Array> {
    for (last of writeSnapshot(content, createHash('sha256'))) {
      if (last.length > 0) yield last;
      else await pause();
    }
  }
  return { bytes: await save(path, chunks()), sha256: toHex(last) };
}

/** Stores what `Maintenance.Snapshot` sends. Throws SnapshotFileError unless the stream ends with the hash of the rest. */
export async function saveSnapshotStream(path: string, chunks: AsyncIterable<Uint8Array>): Promise<SavedSnapshot> {
  const hash = createHash('sha256');
  let tail: Uint8Array = EMPTY_BYTES;
  async function* checked(): AsyncGenerator<Uint8Array> {
    for await (const piece of gathered(chunks)) {
      // Only the last piece can be shorter than a hash.
      const short = piece.length < HASH_BYTES;
      if (!short) hash.update(tail);
      const rest = short ? concatBytes([tail, piece]) : piece;
      hash.update(rest.subarray(0, -HASH_BYTES));
      tail = rest.subarray(-HASH_BYTES);
      yield piece;
    }
    if (hash.digest('hex') === toHex(tail)) return;
    throw new SnapshotFileError('hash-mismatch', 'the snapshot arrived incomplete or changed', 'take the snapshot again');
  }
  return { bytes: await save(path, checked()), sha256: toHex(tail) };
}

async function* gathered(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const waiting: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of chunks) {
    waiting.push(chunk);
    bytes += chunk.length;
    if (bytes < WRITE_BYTES_MIN) continue;
    bytes = 0;
    yield concatBytes(waiting.splice(0));
  }
  if (bytes > 0) yield concatBytes(waiting);
}

/** Returns the size of the file. */
async function save(path: string, chunks: AsyncIterable<Uint8Array>): Promise<number> {
  const part = `${path}.part`;
  await rm(part, { force: true });
  const file = await open(part, 'wx', 0o600);
  try {
    await writeFile(file, chunks);
    await file.sync();
    const { size } = await file.stat();
    await rename(part, path);
    // Windows cannot sync a directory.
    if (process.platform === 'win32') return size;
    const directory = await open(dirname(path));
    await directory.sync().finally(() => directory.close());
    return size;
  } catch (error) {
    await rm(part, { force: true });
    throw error;
  } finally {
    await file.close();
  }
}
