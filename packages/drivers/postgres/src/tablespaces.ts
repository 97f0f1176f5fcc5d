// Tablespaces outside the data directory. All instances use the same path for one, so those on one machine share its files.
import { basename, dirname, join } from 'node:path';
import { attempt } from '@reknit/base';
import { guardedFs as fs, listDirectory } from '@reknit/linux/guarded-fs';
import { type Findings, type Inspected, listed } from './check.js';
import { majorOf } from './data-directory.js';
import { type Layout, OWN_SUFFIX, removeTree } from './layout.js';
import type { Site } from './site.js';

export interface Tablespace {
  readonly name: string;
  readonly path: string;
}

export const TABLESPACES = `select spcname as name, path from pg_tablespace, pg_tablespace_location(oid) path
  where path <> '' and not starts_with(path, 'pg_tblspc/') order by 1`;

const CURE = 'move the tables to pg_default, and run  DROP TABLESPACE';

/** Returns the directories that hold one directory for each database, as `base` does. */
export function tablespaceDirectories(layout: Layout): readonly string[] {
  const links = listDirectory(layout.inData('pg_tblspc')).map((name) => layout.inData(`pg_tblspc/${name}`));
  return links.flatMap((link) =>
    listDirectory(link).flatMap((name) => (name.startsWith(`PG_${majorOf(layout.data)}_`) ? [join(link, name)] : [])),
  );
}

export const hasLinkedTablespace = (layout: Layout): boolean =>
  listDirectory(layout.inData('pg_tblspc')).some((name) => fs.lstatSync(layout.inData(`pg_tblspc/${name}`)).isSymbolicLink());

const PLACED = `${OWN_SUFFIX}-tablespaces-`;

/** Returns a directory beside the data for the tablespaces of a restore, or of a clone of restored data. */
export const placedTablespaces = ({ data }: Layout, name: string): string => `${data}${PLACED}${name}`;

export const isPlaced = ({ path }: Tablespace): boolean => basename(dirname(path)).includes(PLACED);

const placedFor = (layout: Layout, data: string): readonly string[] =>
  listDirectory(join(data, 'pg_tblspc'))
    .map((name) => dirname(attempt(() => fs.readlinkSync(join(data, 'pg_tblspc', name))) ?? ''))
    .filter((path) => dirname(path) === dirname(layout.data) && path.startsWith(placedTablespaces(layout, '')));

/** Removes data that are out of use, with the tablespaces that Reknit has placed for them. The user's directories stay. */
export async function removeWithTablespaces(layout: Layout, data: string): Promise<void> {
  const inUse = placedFor(layout, layout.data);
  for (const directory of placedFor(layout, data)) if (!inUse.includes(directory)) await removeTree(directory);
  await removeTree(data);
}

export const sharesMachine = ({ instance: { self, peers } }: Site): boolean =>
  peers.some(({ name, address }) => name !== self.name && (address === self.address || /^(127\.|::1$|localhost$)/.test(address)));

/** @throws if a clone would have to replace the files of one of the primary's tablespaces */
export function requireUnusedPaths(layout: Layout, tablespaces: readonly Tablespace[]): void {
  const used = tablespaces.find(({ path }) => layout.list(path).length > 0);
  if (used !== undefined)
    throw new Error(
      `a clone would replace the files of the tablespace ${used.name} in ${used.path}: move them away if no server uses them, or on the primary ${CURE}`,
    );
}

export async function checkTablespaces({ site, server, status, call }: Inspected): Promise<Findings> {
  const names = status.isStandby ? [] : (await server.query<Tablespace>(TABLESPACES, call)).map(({ name }) => name);
  const found = listed('tablespace', names);
  const isShared = sharesMachine(site);
  const harm = isShared ? 'the instances on this machine write into the same files' : 'no clone can replace their files';
  return {
    problems: found.map((each) => `it has ${each}, and tablespaces are not supported, because ${harm}: ${CURE}`),
    unreplicated: isShared ? found.map((each) => `${each}, of which no instance has a copy of its own`) : [],
  };
}
