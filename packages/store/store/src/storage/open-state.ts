// Opens a keyspace's state, or tells the operator why it cannot be opened.
//
// A damaged state is no loss while the log still begins at the first entry: an empty state replaces it, and the log is applied
// again.
import {
  atOnce,
  CorruptRecordError,
  DamagedStateError,
  FormatError,
  type KeySpace,
  type KeySpaceOptions,
  keySpaceOpening,
  type PagesHome,
  type Work,
} from '@reknit/mvcc';
import type { Logger } from '@reknit/runtime';
import type { WalGroupLog } from '@reknit/wal';
import { levelOf } from '../cluster/level.js';
import { fits } from '../group/fit-log.js';
import type { GroupName, MemberOptions } from '../options.js';
import { isRestoredReplica } from '../restore/restored-shards.js';
import { adoptLoadedState, type RestoredDirectory } from '../restore/restored-state.js';
import { CACHED_KEYS_MAX } from '../shards/budget.js';
import { REPLACE_OR_RESTORE, StartError } from '../start-error.js';
import type { DataDirectory } from './data-directory.js';

export interface OpenStateOptions {
  readonly options: Pick<MemberOptions, 'pagesHome' | 'memoryShare'>;
  /** The member's data directory. */
  readonly directory: Pick<DataDirectory, 'configuration'> & RestoredDirectory;
  readonly log: Logger;
  readonly name: GroupName;
  /** The name of the group's directory, if that is not the group's name. */
  readonly storageName?: string;
  readonly branch: string;
  /** The keyspace's log, or undefined if there is none yet. */
  readonly entries: WalGroupLog | undefined;
}

/** Throws StartError, and the disk errors for which `isRefusal` holds. */
export const openState = (options: OpenStateOptions): KeySpace => adoptState(atOnce(readState(options)), options);

/** Completes the opening of a state that `readState` has returned. Throws StartError. */
export function adoptState(space: KeySpace, { directory, name, storageName = name, branch }: OpenStateOptions): KeySpace {
  if (storageName === name || isRestoredReplica(directory, storageName)) adoptLoadedState(space, name, branch, directory);
  return space;
}

/** The long part of `openState`, in slices. Only an empty state takes the branch. */
export function* readState({
  options,
  directory,
  log,
  name,
  storageName = name,
  branch,
  entries,
}: OpenStateOptions): Work<KeySpace> {
  const { memoryShare = 1 } = options;
  const isShard = storageName !== name;
  // Snapshots carry stored records with their checksums, so all replicas of a shard need the same salt.
  const keySpaceOptions = {
    branch,
    keyspace: isShard ? name : '',
    cachedKeysMax: isShard ? CACHED_KEYS_MAX * 2 ** Math.floor(Math.log2(memoryShare)) : undefined,
    memoryShare,
    level: () => levelOf(directory.configuration),
  };
  if (name === 'default' && entries !== undefined) log.log('info', 'checking every page of the stored state');
  try {
    const home = options.pagesHome(storageName, `${directory.path}/keyspaces/${storageName}`, keySpaceOptions.keyspace);
    return yield* openOrRenew(home, keySpaceOptions, entries, (error) => {
      log.log('error', 'the stored state is damaged: it is rebuilt from the log', {
        keyspace: name,
        cause: error.message,
      });
    });
  } catch (error) {
    if (!(error instanceof FormatError || isDamaged(error))) throw error;
    throw new StartError(
      'data-directory-damaged',
      `the state of keyspace ${name} in ${directory.path} cannot be read: ${error.message}`,
      REPLACE_OR_RESTORE,
      { cause: error },
    );
  }
}

function* openOrRenew(
  home: PagesHome,
  options: KeySpaceOptions,
  entries: WalGroupLog | undefined,
  renewing: (cause: Error) => void,
): Work<KeySpace> {
  if (entries === undefined || !holdsAll(entries)) return yield* keySpaceOpening(home, options);
  try {
    const space = yield* keySpaceOpening(home, options);
    // A state that is ahead of its log may be the only evidence of a lost write. It is kept for `fitLog` to judge.
    return fits(entries, space.flushed) ? scrubbed(space) : space;
  } catch (error) {
    if (!isDamaged(error)) throw error;
    renewing(error);
    home.setAside();
    return yield* keySpaceOpening(home, options);
  }
}

/** Only a start can rebuild a state, so all of it is checked now. It is no larger than the log, which was just read. */
function scrubbed(space: KeySpace): KeySpace {
  const job = space.scrubJob('at-once');
  let result = job.step();
  while (result === undefined) result = job.step();
  const [damage] = result.damaged;
  if (damage === undefined) return space;
  space.close();
  throw damage;
}

const isDamaged = (error: unknown): error is Error => error instanceof CorruptRecordError || error instanceof DamagedStateError;

/** Tells whether the log holds every entry since the first, with no known damage. */
export const holdsAll = (log: WalGroupLog): boolean => log.base.index === 0 && log.heldThrough > 0 && log.damaged.length === 0;
