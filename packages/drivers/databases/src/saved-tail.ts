// The limits for the tail that a copy gives up after a failover. It is saved for whoever wants to see which writes were lost.
import { attempt, type Millis } from '@reknit/base';
import { MB, removeTree, spaceAt } from '@reknit/linux';
import { guardedFs as fs } from '@reknit/linux/guarded-fs';

const TAIL_BYTES_MAX: number = 1024 * MB;
export const KEPT_FOR_MS: Millis = 7 * 86_400_000;
/** A tail gives way long before the server runs out of space. */
const FREE_BYTES_MIN: number = 256 * MB;

export const hasRoomToKeep = (path: string, bytes: number): boolean => spaceAt(path).freeBytes >= bytes + FREE_BYTES_MIN;

export const hasRoomForTail = (path: string, bytes: number): boolean => bytes <= TAIL_BYTES_MAX && hasRoomToKeep(path, bytes);

export const describeSavedTail = (path: string): string => `what the primary lacks of its data is saved in ${path} for a week`;

export async function expireTail(path: string): Promise<void> {
  const savedAt = attempt(() => fs.lstatSync(path).mtimeMs);
  if (savedAt !== undefined && (Date.now() - savedAt > KEPT_FOR_MS || !hasRoomForTail(path, 0))) await removeTree(path);
}
