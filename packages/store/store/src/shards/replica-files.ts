// Deletes what a replica has left in the data directory. Nothing here is synced, because each start looks for leftovers again.
import { type Disk, DiskError } from '@reknit/runtime';
import { replicaName } from './table.js';

/** Returns the ids of the replicas that have a directory. Throws DiskError. */
export function storedReplicas(disk: Disk, dataDirectory: string): readonly number[] {
  const names = disk.exists(`${dataDirectory}/keyspaces`) ? disk.list(`${dataDirectory}/keyspaces`) : [];
  return names.flatMap((name) => /^replica-(\d+)$/.exec(name)?.slice(1).map(Number) ?? []);
}

/** The directory goes last, because it shows a later start that something is left. Throws DiskError. */
export function removeReplicaFiles(disk: Disk, dataDirectory: string, id: number): void {
  const name = replicaName(id);
  for (const path of [`prepared-${name}.json`, `installing-${name}.json`, `keyspaces/${name}`])
    if (disk.exists(`${dataDirectory}/${path}`)) removeTree(disk, `${dataDirectory}/${path}`);
}

/** `Disk` cannot tell a file from a directory, so the contents are looked at only if the removal fails. */
export function removeTree(disk: Disk, path: string): void {
  try {
    disk.remove(path);
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    for (const name of disk.list(path)) removeTree(disk, `${path}/${name}`);
    disk.remove(path);
  }
}
