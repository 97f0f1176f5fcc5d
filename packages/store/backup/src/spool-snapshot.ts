import { createHash } from 'node:crypto';
import { readSnapshot, type SnapshotFile, SnapshotFileError } from '@reknit/etcd-snapshot';
import { BackupError } from './errors.js';
import { ScratchFile, type ScratchOptions } from './scratch-file.js';
import type { Chunks } from './storage/storage.js';

export interface SpooledSnapshot {
  readonly file: ScratchFile;
  readonly content: SnapshotFile;
}

const HASH_BYTES = 32;
/** A server sends 32 KiB at a time, and each write is a trip to the thread pool. */
const WRITE_BYTES = 1024 * 1024;

export const explainSnapshot = (name: string, error: unknown): unknown =>
  error instanceof SnapshotFileError
    ? new BackupError(error.code === 'newer' ? 'newer' : 'damaged', `${name} is unusable: ${error.message.replace(/\.$/, '')}.`)
    : error;

/** Writes a plain snapshot to a scratch file, and checks the hash at its end. The caller closes the file. */
export async function spoolSnapshot(chunks: Chunks, name: string, options: ScratchOptions): Promise<SpooledSnapshot> {
  const file = await ScratchFile.create(options);
  try {
    const hash = createHash('sha256');
    let held: Uint8Array[] = [];
    let bytes = 0;
    /** Writes what is held, except for the bytes that may be the hash. */
    const write = async (): Promise<Buffer> => {
      const all = Buffer.concat(held);
      const tail = all.subarray(-HASH_BYTES);
      const body = all.subarray(0, all.length - tail.length);
      [held, bytes] = [[tail], tail.length];
      hash.update(body);
      await file.append(body);
      return tail;
    };
    for await (const chunk of chunks) {
      held.push(chunk);
      if ((bytes += chunk.length) >= WRITE_BYTES) await write();
    }
    const stated = await write();
    if (!stated.equals(hash.digest())) throw new BackupError('damaged', `${name} is damaged: its SHA-256 does not match.`);
    await file.append(stated);
    return { file, content: readSnapshot(file) };
  } catch (error) {
    await file.close();
    throw explainSnapshot(name, error);
  }
}
