// A unit that is down holds no file open, so its logs are looked for where a distribution puts them.
import { join } from 'node:path';
import { onMountOf, readMounts } from '@reknit/linux';
import { guardedFs as fs } from '@reknit/linux/guarded-fs';
import { packageOf } from './restart-risk.js';

const NAMES_MAX = 32;

/** Returns those that were written after this moment, in milliseconds since 1970. */
export async function recentLogsOf(unit: string, since: number): Promise<readonly string[]> {
  const [directory, mounts] = [`/var/log/${packageOf(unit)}`, readMounts()];
  // The instances of a template share the directory, and each has its name in those of its files.
  const instance = unit.split('@')[1] ?? '';
  const names = (await onMountOf(directory, mounts, (at) => fs.promises.readdir(at))) ?? [];
  const paths = names
    .filter((name) => /\.(?:log|err)$/.test(name) && name.includes(instance))
    .map((name) => join(directory, name));
  const recent = [`${directory}.log`, ...paths.slice(0, NAMES_MAX)].map(async (path) => {
    const stats = await onMountOf(path, mounts, (at) => fs.promises.stat(at));
    return stats?.isFile() && stats.mtimeMs > since ? [path] : [];
  });
  return (await Promise.all(recent)).flat();
}
