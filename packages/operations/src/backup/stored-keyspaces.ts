// The sharded keyspaces in a backup, for `backup list` and `backup extract`.
import {
  BackupError,
  type Branch,
  findKeyspaces,
  findNewest,
  isSameHistory,
  type MaterializeOptions,
  prefixOf,
  reachOf,
  readCatalogue,
  type Storage,
  withFixedListing,
} from '@reknit/backup';
import { invalidError } from '../common/operation-error.js';
import { refuseLeftOut } from '../keyspaces/left-out.js';

export interface ListedKeyspace {
  readonly name: string;
  readonly shards: number;
  readonly snapshots: number;
  readonly logFiles: number;
  readonly bytes: number;
  /** That of its newest file, if it has one. */
  readonly lastTime: number | undefined;
  /** The shards that lack a snapshot, or part of the log after the newest one. */
  readonly incomplete: readonly string[];
  /** The branches from before the recovery of a shard, which are never pruned. */
  readonly otherHistories: readonly { readonly shard: string; readonly branch: string; readonly lastTime: number }[];
}

export interface ListedKeyspaces {
  readonly keyspaces: readonly ListedKeyspace[];
  /** Why a restore of the newest state would fail. */
  readonly problem: string | undefined;
}

/** Describes the keyspaces of the newest branch. It reads only names and the manifest. */
export async function listStoredKeyspaces(storage: Storage): Promise<ListedKeyspaces> {
  const stored = await findKeyspaces({ storage }).catch(asValue);
  if (stored instanceof BackupError) return { keyspaces: [], problem: stored.message };
  const shards = await Promise.all(stored.shards.map(async (shard) => ({ ...shard, ...(await readCatalogue(shard.storage)) })));
  const keyspaces = stored.keyspaces.map(({ name, shards: count }): ListedKeyspace => {
    const own = shards.filter(({ keyspace }) => keyspace.name === name);
    const branches = own.flatMap((shard) => shard.branches);
    const [snapshots, logs] = [branches.flatMap((branch) => branch.snapshots), branches.flatMap((branch) => branch.logs)];
    return {
      ...{ name, shards: count, snapshots: snapshots.length, logFiles: logs.length },
      bytes: [...snapshots, ...logs].reduce((sum, { bytes }) => sum + bytes, 0),
      lastTime: branches.length === 0 ? undefined : Math.max(...branches.map(({ lastTime }) => lastTime)),
      incomplete: own.filter((shard) => !isComplete(shard.branches[0])).map((shard) => shard.name),
      otherHistories: own.flatMap((shard) =>
        shard.branches
          .filter((branch) => !isSameHistory(branch, shard.branches[0]!))
          .map((branch) => ({
            shard: shard.name,
            branch: `${prefixOf(stored.history!, shard)}${branch.name}`,
            lastTime: branch.lastTime,
          })),
      ),
    };
  });
  const lacking = [...keyspaces.flatMap(({ incomplete }) => incomplete), ...stored.unaccounted];
  const problem = `a restore would lack ${lacking.join(', ')}; take new snapshots with  reknit backup now`;
  return { keyspaces, problem: lacking.length === 0 ? undefined : problem };
}

/** Returns the keyspaces of the other clusters that wrote here, each by its newest branch. A damaged manifest is passed over. */
export async function keyspacesOfOthers(
  place: Storage,
  ownBranch: string | undefined,
): Promise<ReadonlyMap<string, readonly string[]>> {
  const storage = await withFixedListing(place);
  const { branches } = await readCatalogue(storage);
  const seen = new Set([branches.find(({ name }) => name === ownBranch)?.history?.id]);
  const found = new Map<string, readonly string[]>();
  for (const { name: branch, history } of branches) {
    if (history === undefined || seen.has(history.id)) continue;
    seen.add(history.id);
    const stored = await findKeyspaces({ storage, branch }).catch(asValue);
    const names = stored instanceof BackupError ? [] : stored.keyspaces.map(({ name }) => name);
    if (names.length > 0) found.set(branch, names);
  }
  return found;
}

function isComplete(newest: Branch | undefined): boolean {
  const snapshot = newest?.snapshots.at(-1);
  return snapshot !== undefined && reachOf(newest!, snapshot.revision) === newest!.lastRevision;
}

/** Turns a request for `default` into that for a shard. The branch and the time choose among keyspaces of the same name. */
export async function forShard(asked: MaterializeOptions, name: string): Promise<MaterializeOptions> {
  const { storage, branch, to } = asked;
  const { keyspaces, shards } = await findKeyspaces({ storage, branch, to });
  const shard = shards.find((each) => each.name === name || (each.keyspace.name === name && each.keyspace.shards === 1));
  if (shard !== undefined) return { ...asked, storage: shard.storage, branch: undefined };
  const keyspace = keyspaces.find((each) => each.name === name.split('/')[0]);
  if (keyspace !== undefined)
    throw invalidError(
      `${name} is not a shard, and a snapshot holds only one shard`,
      `name one of ${keyspace.name}/0 to ${keyspace.name}/${keyspace.shards - 1}`,
    );
  const names = keyspaces.map((each) => each.name).join(', ') || 'none but default';
  throw invalidError(
    `the backup has no keyspace ${name}`,
    `it has ${names} at that moment; for a deleted one, go back with --to`,
  );
}

/** A list of the keyspaces that is lost may have named some. @throws OperationError */
export async function refuseStoredKeyspaces(asked: MaterializeOptions): Promise<void> {
  const { storage, to } = asked;
  const { branch } = await findNewest(asked);
  const stored = await findKeyspaces({ storage, branch, to }).catch(asValue);
  const names = stored instanceof BackupError ? ['the sharded keyspaces'] : stored.keyspaces.map(({ name }) => name);
  refuseLeftOut('the snapshot', names, 'name a shard with  --keyspace');
}

function asValue(error: unknown): BackupError {
  if (error instanceof BackupError) return error;
  throw error;
}
