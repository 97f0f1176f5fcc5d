// Finds what fills a disk. It looks at a bounded number of entries, so on a large disk it may find nothing.
import { dirname, join } from 'node:path';
import type { Millis } from '@reknit/base';
import type { DiskFacts } from '@reknit/diagnosis/causes';
import { type Mount, mountOf, onMountOf, within } from '@reknit/linux';
import { guardedFs as fs } from '@reknit/linux/guarded-fs';

const SEARCH_MS_MAX: Millis = 500;
/** A busy agent looks at this many in any case, and a later examination gets the result. */
const ENTRIES_MIN = 100;
const WAIT_MS_MAX: Millis = 800;
const ENTRIES_MAX = 5000;
const DIRECTORY_BYTES_MAX: number = 256 * 1024;
/** A full disk is examined every few seconds, and for each program on it. */
const FRESH_MS: Millis = 30_000;

const searches: Map<string, { readonly at: Millis; readonly found: Promise<DiskFacts['largest']> }> = new Map();

/** Returns the file, or else the directory, that holds most. @param starts the directories to look at first */
export function largestOn(mount: Mount, starts: readonly string[], mounts: readonly Mount[]): Promise<DiskFacts['largest']> {
  const key = `${mount.device} ${mount.path}`;
  const last = searches.get(key);
  if (last !== undefined && performance.now() - last.at < FRESH_MS) return within(WAIT_MS_MAX, last.found);
  const found = search(mount, new Set([...starts, mount.path]), mounts);
  searches.set(key, { at: performance.now(), found });
  return within(WAIT_MS_MAX, found);
}

async function search(mount: Mount, paths: Set<string>, mounts: readonly Mount[]): Promise<DiskFacts['largest']> {
  const deadline = performance.now() + SEARCH_MS_MAX;
  const sizes = new Map<string, number>();
  let seen = 0;
  for (const path of paths) {
    if (seen++ >= ENTRIES_MIN && performance.now() > deadline) break;
    const stats = mountOf(path, mounts) === mount ? await onMountOf(path, mounts, fs.promises.lstat) : undefined;
    for (const each of stats?.isFile() ? [path, dirname(path)] : [])
      sizes.set(each, (sizes.get(each) ?? 0) + 512 * stats!.blocks);
    if (!stats?.isDirectory() || stats.size > DIRECTORY_BYTES_MAX || paths.size > ENTRIES_MAX) continue;
    for (const name of (await onMountOf(path, mounts, fs.promises.readdir)) ?? []) paths.add(join(path, name));
  }
  const [top, ...rest] = [...sizes].map(([path, bytes]) => ({ path, bytes })).sort((a, b) => b.bytes - a.bytes);
  return rest.find(({ path, bytes }) => dirname(path) === top?.path && bytes > top.bytes / 2) ?? top;
}
