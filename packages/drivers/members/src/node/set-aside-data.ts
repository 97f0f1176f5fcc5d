// Data directories are set aside instead of deleted. The new name contains the order, so a repeated order moves nothing
// twice.
import { basename, dirname } from 'node:path';
import type { Order } from '@reknit/model';
import type { Disk } from '@reknit/runtime';

const ASIDE = '.aside-';

export const asidePath = (dataDir: string, { incident, step, attempt }: Order): string =>
  `${dataDir}${ASIDE}${incident}-${step}-${attempt}`;

/** Renames the data directory, so that the next process starts with an empty one. */
export function setAside(disk: Disk, dataDir: string, aside: string): void {
  const parent = dirname(dataDir);
  if (!disk.exists(parent)) disk.makeDirectory(parent);
  if (disk.exists(dataDir)) disk.rename(dataDir, aside);
  else disk.makeDirectory(aside);
  disk.syncDirectory(parent);
}

/** If a data directory was set aside, the member that starts there has to join a running cluster. */
export function wasSetAside(disk: Disk, dataDir: string): boolean {
  const parent = dirname(dataDir);
  return disk.exists(parent) && disk.list(parent).some((name) => name.startsWith(`${basename(dataDir)}${ASIDE}`));
}
