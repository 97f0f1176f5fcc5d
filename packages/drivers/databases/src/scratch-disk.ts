// `backup.scratch`: a directory on another disk for trials, and for a restore whose data do not fit beside the old ones.
//
// Such a restore is prepared there. Once the server has stopped, the old data are copied out, and the new ones are copied in.
// Each copy gets its name when it is complete and durable, and only then is its original removed.
import { createHash } from 'node:crypto';
import { basename, dirname, join } from 'node:path';
import { BackupError } from '@reknit/backup/files';
import { attempt, messageOf } from '@reknit/base';
import type { DatabaseBackupSettings } from '@reknit/config';
import type { Launch } from '@reknit/launch';
import { isClosedTo, withAncestors } from '@reknit/launch';
import { copyTree, deviceOf, MB, measureTrees, removeTree, renameDurably, sizeText, spaceAt, syncDirectory } from '@reknit/linux';
import { guardedFs as fs, listDirectory, makeDirectory } from '@reknit/linux/guarded-fs';
import type { Call } from '@reknit/model';
import type { ReplicatedInstance } from './replicated-kind.js';

export const USE_SCRATCH = 'name a directory on another disk in  backup.scratch';
/** The name of an incomplete copy in the scratch directory. */
export const OUTGOING = 'outgoing';

/** This much stays free. A fast disk writes 512 MB between two looks at it. */
export const reserveOf = (totalBytes: number): number => Math.min(512 * MB, totalBytes / 8);

export interface Disks {
  readonly data: string;
  /** The instance's own directory in `backup.scratch`. */
  readonly scratch: string | undefined;
  readonly ids: Launch['options']['ids'];
}

/** Instances and clusters may share `backup.scratch`. */
export function scratchOf(
  { self, settings }: ReplicatedInstance<{ readonly backup?: DatabaseBackupSettings | undefined }>,
  data: string,
): string | undefined {
  const { scratch } = settings.backup ?? {};
  return scratch && join(scratch, `${self.subject}-${createHash('sha256').update(data).digest('hex').slice(0, 8)}`);
}

export function createScratch({ scratch, ids }: Disks): void {
  if (scratch === undefined) return;
  try {
    const closed =
      ids &&
      withAncestors(dirname(scratch)).find((each) =>
        isClosedTo(
          ids.uid,
          attempt(() => fs.statSync(each)),
        ),
      );
    if (closed !== undefined) throw new Error(`the server's user may not enter ${closed}`);
    makeDirectory(scratch, ids);
    syncDirectory(dirname(scratch));
  } catch (error) {
    throw new BackupError(
      'bad-setting',
      `${dirname(scratch)} cannot be used (${messageOf(error)}): correct  backup.scratch  or its permissions`,
    );
  }
}

export const hasOtherDisk = ({ data, scratch }: Disks): boolean => scratch !== undefined && deviceOf(scratch) !== deviceOf(data);

/** Returns the words for a lack of room. @param freedBytes what will be removed there first */
export function shortage(path: string, bytes: number, freedBytes = 0): string | undefined {
  const { freeBytes, totalBytes } = spaceAt(path);
  const needed = bytes + reserveOf(totalBytes) - freedBytes;
  return freeBytes >= needed ? undefined : `needs ${sizeText(needed)}, and the disk of ${path} has ${sizeText(freeBytes)} free`;
}

interface Replacement {
  /** The size of the new data. */
  readonly bytes: number;
  /** What must still be written to the scratch directory to prepare them. */
  readonly stagedBytes: number;
  /** The paths of the data that would make way. */
  readonly old: readonly string[];
  /** The directory of a test restore, which ends when the primary stops. */
  readonly trial: string;
}

export type Route = 'beside the data' | 'through scratch';

/** @throws if neither route has room */
export async function chooseRoute(disks: Disks, { bytes, stagedBytes, old, trial }: Replacement): Promise<Route> {
  const { usedBytes: ofTrial } = await measureTrees([trial]);
  const blame = ofTrial > 0 && stagedBytes > 0 ? ` (a test restore takes ${sizeText(ofTrial)} until it ends)` : '';
  const refusal = (why: string): BackupError => new BackupError('scratch-full', `a restore in place ${why}${blame}`);
  const freedAt = (path: string): number => (stagedBytes === 0 && deviceOf(path) === deviceOf(trial) ? ofTrial : 0);
  const beside = shortage(disks.data, bytes, freedAt(disks.data));
  if (beside === undefined) return 'beside the data';
  const size = await measureTrees(old);
  const instead = shortage(disks.data, bytes, size.usedBytes);
  const scratchBytes = stagedBytes + size.bytes;
  if (!hasOtherDisk(disks)) {
    const orScratch = `, or ${USE_SCRATCH}  with room for ${sizeText(scratchBytes)}, and run  reknit apply`;
    throw refusal(`${beside}: free some space${instead === undefined ? orScratch : ''}`);
  }
  createScratch(disks);
  const lack = instead ?? shortage(disks.scratch!, scratchBytes, freedAt(disks.scratch!));
  if (lack !== undefined) throw refusal(`${lack}: free some space`);
  return 'through scratch';
}

/** Returns what the plan of a restore says about the disks. */
export function describeRoute({ data, scratch }: Disks, route: Route | 'undecided', bytes: number): readonly string[] {
  if (scratch === undefined)
    return shortage(data, 2 * bytes) === undefined
      ? []
      : [`Afterwards the disk of ${data} has no room for the test restore that releases the old data: ${USE_SCRATCH}`];
  if (route === 'beside the data') return [];
  const cause = `${route === 'undecided' ? 'If' : 'Because'} the disk of ${data} has no room for both`;
  return [`${cause}, the old data are copied to ${scratch}, and the restored ones from there. Clients wait for that too.`];
}

/** Copies the paths into a new directory, of which a failure leaves nothing. */
export async function copyInto(directory: string, paths: readonly string[], { ids }: Disks, call: Call): Promise<void> {
  const { bytes } = await measureTrees(paths);
  let [copied, shown] = [0, ''];
  const onCopied = (more: number): void => {
    if (call.signal.aborted) throw new Error('the call was cancelled');
    copied += more;
    const text = sizeText(copied - (copied % (32 * MB)));
    if (text !== shown) call.onProgress(`copied ${text} of ${sizeText(bytes)} to ${dirname(directory)}`);
    shown = text;
  };
  await removeTree(directory);
  const lack = shortage(dirname(directory), bytes);
  if (lack !== undefined) throw new BackupError('scratch-full', `moving the data ${lack}: free some space`);
  makeDirectory(directory, ids);
  try {
    for (const from of paths) await copyTree({ from, to: join(directory, basename(from)), onCopied });
    syncDirectory(directory);
  } catch (error) {
    await removeTree(directory);
    throw error;
  }
}

export const entriesOf = (directory: string): readonly string[] => fs.readdirSync(directory).map((name) => join(directory, name));

/** Returns the paths in these directories whose names have the prefix. */
export const entriesWith = (prefix: string, directories: readonly (string | undefined)[]): readonly string[] =>
  directories.flatMap((parent) =>
    parent === undefined ? [] : listDirectory(parent).flatMap((name) => (name.startsWith(prefix) ? [join(parent, name)] : [])),
  );

/**
 * Moves data to the scratch directory. They are copied first, so that a failure leaves them usable.
 * @param setAside takes them out of use, and returns the directory that then holds them
 */
export async function moveOut(
  disks: Disks,
  paths: readonly string[],
  setAside: () => Promise<string>,
  call: Call,
): Promise<void> {
  const outgoing = join(disks.scratch!, OUTGOING);
  createScratch(disks);
  await copyInto(outgoing, paths, disks, call);
  const aside = await setAside();
  renameDurably(outgoing, join(disks.scratch!, basename(aside)));
  await removeTree(aside);
}

/** Moves directories that are set aside already. That also finishes an interrupted `moveOut`. */
export async function moveAsidesOut(disks: Disks, asides: readonly string[], call: Call): Promise<void> {
  for (const aside of asides.filter((each) => dirname(each) !== disks.scratch))
    if (fs.existsSync(join(disks.scratch!, basename(aside)))) await removeTree(aside);
    else await moveOut(disks, entriesOf(aside), async () => aside, call);
}
