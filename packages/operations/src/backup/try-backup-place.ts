// Tries a new place of the backup before `reknit apply` gives up the working one.

import { BackupError, tryPlace } from '@reknit/backup';
import { type BackupSettings, isInS3 } from '@reknit/host/agent';
import { connectTo } from '../cluster/deployment/connections.js';
import { clusterIn } from '../cluster/deployment/find-cluster.js';
import { invalidError } from '../common/operation-error.js';
import { clockAndRandom } from '../common/platform.js';
import { openRepository, withPlaceMemory } from './backup-place.js';

const PLACE_FIELDS = ['to', 'endpoint', 'region', 'envFile'] as const;

/**
 * A cluster that does not answer is no reason to refuse, because the change may be what mends it. The agent then keeps the working
 * place until the new one holds a backup, as it does for credentials that only its own environment has.
 * @throws OperationError
 */
export async function tryBackupPlace(
  dataDir: string,
  { next, current }: { readonly next: BackupSettings; readonly current: BackupSettings | undefined },
  depth: 'read' | 'write',
): Promise<void> {
  if (PLACE_FIELDS.every((field) => next[field] === current?.[field])) return;
  if (isInS3(next.to) && next.envFile === undefined && !process.env.AWS_ACCESS_KEY_ID) return;
  const cluster = clusterIn(dataDir);
  await using client = connectTo(cluster);
  try {
    const repository = await openRepository(next, {});
    await withPlaceMemory(cluster, next, (memory) => tryPlace({ ...repository, ...clockAndRandom(), client, memory }, depth));
  } catch (error) {
    if (!(error instanceof BackupError)) throw error;
    if (error.fault !== 'cluster-away') throw invalidError('backup.to cannot be used, so nothing was changed', error.message);
  }
}
