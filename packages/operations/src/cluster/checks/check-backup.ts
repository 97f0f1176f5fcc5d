// Checks the files that `backup:` names on this machine. `reknit up` does not, because a backup must never keep a cluster from starting.
import { accessSync, constants } from 'node:fs';
import { sep } from 'node:path';
import type { BackupSettings } from '@reknit/host/agent';
import { invalidError, reasonOf, systemReason } from '../../common/operation-error.js';

/** @throws OperationError */
export async function checkBackupFiles({ keyFile, oldKeyFiles, envFile }: BackupSettings): Promise<void> {
  try {
    if (envFile !== undefined) accessSync(envFile, constants.R_OK);
  } catch (error) {
    throw invalidError(`backup.envFile ${envFile} cannot be read: ${systemReason(error)}`, 'put the credentials there');
  }
  if (keyFile === undefined && oldKeyFiles === undefined) return;
  const { readKeyFiles } = await import('@reknit/backup');
  for (const [field, value] of Object.entries({ keyFile, oldKeyFiles }))
    await readKeyFiles({ [field]: value }).catch((error: unknown) => {
      throw invalidError(`backup.${field} cannot be used`, reasonOf(error));
    });
}

/** Warns of what would be lost together with the data. */
export const backupWarnings = ({ to, keyFile }: BackupSettings, dataDir: string): readonly string[] =>
  Object.entries({ to, keyFile })
    .filter(([, path]) => `${path}${sep}`.startsWith(`${dataDir}${sep}`))
    .map(([field]) => `backup.${field} lies in ${dataDir}, and would be lost with it; choose a path on another disk`);
