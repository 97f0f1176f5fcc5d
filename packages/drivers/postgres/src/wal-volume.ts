// Keeps pg_wal on its own volume through a clone. That directory may be a mount point, so the new WAL is written below it, and
// moves up once the new data are in their place. An interrupted move is finished before the data are used again.

import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { attempt } from '@reknit/base';
import { copyTree, syncDirectory } from '@reknit/linux';
import { guardedFs as fs, listDirectory } from '@reknit/linux/guarded-fs';
import { type AsideKind, type Layout, removeTree, renameDurably } from './layout.js';

const OF_POSTGRES = /^([0-9A-F]{8}|(archive_status|summaries)$)/;
const prefixOf = (kind: AsideKind): string => `reknit-${kind}-`;
/** The WAL of data that somebody has moved away is not Reknit's to remove. */
const KEPT = 'reknit-kept-';

/** This link outlasts the data. All access goes through it, so that it is checked like any link of the server's user. */
const volumeOf = (layout: Layout): string => layout.inOwn('wal-volume');
const arriving = (layout: Layout): string => join(volumeOf(layout), 'reknit-new');
/** It exists until all old files are in it. */
const leaving = (layout: Layout): string => join(volumeOf(layout), 'reknit-leaving');

const targetOf = (link: string): string | undefined => attempt(() => fs.readlinkSync(link));
const realPathOf = (path: string): string | undefined => attempt(() => fs.realpathSync(path));

export function setLink({ link, target }: Record<'link' | 'target', string>): void {
  if (targetOf(link) === target) return;
  fs.rmSync(`${link}.tmp`, { force: true });
  fs.symlinkSync(target, `${link}.tmp`);
  renameDurably(`${link}.tmp`, link);
}

/** Finishes the move after a clone, and notes where the WAL of stopped data is. */
export async function settleWalVolume(layout: Layout): Promise<void> {
  if (targetOf(layout.wal) === arriving(layout)) await moveUp(layout);
  const target = realPathOf(layout.wal) ?? targetOf(layout.wal);
  if (target === undefined) return;
  if (target.startsWith(`${realPathOf(layout.data)}/`)) fs.rmSync(volumeOf(layout), { force: true });
  else setLink({ link: volumeOf(layout), target });
}

async function moveUp(layout: Layout): Promise<void> {
  const volume = volumeOf(layout);
  const target = fs.realpathSync(volume);
  const move = async (from: string, to: string): Promise<void> => {
    for (const name of listDirectory(from))
      if (OF_POSTGRES.test(name)) await fs.promises.rename(join(from, name), join(to, name));
  };
  if (fs.existsSync(leaving(layout))) {
    await move(volume, leaving(layout));
    const { link, kind = 'old' } =
      (['old', 'replaced', 'kept'] as const)
        .flatMap((each) => layout.asides(each).map((aside) => ({ link: join(aside, 'pg_wal'), kind: each })))
        .find((each) => realPathOf(each.link) === target) ?? {};
    const isKept = link === undefined && listDirectory(leaving(layout)).length > 0;
    const name = `${isKept ? KEPT : prefixOf(kind)}${randomBytes(4).toString('hex')}`;
    renameDurably(leaving(layout), join(volume, name));
    if (link !== undefined) setLink({ link, target: join(target, name) });
  }
  await move(arriving(layout), volume);
  // The rename also syncs the volume, before the data depend on it.
  if (fs.existsSync(arriving(layout)))
    renameDurably(arriving(layout), join(volume, `${prefixOf('old')}${randomBytes(4).toString('hex')}`));
  setLink({ link: layout.wal, target });
}

/** @param copy gets the options with which pg_basebackup writes its WAL to the volume */
export async function withWalVolume(layout: Layout, copy: (options: readonly string[]) => Promise<unknown>): Promise<void> {
  const volume = volumeOf(layout);
  if (targetOf(volume) === undefined) return void (await copy([]));
  if (!fs.existsSync(volume))
    throw new Error(
      `the WAL directory ${targetOf(volume)} is missing: mount or create it, or remove the links ${volume} and ${layout.wal}`,
    );
  await removeTree(arriving(layout));
  layout.makeDirectory(leaving(layout));
  try {
    await copy([`--waldir=${arriving(layout)}`]);
  } catch (error) {
    for (const directory of [arriving(layout), leaving(layout)]) await removeTree(directory);
    throw error;
  }
}

/** Does for restored data what pg_basebackup does for a clone. It can be repeated after an interruption. */
export async function moveWalToVolume(layout: Layout, data: string): Promise<void> {
  const [wal, moving] = [join(data, 'pg_wal'), join(data, 'pg_wal.moving')];
  if (targetOf(volumeOf(layout)) === undefined) return;
  if (targetOf(wal) === undefined) {
    if (fs.existsSync(wal)) renameDurably(wal, moving);
    await withWalVolume(layout, () => copyTree({ from: moving, to: arriving(layout) }));
    syncDirectory(volumeOf(layout));
    setLink({ link: wal, target: arriving(layout) });
  }
  await removeTree(moving);
}

export async function discardOldWal(layout: Layout, kind: AsideKind = 'old'): Promise<void> {
  for (const name of listDirectory(volumeOf(layout)))
    if (name.startsWith(prefixOf(kind))) await removeTree(join(volumeOf(layout), name));
}
