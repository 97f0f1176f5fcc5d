// The limits for the tail that a copy gives up after a failover. It is saved for whoever wants to see which writes were lost.
import { attempt, type Millis } from '@reknit/base';
import { MB, removeTree, spaceAt } from '../files/disk.js';
import { guardedFs as fs } from '../files/guarded-fs.js';

const TAIL_BYTES_MAX: number = 1024 * MB;
const TAIL_AGE_MS_MAX: Millis = 7 * 86_400_000;
/** A tail gives way long before the server runs out of space. */
const FREE_BYTES_MIN: number = 256 * MB;

export const hasRoomForTail = (path: string, bytes: number): boolean =>
  bytes <= TAIL_BYTES_MAX && spaceAt(path).freeBytes >= bytes + FREE_BYTES_MIN;

export const describeSavedTail = (path: string): string => `what the primary lacks of its data is saved in ${path} for a week`;

export async function expireTail(path: string): Promise<void> {
  const savedAt = attempt(() => fs.lstatSync(path).mtimeMs);
  if (savedAt !== undefined && (Date.now() - savedAt > TAIL_AGE_MS_MAX || !hasRoomForTail(path, 0))) await removeTree(path);
}
