// Reads shards out of the backup, in the form in which a running cluster is filled with them.
import {
  BackupError,
  findKeyspaces,
  findNewest,
  openBackup,
  type Repository,
  readCatalogue,
  type StoredShard,
} from '@reknit/backup';
import { toBinaryString } from '@reknit/base';
import type { KeyspaceSummary, ShardContent } from '@reknit/client';
import type { SnapshotContent, Version } from '@reknit/etcd-snapshot';
import { findCluster } from '../cluster/deployment/find-cluster.js';
import { invalidError } from '../common/operation-error.js';
import { declaresPlace, openRepository, type TargetFlags, withBackupErrors, withPlaceMemory } from './backup-place.js';
import { type BackupOptions, findPlace, scratchOf } from './operations.js';

export type ShardSourceOptions = BackupOptions & Pick<TargetFlags, 'to' | 'branch'>;

export interface ShardSource extends Repository {
  /** The branch of `default` whose keyspaces are meant. */
  readonly branch: string;
  readonly to: number | undefined;
  readonly scratchDirectory: string;
  readonly onProgress: (text: string) => void;
}

/** Its data lie in scratch files without a name, until it is disposed of. */
export interface PreparedShard extends AsyncDisposable {
  readonly place: string;
  /** When the backup saw the last change that it holds. */
  readonly time: number;
  readonly revision: number;
  /** The highest revision of this shard that the backup knows of. */
  readonly highestRevision: number;
  readonly keys: number;
  readonly warnings: readonly string[];
  readonly content: ShardContent;
}

/** Reads one shard of a keyspace that the cluster has. Rejects with an OperationError. */
export const prepareShardFromBackup = (
  options: ShardSourceOptions & { readonly keyspace: Pick<KeyspaceSummary, 'name' | 'id'>; readonly index: number },
): Promise<PreparedShard> =>
  withBackupErrors(async () => {
    const { name, id } = options.keyspace;
    const source = await openShardSource(options);
    const { shards } = await findKeyspaces(source);
    const shard = shards.find(({ keyspace, index }) => keyspace.name === name && keyspace.id === id && index === options.index);
    if (shard !== undefined) return await prepareShard(source, shard);
    throw invalidError(
      `${source.storage.place} holds no backup of ${name}/${options.index}`,
      `see  reknit backup list ; an earlier keyspace of that name comes back with  reknit keyspace restore ${name}`,
    );
  });

/** Without --branch it takes the history that the cluster remembers as its own, or else the one that a restore would. */
export async function openShardSource(options: ShardSourceOptions): Promise<ShardSource> {
  const [cluster, place, to] = [findCluster(options.endpoints), await findPlace(options), options.to?.time];
  const repository = await openRepository(place, options);
  const remembers = options.branch === undefined && declaresPlace(cluster, place);
  const known = remembers
    ? await withPlaceMemory(cluster, place, (memory) => memory.recall(new AbortController().signal))
    : undefined;
  const own =
    known &&
    (await readCatalogue(repository.storage)).branches.find(
      ({ history, firstTime }) => history?.id === known.history && firstTime <= (to ?? Infinity),
    );
  const branch = own?.name ?? (await findNewest({ ...repository, branch: options.branch, to })).branch;
  return { ...repository, branch, to, scratchDirectory: scratchOf(options, cluster), onProgress: options.onProgress };
}

export async function prepareShard(source: ShardSource, { name, storage }: StoredShard): Promise<PreparedShard> {
  const onProgress = (text: string): void => source.onProgress(`shard ${name}: ${text}`);
  const opened = await openBackup({ ...source, storage, branch: undefined, ifNewerIsUnusable: 'refuse', onProgress }).catch(
    (error: unknown) => Promise.reject(explainShard(error, name, 'Choose another moment with --to.')),
  );
  const { content, time, revision, highestRevision } = opened;
  try {
    return {
      ...{ place: source.storage.place, time, revision, highestRevision },
      keys: latestVersions(content).size,
      warnings: opened.warnings.map(({ message }) => `Shard ${name}: ${message}`),
      content: { leases: content.leases, keys: { [Symbol.iterator]: () => liveKeys(content) } },
      [Symbol.asyncDispose]: opened.close,
    };
  } catch (error) {
    await opened.close();
    throw error;
  }
}

/** The cures that name --revision or --branch are for `default`. */
export function explainShard(cause: unknown, shard: string, cure: string): unknown {
  if (!(cause instanceof BackupError)) return cause;
  const kept = cause.message.split(/(?<=\.) /).filter((sentence) => !/--revision|--branch|Choose among/.test(sentence));
  return new BackupError(cause.fault, `Shard ${shard} cannot be restored. ${[...kept, cure].join(' ')}`, { cause });
}

/** Maps each key that is not deleted to the position of its last version. */
function latestVersions(content: SnapshotContent): ReadonlyMap<string, number> {
  const latest = new Map<string, number>();
  let position = 0;
  for (const { key, deleted } of content.versions()) {
    if (deleted) latest.delete(toBinaryString(key));
    else latest.set(toBinaryString(key), position);
    position++;
  }
  return latest;
}

/** The positions are found anew, so that only those of one shard are in memory at a time. */
function* liveKeys(content: SnapshotContent): Generator<Version> {
  const latest = latestVersions(content);
  let position = 0;
  for (const version of content.versions()) if (latest.get(toBinaryString(version.key)) === position++) yield version;
}
