// Describes the files that a server would load, and saves the end of an append-only file.
import { basename, join } from 'node:path';
import { describeSavedTail, hasRoomForTail } from '@reknit/databases';
import type { Launch } from '@reknit/launch';
import { MB } from '@reknit/linux';
import { guardedFs as fs } from '@reknit/linux/guarded-fs';
import type { Call } from '@reknit/model';
import { type DataDirectory, LOG_DIRECTORY, MANIFEST, SNAPSHOT } from './data-directory.js';
import { readHeader, type SnapshotHeader } from './data-files.js';
import type { Persistence } from './settings.js';

export const TAIL_FILE = 'reknit-tail.resp';
/** The tail passes through the agent's memory. */
export const TAIL_BYTES_MAX: number = 16 * MB;

export interface Part {
  readonly path: string;
  readonly bytes: number;
  readonly writtenAt: number;
}

export interface StoredFiles {
  /** The snapshot, or the first part of the append-only file. */
  readonly base: Part;
  readonly header: SnapshotHeader;
  /** The parts that hold commands, oldest first. */
  readonly increments: readonly Part[];
}

export const bytesOf = (parts: readonly Part[]): number => parts.reduce((sum, { bytes }) => sum + bytes, 0);

async function partAt(path: string): Promise<Part> {
  const { size, mtimeMs } = await fs.promises.stat(path);
  return { path, bytes: size, writtenAt: Math.round(mtimeMs) };
}

/** Returns undefined if there are none, or a rewrite has just exchanged them. */
export async function listStored(directory: DataDirectory, persistence: Persistence): Promise<StoredFiles | undefined> {
  const manifest = persistence === 'append-only' ? await directory.read(join(LOG_DIRECTORY, MANIFEST)) : undefined;
  const names = [...(manifest ?? '').matchAll(/^file (\S+) seq \d+ type [bi]\b/gm)].map(([, name]) =>
    join(LOG_DIRECTORY, basename(name!)),
  );
  try {
    const [base, ...increments] = await Promise.all(
      (manifest === undefined ? [SNAPSHOT] : names).map((name) => partAt(join(directory.path, name))),
    );
    return base && { base, increments, header: await readHeader(base.path) };
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}

/** Saves the last commands of the append-only file. They are about as long there as in the stream. */
export async function saveTail(
  directory: DataDirectory,
  bytes: number,
  owner: Launch['options']['ids'],
  call: Call,
): Promise<void> {
  const last = (await listStored(directory, 'append-only'))?.increments.at(-1);
  const length = Math.min(bytes, last?.bytes ?? 0);
  if (last === undefined || length <= 0 || length > TAIL_BYTES_MAX || !hasRoomForTail(directory.path, length)) return;
  const file = await fs.promises.open(last.path);
  const { buffer } = await file.read(Buffer.alloc(length), 0, length, last.bytes - length).finally(() => file.close());
  const first = /(?<=^|\n)\*\d+\r\n\$/.exec(buffer.toString('latin1'))?.index;
  if (first === undefined) return;
  await directory.write(TAIL_FILE, buffer.subarray(first), owner);
  call.tell?.(describeSavedTail(join(directory.path, TAIL_FILE)));
}
