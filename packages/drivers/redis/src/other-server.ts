// Finds the servers that use the data of an instance, whoever has started them.

import { listPids, meansOtherFile, readLink, readProcFile } from '@reknit/linux';
import { guardedFs as fs } from '@reknit/linux/guarded-fs';

/** Redis takes no lock, but its working directory is its data directory. */
export async function serversIn(directory: string): Promise<readonly number[]> {
  const path = await fs.promises.realpath(directory).catch(() => undefined);
  if (path === undefined) return [];
  return listPids().filter(
    (pid) =>
      readLink(`/proc/${pid}/cwd`) === path &&
      /^(redis|valkey)-server/.test(readProcFile(pid, 'comm')) &&
      !meansOtherFile(pid, path),
  );
}
