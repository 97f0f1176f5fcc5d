// Which files of an instance go along when its `user:` changes.
import { join } from 'node:path';
import { attempt } from '@reknit/base';
import { type DatabaseBackupSettings, isInS3 } from '@reknit/config';
import { type Cancellation, formerUserOf, handOver, needsHandOver, type OwnedFiles } from '@reknit/linux';
import { guardedFs as fs, listDirectory } from '@reknit/linux/guarded-fs';
import { requireStopped } from './data-directory.js';
import type { Layout } from './layout.js';
import { endLeftovers } from './tools.js';

/** The server writes to the repository of its backup itself. */
function directoriesOf(layout: Layout, backup: DatabaseBackupSettings | undefined): readonly string[] {
  const data = attempt(() => fs.realpathSync(layout.data)) ?? layout.data;
  const copies = [data, layout.staging, ...(['old', 'replaced', 'kept'] as const).flatMap((kind) => layout.asides(kind))];
  const tablespaces = listDirectory(join(data, 'pg_tblspc')).map((name) => join(data, 'pg_tblspc', name));
  const others = [layout.scratch, backup === undefined || isInS3(backup.to) ? undefined : backup.to];
  return [...copies.flatMap((each) => [each, join(each, 'pg_wal')]), ...tablespaces, ...others.flatMap((each) => each ?? [])];
}

/** Only data that Reknit has run as another user change hands. Those to adopt keep their owner. @throws with cause and cure */
export async function handOverData(
  layout: Layout,
  backup: DatabaseBackupSettings | undefined,
  signal: Cancellation,
): Promise<void> {
  const { ids, own } = layout;
  const files: OwnedFiles = { home: own, marker: 'dataset', others: () => directoriesOf(layout, backup) };
  // No server runs as root, so such a file proves nothing.
  if (ids === undefined || ids.uid === 0 || !needsHandOver(files, ids) || formerUserOf(files) === 0) return;
  await endLeftovers(layout);
  requireStopped(layout);
  await handOver(files, ids, signal);
}
