// Keeps the files of a copy that is about to be overwritten, unless its source is proven to have all of it. Redis replaces its files
// and never rewrites one in place, so hard links keep them at once and without stopping the server.
import { basename, join } from 'node:path';
import { attempt, type Millis } from '@reknit/base';
import { entriesWith, hasRoomToKeep, KEPT_FOR_MS } from '@reknit/databases';
import type { Launch } from '@reknit/launch';
import { measureTrees, removeTree, renameDurably, syncDirectory } from '@reknit/linux';
import { guardedFs as fs, listDirectory, makeDirectory } from '@reknit/linux/guarded-fs';
import type { Call } from '@reknit/model';
import { type DataDirectory, LOG_DIRECTORY } from './data-directory.js';

const ASIDE = 'reknit-aside-';
const DRAFT = 'reknit-aside.new';
/** Each crash may leave one. */
const SETS_MAX = 3;

type Owner = Launch['options']['ids'];

const timeOf = (path: string): Millis => Number(basename(path).slice(ASIDE.length));

/** A directory that a person has renamed is not Reknit's any more. */
const setsIn = ({ path }: DataDirectory): readonly string[] =>
  entriesWith(ASIDE, [path])
    .filter((each) => timeOf(each) > 0)
    .sort((left, right) => timeOf(left) - timeOf(right));

/** A rewrite may remove a file meanwhile, and some file systems have no hard links. */
async function keepFile(from: string, to: string, owner: Owner): Promise<void> {
  await fs.promises
    .link(from, to)
    .catch(() => fs.promises.copyFile(from, to, owner))
    .catch((error: NodeJS.ErrnoException) => (error.code === 'ENOENT' ? undefined : Promise.reject(error)));
}

/** They give way when the disk is short, because the new copy needs as much space again. */
export async function keepFilesAside(directory: DataDirectory, owner: Owner, call: Call): Promise<void> {
  if (!(await directory.holdsData())) return;
  const paths = await directory.usualPaths();
  const { bytes } = await measureTrees(paths);
  if (!hasRoomToKeep(directory.path, bytes)) return call.tell?.('its disk has no room to keep its former files');
  const draft = join(directory.path, DRAFT);
  await removeTree(draft);
  makeDirectory(draft, owner);
  for (const path of paths) {
    const target = join(draft, basename(path));
    if (basename(path) !== LOG_DIRECTORY) await keepFile(path, target, owner);
    else {
      makeDirectory(target, owner);
      for (const name of listDirectory(path)) await keepFile(join(path, name), join(target, name), owner);
      syncDirectory(target);
    }
  }
  syncDirectory(draft);
  const aside = join(directory.path, `${ASIDE}${Date.now()}`);
  renameDurably(draft, aside);
  call.tell?.(`the primary is not proven to have all of its data, so its former files stay in ${aside} for a week`);
}

export async function expireFilesAside(directory: DataDirectory): Promise<void> {
  const sets = setsIn(directory);
  for (const [at, path] of sets.entries()) {
    const isShort = attempt(() => hasRoomToKeep(directory.path, 0)) === false;
    if (isShort || at < sets.length - SETS_MAX || Date.now() - timeOf(path) > KEPT_FOR_MS) await removeTree(path);
  }
}
