import { createHash } from 'node:crypto';
import { closeSync, constants, fstatSync, openSync, readSync } from 'node:fs';
import { SnapshotFileError } from '../errors.js';
import { readSnapshot } from '../read-snapshot.js';
import type { ReadableFile, SnapshotFile, SnapshotSummary } from '../types.js';
import { type VerifyOptions, verifySnapshot } from '../verify.js';
import { pauses } from './pauses.js';

export interface OpenSnapshotFile extends SnapshotFile {
  /** The file's size with the hash. */
  readonly bytes: number;
  close(): void;
}

export interface VerifyFileOptions extends VerifyOptions {
  readonly signal?: AbortSignal | undefined;
  onProgress?(done: number, total: number): void;
}

/** It does not verify the hash. Throws SnapshotFileError, and Node's errors for a file that cannot be read. */
export function openSnapshotFile(path: string): OpenSnapshotFile {
  const file = openFile(path);
  try {
    return { ...readSnapshot(file), bytes: file.size, close: file.close };
  } catch (error) {
    file.close();
    throw error;
  }
}

export async function verifySnapshotFile(path: string, options: VerifyFileOptions = {}): Promise<SnapshotSummary> {
  const file = openFile(path);
  try {
    const pause = pauses(options.signal);
    const steps = verifySnapshot(file, createHash('sha256'), options);
    for (let step = steps.next(); ; step = steps.next()) {
      if (step.done === true) return step.value;
      options.onProgress?.(Math.floor(step.value * file.size), file.size);
      await pause();
    }
  } finally {
    file.close();
  }
}

function openFile(path: string): ReadableFile & { close(): void } {
  // Without the flag, opening a named pipe would wait for a writer.
  const descriptor = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
  const stats = fstatSync(descriptor);
  if (!stats.isFile()) {
    closeSync(descriptor);
    throw new SnapshotFileError(
      'foreign',
      `${path} is not a regular file`,
      "name a saved snapshot; in a stopped etcd's data directory that is member/snap/db, with --skip-hash-check",
    );
  }
  return {
    size: stats.size,
    read: (position, length) => readFully(descriptor, position, length),
    close: () => closeSync(descriptor),
  };
}

function readFully(descriptor: number, position: number, length: number): Uint8Array {
  const bytes = new Uint8Array(Buffer.allocUnsafeSlow(length).buffer);
  for (let at = 0; at < length;) {
    const read = readSync(descriptor, bytes, at, length - at, position + at);
    if (read === 0) throw new SnapshotFileError('truncated', 'the snapshot became shorter while it was read', 'try again');
    at += read;
  }
  return bytes;
}
