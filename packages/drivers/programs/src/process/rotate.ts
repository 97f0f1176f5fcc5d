// Rotates an output log. A program writes through a descriptor that it was given once and that outlives the agent, so the file
// itself must stay: it is copied and then emptied in place, and the program, which appends, goes on at its beginning. The copy is
// made in slices on the thread pool. If the log was removed, the same is done to the file that the program still holds.
//
// What is written between the last read and the truncation is lost. For logs of usual size these are two consecutive system calls.
import { fstatSync, ftruncateSync, readSync } from 'node:fs';
import { type FileHandle, stat, statfs, writeFile } from 'node:fs/promises';
import { basename, dirname } from 'node:path';
import type { OutputLog } from '@reknit/config';
import { readLink } from '@reknit/linux';
import { createDirectory, guardedFs, openRemoved } from '@reknit/linux/guarded-fs';

const { open, rename, rm } = guardedFs.promises;

const SLICE_BYTES = 1024 * 1024;
/** One rotation copies this much at the most, the newest part. A program that writes faster than the copy cannot prolong it. */
const COPY_BYTES_MAX = 2 * 1024 ** 3;
/** The limit for copying the output that arrives during the copy. */
const CATCH_UP_BYTES_MAX = 64 * SLICE_BYTES;
/** If there is no room for a copy, this much of the log's end is held in memory while the log is emptied. */
const HELD_BYTES_MAX = 8 * SLICE_BYTES;
/** Freeing the blocks of a larger file takes too long for the event loop. */
const TRUNCATE_AT_ONCE_BYTES_MAX = 32 * SLICE_BYTES;

export interface RotationOptions extends Pick<OutputLog, 'bytesMax' | 'keep'> {
  /** The process that writes the log, if it runs. */
  readonly pid?: number | undefined;
  /** Ends a copy early and leaves the log as it was. */
  readonly signal?: AbortSignal;
}

export interface Rotation {
  /** The program writes to a removed file, and its output was moved from there into the log. */
  readonly wasRemoved: boolean;
  /** The size at which the log was emptied; 0 if it was not. */
  readonly rotatedBytes: number;
  /** The bytes that should have been kept but were dropped for lack of room or time. */
  readonly droppedBytes: number;
}

export async function rotate(path: string, options: RotationOptions): Promise<Rotation> {
  const own = await rotateIfLarge(path, options);
  const removed = await findRemoved(path, options.pid);
  const dropped = removed === undefined ? 0 : await withFile(openRemoved(removed), (source) => restore(source, path));
  return { ...own, wasRemoved: removed !== undefined, droppedBytes: own.droppedBytes + dropped };
}

async function rotateIfLarge(path: string, options: RotationOptions): Promise<Omit<Rotation, 'wasRemoved'>> {
  const found = await stat(path).catch(ignoreMissing);
  if (!found?.isFile() || found.size <= options.bytesMax) return { rotatedBytes: 0, droppedBytes: 0 };
  return await withFile(open(path, 'r+'), async (source) => {
    if (options.keep === 0) return { rotatedBytes: (await takeEnd(source, 0, 0)).size, droppedBytes: 0 };
    const draft = `${path}.1.part`;
    const copy = await copyIfRoom(source, draft, options.signal);
    await shiftOlder(path, options.keep);
    if (copy !== undefined) await rename(draft, `${path}.1`);
    const heldMax = copy === undefined ? Math.min(options.bytesMax, HELD_BYTES_MAX) : HELD_BYTES_MAX;
    const { size, end } = await takeEnd(source, copy?.to ?? 0, heldMax);
    await append(`${path}.1`, end, found.mode);
    const copied = copy === undefined ? 0 : copy.to - copy.from;
    return { rotatedBytes: size, droppedBytes: Math.max(0, size - copied - end.length) };
  });
}

interface Copied {
  readonly from: number;
  readonly to: number;
}

/** Returns undefined if there is no room. A copy takes half of the free space at the most: others need the disk, too. */
async function copyIfRoom(source: FileHandle, draft: string, signal: AbortSignal | undefined): Promise<Copied | undefined> {
  await rm(draft, { force: true });
  const { size, mode } = await source.stat();
  const from = Math.max(0, size - COPY_BYTES_MAX);
  const { bavail, bsize } = await statfs(dirname(draft));
  const until = Math.min(size + CATCH_UP_BYTES_MAX, from + (bavail * bsize) / 2);
  if (until < size) return undefined;
  let to = from;
  async function* slices(): AsyncGenerator<Uint8Array> {
    const slice = Buffer.allocUnsafe(SLICE_BYTES);
    for (let length = SLICE_BYTES; length === SLICE_BYTES && to < until; to += length) {
      length = (await source.read(slice, 0, SLICE_BYTES, to)).bytesRead;
      yield slice.subarray(0, length);
    }
  }
  try {
    await withFile(open(draft, 'wx', mode), (file) => writeFile(file, slices(), { signal }));
    return { from, to };
  } catch (error) {
    await rm(draft, { force: true });
    if (codeOf(error) === 'ENOSPC' || codeOf(error) === 'EDQUOT') return undefined;
    throw error;
  }
}

/** Makes the name `.1` free. */
async function shiftOlder(path: string, keep: number): Promise<void> {
  await rm(`${path}.${keep}`, { force: true });
  for (let at = keep - 1; at >= 1; at--) await rename(`${path}.${at}`, `${path}.${at + 1}`).catch(ignoreMissing);
}

/** Empties the file. Returns the size that it had, and the newest `bytesMax` of what followed `from`. */
async function takeEnd(
  source: FileHandle,
  from: number,
  bytesMax: number,
): Promise<{ readonly size: number; readonly end: Uint8Array }> {
  const { size } = fstatSync(source.fd);
  const start = Math.max(from, size - bytesMax);
  const buffer = Buffer.allocUnsafe(Math.max(0, size - start) + SLICE_BYTES);
  let length = readSync(source.fd, buffer, 0, buffer.length, start);
  // The second read gets what was written during the first.
  length += readSync(source.fd, buffer, length, buffer.length - length, start + length);
  if (size <= TRUNCATE_AT_ONCE_BYTES_MAX) ftruncateSync(source.fd, 0);
  else await source.truncate(0);
  return { size: start + length, end: buffer.subarray(0, length) };
}

/** The path in /proc of an output of this process that once was the log and has no name now. */
async function findRemoved(path: string, pid: number | undefined): Promise<string | undefined> {
  if (pid === undefined) return undefined;
  for (const output of [`/proc/${pid}/fd/1`, `/proc/${pid}/fd/2`]) {
    // Reading the link does not touch the file, so it cannot hang. Another tool may have added a suffix before it removed the file.
    const name = basename(readLink(output));
    if (!name.startsWith(basename(path)) || name === basename(path)) continue;
    // The process may have ended, or have become another user's.
    const found = await stat(output).catch(() => undefined);
    if (found?.isFile() && found.nlink === 0) return output;
  }
  return undefined;
}

/** @returns how many bytes were dropped */
async function restore(source: FileHandle, path: string): Promise<number> {
  const { mode } = await source.stat();
  const { size, end } = await takeEnd(source, 0, HELD_BYTES_MAX);
  createDirectory(dirname(path), 0o755);
  await append(path, end, mode);
  return size - end.length;
}

const append = (path: string, bytes: Uint8Array, mode: number): Promise<void> =>
  withFile(open(path, 'a', mode), (file) => writeFile(file, bytes));

async function withFile<Result>(opening: Promise<FileHandle>, use: (file: FileHandle) => Promise<Result>): Promise<Result> {
  const file = await opening;
  try {
    return await use(file);
  } finally {
    await file.close();
  }
}

const codeOf = (error: unknown): unknown => (error instanceof Error && 'code' in error ? error.code : undefined);

function ignoreMissing(error: unknown): undefined {
  if (codeOf(error) !== 'ENOENT') throw error;
  return undefined;
}
