// The queue of PostgreSQL's archiver, which has an empty file NAME.ready for each file that waits, and the WAL that a former primary
// saves from its queue for a successor that lacks it.
import { dirname, join } from 'node:path';
import { attempt } from '@reknit/base';
import { guardedFs as fs, listDirectory } from '@reknit/linux/guarded-fs';
import type { Call } from '@reknit/model';
import { readControl } from '../data-directory.js';
import type { Layout } from '../layout.js';
import type { Source } from '../remote.js';
import { segmentStart } from '../timelines.js';
import { isSegment } from './wal-files.js';

/** Other hosts can read only below the data directory. Backups and rewinds leave out what is in pg_stat_tmp. */
export const SAVED_LINK = 'pg_stat_tmp/reknit-unarchived';

export const savedDirectory = (layout: Layout): string => layout.inOwn('unarchived-wal');
export const savedFiles = (layout: Layout): readonly string[] => listDirectory(savedDirectory(layout)).filter(isSegment);

const statusDirectory = (layout: Layout): string => join(layout.wal, 'archive_status');
const statusFile = (layout: Layout, name: string, status: 'ready' | 'done'): string =>
  join(statusDirectory(layout), `${name}.${status}`);

export const queuedSegments = (layout: Layout): readonly string[] =>
  listDirectory(statusDirectory(layout))
    .flatMap((name) => /^(\w{24})\.ready$/.exec(name)?.[1] ?? [])
    .sort();

const ignoring =
  (code: string) =>
  (error: NodeJS.ErrnoException): undefined => {
    if (error.code !== code) throw error;
  };

async function sync(path: string): Promise<void> {
  const file = await fs.promises.open(path);
  await file.sync().finally(() => file.close());
}

/** Writes a file of the server's user. */
export async function createFile(
  { ids }: Layout,
  path: string,
  chunks: AsyncIterable<Buffer> | readonly Buffer[],
): Promise<void> {
  const file = await fs.promises.open(path, 'wx');
  try {
    if (ids !== undefined) await file.chown(ids.uid, ids.gid);
    for await (const chunk of chunks) await file.writeFile(chunk);
  } finally {
    await file.close();
  }
}

/** The file appears whole or not at all. Unlike `Layout.write`, this does not hold up the agent. */
export async function placeFile(path: string, write: (temporary: string) => Promise<void>): Promise<void> {
  const temporary = join(dirname(path), 'reknit-wal.tmp');
  await fs.promises.rm(temporary, { force: true });
  try {
    await write(temporary);
    await sync(temporary);
    await fs.promises.rename(temporary, path);
  } finally {
    await fs.promises.rm(temporary, { force: true });
  }
  await sync(dirname(path));
}

/** @returns those that are in pg_wal. A checkpoint removes only a file that is marked as done. */
export async function enqueue(layout: Layout, names: readonly string[]): Promise<readonly string[]> {
  const queued: string[] = [];
  for (const name of names) {
    await fs.promises.rm(statusFile(layout, name, 'done'), { force: true });
    if (!fs.existsSync(join(layout.wal, name))) continue;
    await createFile(layout, statusFile(layout, name, 'ready'), []).catch(ignoring('EEXIST'));
    queued.push(name);
  }
  if (queued.length > 0) await sync(statusDirectory(layout));
  return queued;
}

export async function dequeue(layout: Layout, names: readonly string[]): Promise<void> {
  for (const name of names)
    await fs.promises.rename(statusFile(layout, name, 'ready'), statusFile(layout, name, 'done')).catch(ignoring('ENOENT'));
}

/** A standby removes WAL that waits for the archive, and so do a rewind and a clone. */
export async function saveUnarchived(layout: Layout, { oldest, segmentBytes }: Source, { signal }: Call): Promise<void> {
  const waiting = queuedSegments(layout);
  const recoveryStart = fs.existsSync(layout.inData('backup_label'))
    ? 0
    : (attempt(() => readControl(layout.data)?.checkpoint.redo) ?? 0);
  for (const name of waiting.filter((each) => segmentStart(each, segmentBytes) < oldest)) {
    const [from, to] = [join(layout.wal, name), join(savedDirectory(layout), name)];
    if (signal.aborted) throw new Error('the call was cancelled');
    if (!fs.existsSync(from) || fs.existsSync(to)) continue;
    layout.makeDirectory(dirname(to));
    // A failing archive fills the disk, and moving needs no space.
    if (segmentStart(name, segmentBytes) + segmentBytes <= recoveryStart)
      await fs.promises.rename(from, to).catch(ignoring('EXDEV'));
    if (fs.existsSync(to)) await sync(dirname(to));
    else await placeFile(to, (temporary) => fs.promises.copyFile(from, temporary, layout.ids));
  }
}

/** Removes these saved files, and lets the primary read the others. */
export async function releaseSaved(layout: Layout, names: readonly string[]): Promise<void> {
  for (const name of names) await fs.promises.rm(join(savedDirectory(layout), name), { force: true });
  const link = layout.inData(SAVED_LINK);
  const isWanted = savedFiles(layout).length > 0;
  if (isWanted === (attempt(() => fs.readlinkSync(link)) !== undefined)) return;
  if (isWanted) fs.symlinkSync(savedDirectory(layout), link);
  else await fs.promises.rm(link);
}
