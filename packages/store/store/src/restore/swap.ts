// Replaces entries of a directory in such a way that a crash leaves the old ones or the new ones. The directory itself stays,
// because it may be a mount point.
//
//   1. The new entries are built in `restore.tmp/new`. Nothing reads them there.
//   2. A plan names the old entries. Renaming `restore.tmp` to `restore.ready` commits the restore.
//   3. The old entries are moved aside, the new ones take their place, and `restore.ready` is removed.
//
// Step 3 can be repeated. Whoever is about to use the directory calls `finishSwap` first.
import { type Disk, DiskError } from '@reknit/runtime';
import { StartError } from '../start-error.js';
import { replaceJsonFile } from '../storage/atomic-file.js';
import { readOwn, unusable } from '../storage/data-directory.js';

const UNCOMMITTED = 'restore.tmp';
const COMMITTED = 'restore.ready';
const PLAN = 'plan.json';
const NEW = 'new';

export interface SwapPlan {
  /** They are moved aside in this order, and the new ones arrive in the reverse order of their names. */
  readonly old: readonly string[];
  /** The name of a new entry, which receives the old ones. */
  readonly aside: string;
}

/** An interrupted restore may have left `root`, which can be deleted. The new entries belong in `entries`. */
export const stagingOf = (path: string): Readonly<Record<'root' | 'entries' | 'committed', string>> => ({
  committed: `${path}/${COMMITTED}`,
  root: `${path}/${UNCOMMITTED}`,
  entries: `${path}/${UNCOMMITTED}/${NEW}`,
});

/** The caller holds the directory's lock, and has made the new entries durable. Throws DiskError and StartError. */
export function commitSwap(disk: Disk, path: string, plan: SwapPlan): void {
  const { root } = stagingOf(path);
  replaceJsonFile(disk, root, PLAN, plan);
  disk.rename(root, `${path}/${COMMITTED}`);
  finishSwap(disk, path);
}

/** Does nothing unless a restore was committed and interrupted. It takes the directory's lock then. Throws StartError. */
export function finishSwap(disk: Disk, path: string): void {
  const root = `${path}/${COMMITTED}`;
  try {
    if (!disk.exists(root)) return;
    if (!disk.lock(`${path}/lock`)) {
      throw new StartError('data-directory-in-use', `another process is restoring ${path}`, 'wait until it has ended');
    }
    disk.syncDirectory(path);
    const plan = readOwn(disk, root, PLAN, (value) => value as SwapPlan);
    if (plan !== undefined) carryOut(disk, path, plan);
    for (const name of disk.list(root)) disk.remove(`${root}/${name}`);
    disk.remove(root);
    disk.syncDirectory(path);
  } catch (error) {
    throw error instanceof DiskError ? unusable(disk, path, error) : error;
  }
}

function carryOut(disk: Disk, path: string, { old, aside }: SwapPlan): void {
  const move = (name: string, from: string, to: string): void => {
    disk.rename(`${from}/${name}`, `${to}/${name}`);
    disk.syncDirectory(to);
    disk.syncDirectory(from);
  };
  if (old.length > 0) disk.makeDirectory(`${path}/${aside}`);
  // An entry that is aside already may have its successor in its place.
  for (const name of old) if (!disk.exists(`${path}/${aside}/${name}`)) move(name, path, `${path}/${aside}`);
  const entries = `${path}/${COMMITTED}/${NEW}`;
  if (disk.exists(entries)) for (const name of disk.list(entries).toReversed()) move(name, entries, path);
}
