// A backup and its WAL name the directories of the original's tablespaces, which may be in use. So restored tablespaces lie within the
// restored data, behind relative links, and move beside them only when those are installed.
import { join } from 'node:path';
import { attempt } from '@reknit/base';
import { entriesOf } from '@reknit/databases';
import { syncDirectory } from '@reknit/linux';
import { guardedFs as fs, listDirectory } from '@reknit/linux/guarded-fs';
import { type Layout, removeTree, renameDurably } from '../layout.js';
import { placedTablespaces } from '../tablespaces.js';
import { setLink } from '../wal-volume.js';

const WITHIN_DATA = 'reknit-tablespaces';

const linksOf = (data: string): string => join(data, 'pg_tblspc');
const oidsIn = (data: string): readonly string[] => listDirectory(linksOf(data)).filter((name) => /^\d+$/.test(name));

const linkWithin = (data: string, oid: string): void =>
  setLink({ link: join(linksOf(data), oid), target: `../${WITHIN_DATA}/${oid}` });

/** pgBackRest refuses tablespaces within the data, so it restores both side by side. @param restore fills these two directories */
export async function restoreWithTablespaces(
  layout: Layout,
  data: string,
  restore: (into: Record<'main' | 'tablespaces', string>) => Promise<void>,
): Promise<void> {
  const [main, tablespaces] = [join(data, 'reknit-restoring'), join(data, 'reknit-restoring-tablespaces')];
  for (const directory of [main, tablespaces]) layout.makeDirectory(directory);
  await restore({ main, tablespaces });
  setMode(data, fs.statSync(main).mode);
  for (const name of listDirectory(main)) await fs.promises.rename(join(main, name), join(data, name));
  for (const oid of oidsIn(data)) {
    const target = fs.readlinkSync(join(linksOf(data), oid));
    if (!target.startsWith(`${tablespaces}/`)) throw new Error(`pgBackRest has restored a tablespace to ${target}: rename it`);
    layout.makeDirectory(join(data, WITHIN_DATA));
    renameDurably(target, join(data, WITHIN_DATA, oid));
    linkWithin(data, oid);
  }
  for (const directory of [main, tablespaces]) await removeTree(directory);
  syncDirectory(data);
}

/** Takes the permissions that a server accepts from the mode. */
function setMode(directory: string, mode: number): void {
  const descriptor = fs.openSync(directory);
  try {
    fs.fchmodSync(descriptor, mode & 0o750);
  } finally {
    fs.closeSync(descriptor);
  }
}

const setWritable = (directory: string, access: 'writable' | 'read-only'): void =>
  setMode(directory, (fs.statSync(directory).mode & 0o550) | (access === 'writable' ? 0o200 : 0));

/** During the replay the server cannot create a link, so it stops at a CREATE TABLESPACE before it uses that directory. */
export async function withFixedTablespaces(data: string, replay: () => Promise<void>): Promise<void> {
  setWritable(linksOf(data), 'read-only');
  try {
    await replay();
  } finally {
    attempt(() => setWritable(linksOf(data), 'writable'));
  }
  // Nor could it remove the links of dropped tablespaces.
  for (const oid of oidsIn(data).filter((each) => entriesOf(join(data, WITHIN_DATA, each)).length === 0))
    for (const path of [join(linksOf(data), oid), join(data, WITHIN_DATA, oid)]) await removeTree(path);
}

/** It comes between two runs of the server within `withFixedTablespaces`. */
export function addTablespace(layout: Layout, data: string, oid: number): void {
  for (const directory of [join(data, WITHIN_DATA), join(data, WITHIN_DATA, `${oid}`)]) layout.makeDirectory(directory);
  setWritable(linksOf(data), 'writable');
  linkWithin(data, `${oid}`);
  setWritable(linksOf(data), 'read-only');
}

/** Returns a sentence for the user if the data have tablespaces. */
export const describeTablespaces = (layout: Layout, data: string, generation: number): readonly string[] =>
  oidsIn(data).length === 0
    ? []
    : [
        `the restored tablespaces lie in ${placedTablespaces(layout, `${generation}`)}, and their former directories stay as they are`,
      ];

/** Neither pgBackRest nor pg_basebackup copies tablespaces within the data. It can be repeated after an interruption. */
export function moveTablespacesOut(layout: Layout, data: string, generation: number): void {
  const placed = placedTablespaces(layout, `${generation}`);
  // The links come first, because the directory is discarded through them.
  for (const oid of oidsIn(data)) setLink({ link: join(linksOf(data), oid), target: join(placed, oid) });
  if (fs.existsSync(join(data, WITHIN_DATA))) renameDurably(join(data, WITHIN_DATA), placed);
}
