// The directories of trials and restores, and the exchange of an instance's data for restored ones.
import { dirname, join } from 'node:path';
import { attempt } from '@reknit/base';
import {
  chooseRoute,
  copyInto,
  entriesOf,
  HOME_FILE,
  homeOf,
  moveAsidesOut,
  moveOut,
  OUTGOING,
  type Route,
} from '@reknit/databases';
import { generationOf, originOf } from '@reknit/failover';
import { measureTrees } from '@reknit/linux';
import { guardedFs as fs } from '@reknit/linux/guarded-fs';
import type { Call } from '@reknit/model';
import { savedDirectory } from '../archive/queue.js';
import { datasetOf, noteManaged, refuseMountPoint, renewIncarnation, rewindMark } from '../data-directory.js';
import { type Layout, OWN_SUFFIX, removeTree, renameDurably } from '../layout.js';
import type { Site } from '../site.js';
import { removeWithTablespaces } from '../tablespaces.js';
import { discardOldWal, moveWalToVolume, settleWalVolume } from '../wal-volume.js';
import { forgetArchive } from './archive-command.js';
import { keepConfiguration } from './keep-configuration.js';
import { moveTablespacesOut } from './restored-tablespaces.js';

export const DOWNLOAD_PREFIX = 'stored-wal-';

const beside = ({ data }: Layout, name: string): string => `${data}${OWN_SUFFIX}-${name}`;
const inScratch = (layout: Layout, name: string): string =>
  layout.scratch === undefined ? beside(layout, name) : join(layout.scratch, name);

export const trialDirectory = (layout: Layout): string => inScratch(layout, 'trial');
export const restoredDirectory = (layout: Layout, route: Route): string =>
  (route === 'beside the data' ? beside : inScratch)(layout, 'restored');

export function routeFor(layout: Layout, need: Record<'bytes' | 'stagedBytes', number>): Promise<Route> {
  const old = [layout.data, ...layout.asides('replaced').filter((aside) => dirname(aside) !== layout.scratch)];
  return chooseRoute(layout, { ...need, old, trial: trialDirectory(layout) });
}

/** @throws unless there is room to install the data in the scratch directory */
export async function routeOfStaged(layout: Layout): Promise<Route> {
  const { bytes } = await measureTrees([inScratch(layout, 'restored')]);
  return await routeFor(layout, { bytes, stagedBytes: 0 });
}

/** @returns where the data are then */
export async function setAside(site: Site): Promise<string> {
  const { layout } = site;
  refuseMountPoint(layout);
  await site.claim();
  await settleWalVolume(layout);
  renewIncarnation(layout);
  const aside = layout.newAside('replaced');
  if (layout.list(layout.data).length > 0) renameDurably(layout.data, aside);
  forgetArchive(layout);
  layout.remove(rewindMark(layout));
  await removeTree(savedDirectory(layout));
  return aside;
}

/** An interruption leaves the old data or none, and the next call goes on. */
export async function installRestored(site: Site, dataset: string, call: Call): Promise<void> {
  const { layout } = site;
  const restored = beside(layout, 'restored');
  const found = [layout.data, restored, inScratch(layout, 'restored')].find((each) => attempt(() => datasetOf(each)) === dataset);
  if (found === layout.data) return;
  if (found === undefined) throw new Error(`${restored} does not hold the restored data: run the restore again`);
  await site.claim();
  await settleWalVolume(layout);
  // It may have changed since the data were staged.
  await keepConfiguration(site, found);
  if (found !== restored) await fetchFromScratch(site, call);
  await moveWalToVolume(layout, restored);
  moveTablespacesOut(layout, restored, generationOf(dataset));
  await setAside(site);
  noteManaged(layout, originOf(dataset));
  layout.write(join(restored, HOME_FILE), homeOf(restored));
  renameDurably(restored, layout.data);
  await settleWalVolume(layout);
}

async function fetchFromScratch(site: Site, call: Call): Promise<void> {
  const { layout } = site;
  for (const incomplete of [layout.staging, beside(layout, 'restored'), inScratch(layout, OUTGOING)])
    await removeTree(incomplete);
  await moveAsidesOut(layout, layout.asides('replaced'), call);
  if ((await routeOfStaged(layout)) === 'through scratch')
    await moveOut(layout, entriesOf(layout.data), () => setAside(site), call);
  await copyInto(layout.staging, entriesOf(inScratch(layout, 'restored')), layout, call);
  renameDurably(layout.staging, beside(layout, 'restored'));
  await removeTree(inScratch(layout, 'restored'));
}

export const discard = (layout: Layout, what: 'scratch' | 'replaced'): Promise<void> =>
  (what === 'scratch' ? discardScratch : discardReplaced)(layout);

async function discardScratch(layout: Layout): Promise<void> {
  // A survey of this agent may be reading its download.
  const downloads = layout
    .list(layout.own)
    .filter((name) => name.startsWith(DOWNLOAD_PREFIX) && !name.startsWith(`${DOWNLOAD_PREFIX}${process.pid}-`));
  const copies = ['trial', 'restored'].flatMap((name) => [beside(layout, name), inScratch(layout, name)]);
  for (const path of [...copies, ...downloads.map((name) => join(layout.own, name))])
    if (fs.existsSync(path)) await removeWithTablespaces(layout, path);
}

async function discardReplaced(layout: Layout): Promise<void> {
  for (const aside of [...layout.asides('replaced'), inScratch(layout, OUTGOING)]) await removeWithTablespaces(layout, aside);
  await discardOldWal(layout, 'replaced');
}
