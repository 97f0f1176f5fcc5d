// Finds what fills a disk, as far as that is cheap: among the files that are open for writing, and in a bounded walk.
import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { Millis } from '@reknit/base';
import { isBelow, isKernelPath, mountOf, onMountOf, readLink, readMounts, readProcFile } from '@reknit/linux';
import { guardedFs as fs } from '@reknit/linux/guarded-fs';
import type { DiskConsumer } from '@reknit/model';
import { type Clock, sleep } from '@reknit/runtime';
import { isWritable, searchDescriptors } from '../descriptors.js';
import { largestOn } from '../disk-usage.js';
import type { UsedDisk } from './used-disks.js';

const DESCRIPTORS_MAX = 4000;
const FILES_MAX = 200;
/** Files are measured twice, this far apart. */
const GROWTH_MS: Millis = 1000;
const DIRECTORIES_MAX = 500;
const WALK_MS_MAX: Millis = 500;
/** A directory of this size has about 10,000 entries. Listing a much larger one would hold the lane. */
const DIRECTORY_BYTES_MAX: number = 256 * 1024;

interface Candidate extends Pick<DiskConsumer, 'path' | 'holder'> {
  measure(): Promise<number | undefined>;
}

const bytesAt = async (path: string): Promise<number> => 512 * (await stat(path)).blocks;

/** A path means something only in the table of its process, which tells the disk without touching the file. */
async function openFilesOn({ device, mount }: UsedDisk): Promise<readonly Candidate[]> {
  const tables = new Map<string, ReturnType<typeof readMounts>>();
  const open = await searchDescriptors((target) => target.startsWith('/') && !isKernelPath(target), DESCRIPTORS_MAX);
  const onDisk = [...Map.groupBy(open, ({ pid }) => pid)].flatMap(([pid, own]) => {
    const table = tables.getOrInsertComputed(readLink(`/proc/${pid}/ns/mnt`), () => readMounts(pid));
    return own.filter((each) => mountOf(each.target, table).device === device);
  });
  const suspicion = (target: string): number => 2 * Number(target.endsWith(' (deleted)')) + Number(target.includes('log'));
  return [...Map.groupBy(onDisk, ({ target }) => target)]
    .sort(([a], [b]) => suspicion(b) - suspicion(a))
    .slice(0, FILES_MAX)
    .flatMap(([path, all]) => {
      const holder = path.endsWith(' (deleted)') ? all.at(-1) : all.findLast(isWritable);
      if (holder === undefined) return [];
      const { pid, number } = holder;
      const measure = (): Promise<number | undefined> => mount.lane.run(mount.path, () => bytesAt(`/proc/${pid}/fd/${number}`));
      return { path, holder: `pid ${pid} (${readProcFile(pid, 'comm').trim()})`, measure };
    });
}

/** @param clock it is given while the disk grows, and the search then takes a second longer */
export async function findLargeFile(disk: UsedDisk, usedBytes: number, clock?: Clock): Promise<DiskConsumer | undefined> {
  const { mount, table, paths } = disk;
  const [open, largest] = await Promise.all([openFilesOn(disk), largestOn(mount, startsOn(disk, paths), table)]);
  const unheld = largest !== undefined && open.every(({ path }) => path !== largest.path) ? [largest.path] : [];
  const all: readonly Candidate[] = [
    ...open,
    ...unheld.map((path) => ({ path, measure: () => onMountOf(path, table, sizeOfFile) })),
  ];
  const measureAll = (): Promise<readonly number[]> => Promise.all(all.map(async (each) => (await each.measure()) ?? 0));
  const before = await measureAll();
  const after = clock === undefined ? before : await sleep(clock, GROWTH_MS).then(measureAll);
  const sized = all.map(({ path, holder }, at) => ({ path, holder, amount: after[at]!, gain: after[at]! - before[at]! }));
  const [growing] = sized.filter(({ gain, amount }) => gain > 0 && amount >= usedBytes / 100).sort((a, b) => b.gain - a.gain);
  if (growing !== undefined) return { path: growing.path, holder: growing.holder, amount: growing.amount, isGrowing: true };
  const found = [
    ...sized.map(({ gain: _, ...file }) => file),
    ...(largest ? [{ path: largest.path, amount: largest.bytes }] : []),
  ];
  return found.filter(({ amount }) => amount >= usedBytes / 10).sort((a, b) => b.amount - a.amount)[0];
}

const sizeOfFile = async (path: string): Promise<number> => 512 * (await fs.promises.lstat(path)).blocks;

const startsOn = ({ mount, table }: UsedDisk, paths: readonly string[]): readonly string[] =>
  paths.filter((path) => isBelow(path, mount.path) && mountOf(path, table) === mount);

/** Returns the directory with the most entries, if that has a good part of all. */
export async function findCrowdedDirectory(disk: UsedDisk, usedInodes: number): Promise<DiskConsumer | undefined> {
  const { mount, table, paths } = disk;
  const pending = new Set([...startsOn(disk, paths), mount.path]);
  const deadline = performance.now() + WALK_MS_MAX;
  let most = { path: mount.path, amount: 0 };
  for (const path of pending) {
    const stats = mountOf(path, table) === mount ? await onMountOf(path, table, fs.promises.lstat) : undefined;
    if (stats?.isDirectory() && stats.size > DIRECTORY_BYTES_MAX) return { path };
    const names = (stats?.isDirectory() && (await onMountOf(path, table, fs.promises.readdir))) || [];
    if (names.length > most.amount) most = { path, amount: names.length };
    // Each directory in it adds a link.
    const hasDirectories = stats?.nlink !== 2;
    for (const name of hasDirectories ? names.slice(0, Math.max(0, DIRECTORIES_MAX - pending.size)) : [])
      pending.add(join(path, name));
    if (performance.now() > deadline) break;
  }
  return most.amount >= usedInodes / 10 ? most : undefined;
}
