// Checks the files that `backup:` names on this machine. A backup that is deployed never keeps a cluster from starting.
import { accessSync, constants } from 'node:fs';
import { sep } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { BackupSettings } from '@reknit/host/agent';
import type { ProcessComponent } from '@reknit/kinds';
import { instantiate, launchObstacle } from '@reknit/launch';
import { backupObstacle, kindObstacle } from '@reknit/programs';
import { invalidError, reasonOf, systemReason } from '../../common/operation-error.js';
import type { UnsafeSetting } from './unsafe-declarations.js';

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

interface Declared {
  readonly backup?: BackupSettings | undefined;
  readonly components?: readonly ProcessComponent[] | undefined;
}

/** A database that cannot run at all is reported as that. */
function obstacleOf(component: ProcessComponent): string | undefined {
  const instance = instantiate(component, { instance: 1, port: component.ports[0] });
  return (launchObstacle(instance) ?? kindObstacle(instance)) === undefined ? backupObstacle(instance) : undefined;
}

/** Lists the new and the changed backups that could not work on this machine. */
export async function unusableNewBackups(next: Declared, deployed: Declared = {}): Promise<readonly UnsafeSetting[]> {
  const found: UnsafeSetting[] = [];
  for (const component of [undefined, ...(next.components ?? [])]) {
    const { backup } = component ?? next;
    const before = component === undefined ? deployed : deployed.components?.find(({ name }) => name === component.name);
    // The hook may be what writes the key.
    if (backup === undefined || isDeepStrictEqual(backup, before?.backup) || component?.hooks?.['before-start'] !== undefined)
      continue;
    const why = (await checkBackupFiles(backup).then(() => undefined, reasonOf)) ?? (component && obstacleOf(component));
    const name = component?.name ?? null;
    if (why !== undefined) found.push({ component: name, text: `${name ?? 'the store'} would run without its backup: ${why}` });
  }
  return found;
}

/** Warns of what would be lost together with the data. */
export const backupWarnings = ({ to, keyFile }: BackupSettings, dataDir: string): readonly string[] =>
  Object.entries({ to, keyFile })
    .filter(([, path]) => `${path}${sep}`.startsWith(`${dataDir}${sep}`))
    .map(([field]) => `backup.${field} lies in ${dataDir}, and would be lost with it; choose a path on another disk`);
