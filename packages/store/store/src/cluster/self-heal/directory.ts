// Finds out what a data directory holds, and exchanges its data for those of a new member. The directory itself stays, because it may
// be a mount point. All functions throw DiskError.
import { type Disk, DiskError, type Runtime } from '@reknit/runtime';
import { configurationOf } from '../../configuration/record.js';
import { FORK_NOTE } from '../../forks/fork-note.js';
import { RESTORED } from '../../restore/restored-record.js';
import { commitSwap, stagingOf } from '../../restore/swap.js';
import { removeTree } from '../../shards/replica-files.js';
import { allReplicas, shardsOf } from '../../shards/table.js';
import { tableOf } from '../../shards/table-changes.js';
import { StartError } from '../../start-error.js';
import { replaceJsonFile } from '../../storage/atomic-file.js';
import { type Genesis, type Identity, incarnationToJoin, readOwn } from '../../storage/data-directory.js';
import { QUARANTINED, TOMBSTONE } from '../../storage/exclusions.js';
import type { HeldData, OutAs } from './messages.js';

const ASIDE = 'set-aside-';
/** It receives files that hold no vote and no entry. A start ignores a leftover with this ending. */
const UNUSED = 'unused.tmp';
/** A member takes no write with less free space than this. */
const WORKING_BYTES = 256 * 1024 * 1024;
const SIGNS_OF_DATA: readonly string[] = ['configuration.json', 'keyspaces', TOMBSTONE, QUARANTINED, RESTORED];
const NOTES: readonly (readonly [file: string, outAs: OutAs])[] = [
  [TOMBSTONE, 'removed'],
  [FORK_NOTE, 'forked'],
  [QUARANTINED, 'quarantined'],
];

export interface Contents {
  readonly identity: Identity | undefined;
  readonly genesis: Genesis | undefined;
  /** It is undefined if the directory has never taken part in a cluster. */
  readonly held: HeldData | undefined;
  /** The member's own, in the stored configuration. */
  readonly peerUrls?: readonly string[] | undefined;
  readonly outAs?: OutAs | undefined;
}

export function readContents(disk: Disk, path: string): Contents {
  const has = (name: string): boolean => disk.exists(`${path}/${name}`);
  const read = <T>(name: string, shape = (value: unknown): T => value as T): T | undefined => {
    try {
      return readOwn(disk, path, name, shape);
    } catch (error) {
      if (error instanceof StartError) return undefined;
      throw error;
    }
  };
  const [identity, genesis] = [read<Identity>('identity.json'), read<Genesis>('genesis.json')];
  const mayHaveBegun = (has('genesis.json') && genesis?.started !== false) || (has('wal') && identity === undefined);
  if (!mayHaveBegun && !SIGNS_OF_DATA.some(has)) return { identity, genesis, held: undefined };
  const [configuration, self] = [read('configuration.json', configurationOf), identity?.memberId.padStart(16, '0')];
  const own = [...shardsOf(tableOf(configuration))].filter(({ shard }) =>
    allReplicas(shard).some(({ member }) => member === self),
  );
  const shards = identity && configuration && own.map(({ shard }) => shard.id);
  const peerUrls = configuration?.members.find(({ id }) => id === self)?.peerUrls;
  const outAs = NOTES.find(([file]) => has(file))?.[1];
  return { identity, genesis, peerUrls, outAs, held: { branch: genesis?.branch, shards } };
}

/**
 * Returns the incarnation of the next member in this directory, and proves that the disk takes files. Each attempt draws its own, so that
 * no copy of the directory can ever act as that member.
 */
export function stageSuccessor(runtime: Runtime, path: string): string {
  clearStaging(runtime.disk, path);
  return incarnationToJoin(runtime, stagingOf(path).entries);
}

/** Lets a quarantined member start again. */
export function liftQuarantine(disk: Disk, path: string): void {
  removeIfThere(disk, stagingOf(path).root);
  disk.remove(`${path}/${QUARANTINED}`);
  disk.syncDirectory(path);
}

/** Makes sure that only a person deletes these data. The note names no keyspace, so a member can still start on them. */
export function keepAsFork(disk: Disk, path: string, branch: string): void {
  if (!disk.exists(`${path}/${FORK_NOTE}`)) replaceJsonFile(disk, path, FORK_NOTE, { branch, forks: [] });
}

/** Empties a directory that holds no data. */
export function forgetUnused(disk: Disk, path: string): void {
  clearStaging(disk, path);
  swapUnused(disk, path);
}

/** Puts the staged files into a directory that holds no data. */
export function swapUnused(disk: Disk, path: string): void {
  removeIfThere(disk, `${path}/${UNUSED}`);
  commitSwap(disk, path, { old: memberFiles(disk, path), aside: UNUSED });
  removeIfThere(disk, `${path}/${UNUSED}`);
}

/** The history and the shards for which a majority has just vouched. */
export interface Vouched {
  readonly branch: string;
  readonly shards: readonly number[];
}

/** Puts the staged files in the place of the data. Earlier copies go, and so does this one if the disk has no room for its successor. */
export function setAside({ disk, log }: Runtime, path: string, successor: string, vouched: Vouched): void {
  const earlier = disk.list(path).filter((name) => name.startsWith(ASIDE));
  const aside = `${ASIDE}${successor.slice(0, 8)}`;
  commitSwap(disk, path, { old: memberFiles(disk, path), aside });
  log.log('warn', 'set the old data aside; a majority has each of their keyspaces', { directory: `${path}/${aside}` });
  const deleteIfVouched = (name: string): void => {
    // No majority can vouch for the writes of another history.
    if (disk.exists(`${path}/${name}/${FORK_NOTE}`)) return;
    const { held } = readContents(disk, `${path}/${name}`);
    if (held?.branch !== vouched.branch || held.shards?.every((id) => vouched.shards.includes(id)) !== true) return;
    removeTree(disk, `${path}/${name}`);
    log.log('warn', 'deleted data that were set aside, to free space', { directory: `${path}/${name}` });
  };
  for (const name of earlier) deleteIfVouched(name);
  if (disk.freeBytes(path) < sizeOf(disk, `${path}/${aside}`) + WORKING_BYTES) deleteIfVouched(aside);
}

const memberFiles = (disk: Disk, path: string): readonly string[] =>
  disk.list(path).filter((name) => name === 'wal' || name === 'keyspaces' || /\.json(\.done)?$/.test(name));

function clearStaging(disk: Disk, path: string): void {
  removeIfThere(disk, stagingOf(path).root);
  disk.makeDirectory(stagingOf(path).entries);
}

function removeIfThere(disk: Disk, path: string): void {
  if (disk.exists(path)) removeTree(disk, path);
}

/** `Disk` cannot tell a file from a directory, so whatever cannot be listed is taken for a file. */
function sizeOf(disk: Disk, path: string): number {
  try {
    return disk.list(path).reduce((sum, name) => sum + sizeOf(disk, `${path}/${name}`), 0);
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    const file = disk.open(path, 'read');
    const size = file.size();
    file.close();
    return size;
  }
}
