// Keeps empty self-healing members from founding a cluster beside the backup of an earlier one. Their clients would get a ready store
// without their keys, and without its users.
import { openStorage, readCatalogue } from '@reknit/backup';
import { createRedactor, type Millis, messageOf } from '@reknit/base';
import type { BackupSettings } from '@reknit/config';
import { createNodeClock } from '@reknit/runtime/node';
import { backupCredentials } from '../agent/backup/secrets.js';

const LIST_WITHIN: Millis = 30_000;

/** Resolves to undefined only if the destination was listed, and holds no backup. That needs no key. Never rejects. */
export async function whyBackupForbidsFounding(backup: BackupSettings): Promise<string | undefined> {
  const anew = 'or begin anew by giving the backup an empty destination';
  try {
    const { branches, places } = await readCatalogue(
      await openStorage(backup, createNodeClock()),
      AbortSignal.timeout(LIST_WITHIN),
    );
    if (branches.length === 0 && places.length === 0) return undefined;
    return `all members are empty, but ${backup.to} holds a backup: mount their volumes, restore it with  reknit restore --from ${backup.to} , ${anew}`;
  } catch (error) {
    const cause = createRedactor(backupCredentials(backup, process.env))(messageOf(error));
    return `all members are empty, and their backup cannot be read (${cause}): make it readable, ${anew}`;
  }
}
