// The directories of trials and restores, and the exchange of an instance's data for restored ones.
import { join } from 'node:path';
import { attempt } from '@reknit/base';
import { originOf } from '@reknit/recovery';
import { guardedFs as fs } from '../../files/guarded-fs.js';
import { savedDirectory } from '../archive/queue.js';
import { datasetOf, noteManaged, refuseMountPoint, renewIncarnation, rewindMark } from '../data-directory.js';
import { type Layout, OWN_SUFFIX, removeTree, renameDurably } from '../layout.js';
import type { Site } from '../site.js';
import { discardOldWal, moveWalToVolume, settleWalVolume } from '../wal-volume.js';
import { forgetArchive } from './archive-command.js';

export const DOWNLOAD_PREFIX = 'stored-wal-';

export const trialDirectory = ({ data }: Layout): string => `${data}${OWN_SUFFIX}-trial`;
export const restoredDirectory = ({ data }: Layout): string => `${data}${OWN_SUFFIX}-restored`;

export async function setAside(site: Site): Promise<void> {
  const { layout } = site;
  refuseMountPoint(layout);
  await site.claim();
  await settleWalVolume(layout);
  renewIncarnation(layout);
  if (layout.list(layout.data).length > 0) renameDurably(layout.data, layout.newAside('replaced'));
  forgetArchive(layout);
  layout.remove(rewindMark(layout));
  await removeTree(savedDirectory(layout));
}

/** An interruption leaves the old data or none, and the next call goes on. */
export async function installRestored(site: Site, dataset: string): Promise<void> {
  const { layout } = site;
  const restored = restoredDirectory(layout);
  if (attempt(() => datasetOf(layout.data)) === dataset) return;
  if (attempt(() => datasetOf(restored)) !== dataset)
    throw new Error(`${restored} does not hold the restored data: run the restore again`);
  await site.claim();
  await settleWalVolume(layout);
  await moveWalToVolume(layout, restored);
  await setAside(site);
  noteManaged(layout, originOf(dataset));
  renameDurably(restored, layout.data);
  await settleWalVolume(layout);
}

export const discard = (layout: Layout, what: 'scratch' | 'replaced'): Promise<void> =>
  (what === 'scratch' ? discardScratch : discardReplaced)(layout);

async function discardScratch(layout: Layout): Promise<void> {
  // A survey of this agent may be reading its download.
  const downloads = layout
    .list(layout.own)
    .filter((name) => name.startsWith(DOWNLOAD_PREFIX) && !name.startsWith(`${DOWNLOAD_PREFIX}${process.pid}-`));
  for (const path of [trialDirectory(layout), restoredDirectory(layout), ...downloads.map((name) => join(layout.own, name))])
    if (fs.existsSync(path)) await removeTree(path);
}

async function discardReplaced(layout: Layout): Promise<void> {
  for (const aside of layout.asides('replaced')) await removeTree(aside);
  await discardOldWal(layout, 'replaced');
}
