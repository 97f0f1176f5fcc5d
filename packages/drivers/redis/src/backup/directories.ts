// The directories of trials and restores, and the exchange of an instance's data for restored ones.
import { join } from 'node:path';
import { attempt } from '@reknit/base';
import type { ReplicatedInstance } from '@reknit/databases';
import {
  chooseRoute,
  copyInto,
  type Disks,
  describeRoute,
  entriesWith,
  hasOtherDisk,
  moveAsidesOut,
  moveOut,
  OUTGOING,
  type Route,
  scratchOf,
  shortage,
} from '@reknit/databases';
import type { RestoreOutlook } from '@reknit/failover';
import { measureTrees, removeTree, renameDurably } from '@reknit/linux';
import { guardedFs as fs } from '@reknit/linux/guarded-fs';
import type { Call } from '@reknit/model';
import type { Login } from '../connection.js';
import { type DataDirectory, REPLACED, SCRATCH, SNAPSHOT } from '../data-directory.js';
import { serversIn } from '../other-server.js';
import { persistenceOf, type RedisSettings } from '../settings.js';

export interface Site {
  readonly instance: ReplicatedInstance<RedisSettings>;
  directory(): DataDirectory;
  logins(): AsyncIterable<Login>;
}

export function disksOf({ instance, directory }: Site): Disks {
  const data = directory().path;
  return { data, scratch: scratchOf(instance, data), ids: instance.launch().ids };
}

/** @param purpose `trial`, or the dataset of staged data */
export const scratchFor = ({ data, scratch = data }: Disks, purpose: string): string => join(scratch, SCRATCH + purpose);

const inData = ({ data }: Disks, purpose: string): string => join(data, SCRATCH + purpose);

async function routeFor(site: Site, need: Record<'bytes' | 'stagedBytes', number>): Promise<Route> {
  const disks = disksOf(site);
  return await chooseRoute(disks, {
    ...need,
    trial: scratchFor(disks, 'trial'),
    old: [...(await site.directory().usualPaths()), ...entriesWith(REPLACED, [disks.data])],
  });
}

/** Until a snapshot is fetched, only its compressed size is known. */
export async function previewRestore(site: Site, { as, bytes }: RestoreOutlook): Promise<readonly string[]> {
  const route = await routeFor(site, { bytes, stagedBytes: as === 'primary' ? bytes : 0 });
  return describeRoute(disksOf(site), route === 'through scratch' ? route : 'undecided', bytes);
}

/** Brings a staged snapshot to the data disk while the server runs, if it fits there. @returns its size @throws if it never will */
export async function finishStaging(site: Site, dataset: string, call: Call): Promise<number> {
  const disks = disksOf(site);
  const { bytes } = await measureTrees([scratchFor(disks, dataset)]);
  if (disks.scratch !== undefined && (await routeFor(site, { bytes, stagedBytes: 0 })) === 'beside the data')
    await fetchFromScratch(disks, dataset, call);
  return bytes;
}

async function fetchFromScratch(disks: Disks, dataset: string, call: Call): Promise<void> {
  await copyInto(inData(disks, 'incoming'), [join(scratchFor(disks, dataset), SNAPSHOT)], disks, call);
  renameDurably(inData(disks, 'incoming'), inData(disks, dataset));
  await removeTree(scratchFor(disks, dataset));
}

async function moveDataOut(site: Site, call: Call): Promise<void> {
  const [disks, directory] = [disksOf(site), site.directory()];
  await moveAsidesOut(disks, entriesWith(REPLACED, [disks.data]), call);
  await moveOut(disks, await directory.usualPaths(), () => directory.setAllAside(disks.ids), call);
}

/** A replica does not know how large its next copy is, so its data leave the disk if they can. */
export async function setAside(site: Site, call: Call): Promise<void> {
  const [disks, directory] = [disksOf(site), site.directory()];
  const { bytes } = await measureTrees(await directory.usualPaths());
  if (hasOtherDisk(disks) && shortage(disks.scratch!, bytes) === undefined) await moveDataOut(site, call);
  else await directory.setAllAside(disks.ids);
}

/** An interruption leaves the old data or none, and the next call goes on. */
export async function installRestored(site: Site, dataset: string, call: Call): Promise<void> {
  const [disks, directory] = [disksOf(site), site.directory()];
  const staged = join(inData(disks, dataset), SNAPSHOT);
  if ((await directory.label())?.dataset === dataset && (await directory.hasFiles())) return;
  if (!fs.existsSync(staged)) {
    const away = join(scratchFor(disks, dataset), SNAPSHOT);
    if (!fs.existsSync(away)) throw new Error(`${away} is gone: run the restore again`);
    await moveDataOut(site, call);
    await fetchFromScratch(disks, dataset, call);
  }
  await directory.install({ staged, dataset }, disks.ids);
}

export async function discard(site: Site, what: 'scratch' | 'replaced'): Promise<void> {
  const { data, scratch } = disksOf(site);
  const paths = entriesWith(what === 'scratch' ? SCRATCH : REPLACED, [data, scratch]);
  if (what === 'scratch') {
    for (const path of paths) await removeScratch(path);
    return;
  }
  // A server without persistence must not load the restored snapshot again at a later start.
  if (paths.length > 0 && persistenceOf(site.instance.settings) === 'none') await removeTree(join(data, SNAPSHOT));
  for (const path of [...paths, ...entriesWith(OUTGOING, [scratch])]) await removeTree(path);
}

/** An agent that was killed leaves its scratch server behind. A link could lead to the directory of a real one. */
export async function removeScratch(directory: string): Promise<void> {
  const isDirectory = (await fs.promises.lstat(directory).catch(() => undefined))?.isDirectory() === true;
  for (const pid of isDirectory ? await serversIn(directory) : []) attempt(() => process.kill(pid, 'SIGKILL'));
  await removeTree(directory);
}
