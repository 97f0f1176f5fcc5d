import { statfs } from 'node:fs/promises';
import type { Instruments } from '@reknit/diagnosis';

/**
 * Measures the free space of a file system. A call that hangs, as on a dead network file system, holds one of libuv's four threads,
 * so it is never repeated while it lasts.
 */
export function measuringRoom(): Instruments['room'] {
  const inFlight = new Set<string>();
  return async (path) => {
    if (inFlight.has(path)) return undefined;
    inFlight.add(path);
    const stats = await statfs(path).catch(() => undefined);
    inFlight.delete(path);
    return stats && { freeBytes: stats.bavail * stats.bsize, totalBytes: stats.blocks * stats.bsize };
  };
}
