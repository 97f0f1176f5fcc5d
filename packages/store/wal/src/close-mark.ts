// The file `closed` names the last batch that was durable when the log was last closed. Without it, a last batch that the disk has
// zeroed or lost looks exactly like a write that a crash tore, and would be cut off though it was acknowledged.
//
// Batch numbers only rise, so an old mark stays true, also after a version ran that does not know it. A mark that is missing or
// damaged proves nothing and is ignored; that is why it needs no sync.
import { ByteReader, ByteWriter, crc32c, utf8Encode } from '@reknit/base';
import { type Disk, DiskError } from '@reknit/runtime';
import { pathOf } from './segment-file.js';
import type { WalOptions } from './types.js';

export const CLOSE_MARK = 'closed';
const MARK_BYTES = 12;

type Place = Pick<WalOptions, 'directory' | 'incarnation'>;

const checksumOf = (batch: number, incarnation: string): number => crc32c(utf8Encode(`${incarnation} ${batch}`));

/** A full or broken disk does not prevent the log from closing. */
export function writeCloseMark(disk: Disk, { directory, incarnation }: Place, batch: number): void {
  const path = pathOf(directory, CLOSE_MARK);
  try {
    const file = disk.open(path, disk.exists(path) ? 'write' : 'create');
    try {
      file.write(0, new ByteWriter().u64(batch).u32(checksumOf(batch, incarnation)).view());
    } finally {
      file.close();
    }
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
  }
}

/** Returns 0 if there is no valid mark. */
export function readCloseMark(disk: Disk, { directory, incarnation }: Place): number {
  const path = pathOf(directory, CLOSE_MARK);
  if (!disk.exists(path)) return 0;
  const file = disk.open(path, 'read');
  try {
    const from = new ByteReader(file.read(0, MARK_BYTES));
    if (from.remaining < MARK_BYTES) return 0;
    const batch = Number(from.bigU64());
    return from.u32() === checksumOf(batch, incarnation) ? batch : 0;
  } finally {
    file.close();
  }
}
