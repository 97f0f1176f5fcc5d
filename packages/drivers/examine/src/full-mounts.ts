// Looks for full disks on the whole host. A program may open a file only for each write, and its error may name no path.
import type { Millis } from '@reknit/base';
import { isFull, lacksInodes } from '@reknit/diagnosis/causes';
import { isBelow, isKernelPath, LOCAL, type Mount, measure } from '@reknit/linux';

const MOUNTS_MAX = 32;

/** Programs that fail together share one search, because their lane takes one call at a time. */
const SHARED_MS: Millis = 3000;

let last: { readonly key: string; readonly at: Millis; readonly full: Promise<readonly string[]> } | undefined;

/** Returns their paths. */
export function findFullMounts(mounts: readonly Mount[]): Promise<readonly string[]> {
  const key = mounts.map(({ path, root, source }) => `${path} ${root ?? source}`).join();
  if (last?.key !== key || performance.now() - last.at > SHARED_MS) last = { key, at: performance.now(), full: search(mounts) };
  return last.full;
}

/** A network mount is left alone, because it may hang. */
async function search(mounts: readonly Mount[]): Promise<readonly string[]> {
  const local = mounts.filter(({ path, lane, isReadOnly }) => lane === LOCAL && !isReadOnly && !isKernelPath(path));
  // Of the mounts of one file system, that with the shortest path stands for all.
  const distinct = [...new Map(local.map((mount) => [mount.device ?? mount.path, mount])).values()].slice(-MOUNTS_MAX);
  const measured = distinct.map(async (mount) => {
    const disk = { mount: mount.path, use: 'named', state: 'writable', ...(await measure(mount)) } as const;
    return isFull(disk) || lacksInodes(disk) ? mount.path : [];
  });
  return (await Promise.all(measured)).flat();
}

/** True if the text, such as a script or a file of settings, has a path on that mount. */
export const namesMount = (text: string, mount: string): boolean =>
  text.split(/[^\w./@+-]+/).some((word) => mount !== '/' && isBelow(word, mount));
