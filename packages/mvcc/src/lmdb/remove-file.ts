import { close, constants, openSync, rmSync } from 'node:fs';

/** Freeing a gigabyte takes about half a second. It happens at the last close, so that one is made off the event loop. */
export function removeFile(path: string): void {
  const file = tryOpen(path);
  try {
    rmSync(path, { force: true });
  } finally {
    if (file !== undefined) close(file, () => undefined);
  }
}

function tryOpen(path: string): number | undefined {
  try {
    return openSync(path, constants.O_RDONLY | constants.O_NONBLOCK | constants.O_NOFOLLOW);
  } catch {
    return undefined;
  }
}
