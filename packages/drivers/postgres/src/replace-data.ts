// Builds a new copy beside the data directory, and puts it in its place. An interruption leaves the old data, none, or the new data.

import { join } from 'node:path';
import { guardedFs as fs } from '@reknit/linux/guarded-fs';
import { noteManaged, readControl, renewIncarnation, rewindMark } from './data-directory.js';
import { type Layout, removeTree, renameDurably, sizeText, spaceAt } from './layout.js';
import { removeWithTablespaces } from './tablespaces.js';

export interface Need {
  readonly bytes: number;
  /** What needs the space, such as `a new cluster`. */
  readonly purpose: string;
}

export const hasRoomFor = (layout: Layout, { bytes }: Need): boolean => spaceAt(layout.staging).freeBytes >= bytes;

function requireSpace(layout: Layout, { bytes, purpose }: Need): void {
  const { freeBytes } = spaceAt(layout.staging);
  if (freeBytes < bytes)
    throw new Error(
      `${purpose} needs ${sizeText(bytes)}, and the disk of ${layout.data} has ${sizeText(freeBytes)} free: free some space`,
    );
}

/** Removes data that an operator has discarded. After an interruption, the next clone removes the rest. */
export async function removeData(layout: Layout): Promise<void> {
  const { data, staging } = layout;
  await removeTree(staging);
  renameDurably(data, staging);
  // WAL on a volume of its own goes with the old data that link to it.
  const wal = join(staging, 'pg_wal');
  if (fs.lstatSync(wal, { throwIfNoEntry: false })?.isSymbolicLink() === true) {
    const aside = layout.newAside();
    layout.makeDirectory(aside);
    renameDurably(wal, join(aside, 'pg_wal'));
  }
  await removeWithTablespaces(layout, staging);
}

/** @param build fills the empty directory, and syncs it */
export async function replaceData(
  layout: Layout,
  need: Need,
  build: (staging: string) => Promise<void>,
  aside: string = layout.newAside(),
): Promise<void> {
  const { staging, data } = layout;
  await removeTree(staging);
  requireSpace(layout, need);
  layout.makeDirectory(staging);
  try {
    await build(staging);
  } catch (error) {
    await removeTree(staging);
    throw error;
  }
  renewIncarnation(layout);
  noteManaged(layout, readControl(staging)?.dataset ?? '');
  if (fs.existsSync(data) && fs.readdirSync(data).length > 0) renameDurably(data, aside);
  layout.remove(rewindMark(layout));
  renameDurably(staging, data);
}
