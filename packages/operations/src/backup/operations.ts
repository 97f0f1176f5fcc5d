// Stores, lists, verifies, prunes and extracts backups. `withBackupErrors` turns their errors into those of an operation.

import { existsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import {
  BackupError,
  backupNow,
  backupShardsNow,
  derivedMemory,
  type Materialized,
  materialize,
  type PlaceMemory,
  type Pruned,
  pruneWithKeyspaces,
  readKeyFiles,
  removeBranch,
} from '@reknit/backup';
import { type Client, Code, EtcdError } from '@reknit/client';
import { isInS3 } from '@reknit/config';
import { openSnapshotFile, saveSnapshotStream } from '@reknit/etcd-snapshot/node';
import { connectTo } from '../cluster/deployment/connections.js';
import { type FoundCluster, findCluster } from '../cluster/deployment/find-cluster.js';
import { readAgentConfig } from '../cluster/layout/agent-config.js';
import { formatBytes } from '../common/format.js';
import { invalidError, OperationError, systemReason } from '../common/operation-error.js';
import { clockAndRandom } from '../common/platform.js';
import { requireOnlyDefault } from '../keyspaces/left-out.js';
import {
  type AccessFlags,
  choosePlace,
  type DeclaredPlace,
  declaredIn,
  declaresPlace,
  openExistingRepository,
  openRepository,
  type TargetFlags,
  targetOf,
  withPlaceMemory,
} from './backup-place.js';
import { type BackupListing, describeBackup } from './listing.js';
import { forShard, refuseStoredKeyspaces } from './stored-keyspaces.js';

export interface BackupOptions extends AccessFlags {
  readonly endpoints?: string;
  readonly onProgress: (text: string) => void;
  readonly storage?: string;
  readonly file?: string;
  readonly scratch?: string;
}

function knownCluster({ endpoints }: BackupOptions): FoundCluster | undefined {
  try {
    return findCluster(endpoints);
  } catch (error) {
    if (error instanceof OperationError && error.code === 'unreachable') return undefined;
    throw error;
  }
}

export async function findPlace(options: BackupOptions): Promise<DeclaredPlace> {
  const { storage, file } = options;
  const dataDir = file === undefined ? knownCluster(options)?.dataDir : undefined;
  const running = dataDir === undefined ? undefined : readAgentConfig(dataDir);
  const place = choosePlace(storage, file === undefined ? running : await declaredIn(file));
  if (place !== undefined) return place;
  const cause = file === undefined ? 'no known cluster declares a backup' : `${file} declares no backup`;
  throw invalidError(cause, 'name the destination with --storage, or a reknit.yaml that has backup: with -f');
}

export const scratchOf = ({ scratch }: BackupOptions, cluster: FoundCluster | undefined): string =>
  scratch ?? (cluster?.dataDir === undefined || !existsSync(cluster.dataDir) ? tmpdir() : join(cluster.dataDir, 'agent'));

export interface StoredBackup {
  readonly place: string;
  readonly file: string;
  readonly branch: string;
  readonly revision: number;
  readonly time: number;
  readonly bytes: number;
  readonly encrypted: boolean;
  /** The number of shards that are stored beside `default`. */
  readonly shards: number;
}

export async function storeBackup(
  options: BackupOptions & { readonly newBranch?: boolean; readonly newPlace?: boolean },
): Promise<StoredBackup> {
  const { newBranch, newPlace, onProgress } = options;
  const cluster = findCluster(options.endpoints);
  await using client = connectTo(cluster);
  const declared = await findPlace(options);
  const repository = await openRepository(declared, options);
  const scratchDirectory = scratchOf(options, cluster);
  let shards = 0;
  const work = { ...repository, ...clockAndRandom(), client, scratchDirectory, newBranch, newPlace, onProgress };
  const store = async (memory: PlaceMemory | undefined): ReturnType<typeof backupNow> => {
    const stored = await backupNow({ ...work, memory });
    if (memory !== undefined)
      shards = await backupShardsNow({ ...work, memory, connectShard: (keyspace) => connectTo(cluster, { keyspace }) });
    return stored;
  };
  // etcd would put the record among the keys of its clients.
  if (newPlace === true && cluster.dataDir === undefined) await client.configuration.show().catch(refuseEtcd);
  const endpoint = declaresPlace(cluster, declared) ? declared.endpoint : (declared.endpoint ?? options.s3Endpoint);
  const remembered = {
    to: isInS3(declared.to) ? declared.to : resolve(declared.to),
    ...(endpoint === undefined ? {} : { endpoint }),
  };
  const { name, branch, revision, bytes, time } =
    newPlace === true || declaresPlace(cluster, declared)
      ? await withPlaceMemory(cluster, remembered, store)
      : await store(await derivedMemory(work));
  return {
    place: repository.storage.place,
    file: name,
    branch,
    revision,
    time,
    bytes,
    shards,
    encrypted: repository.key !== undefined,
  };
}

function refuseEtcd(error: unknown): never {
  if (!(error instanceof EtcdError && error.code === Code.unimplemented)) throw error;
  throw invalidError('--new-place is for the continuous backup of Reknit, and this is an etcd', 'leave it out');
}

/** Writes one plain snapshot, as etcdctl does. */
export async function saveSnapshot(
  file: string,
  { endpoints, onProgress, onlyDefault }: BackupOptions & { readonly onlyDefault?: boolean },
): Promise<{ readonly revision: number; readonly bytes: number }> {
  await using client = connectTo(findCluster(endpoints));
  if (onlyDefault !== true)
    await requireOnlyDefault(client, 'the snapshot', 'store all keyspaces with  --storage FOLDER  instead of  --output');
  async function* chunks(): AsyncIterable<Uint8Array> {
    let received = 0;
    for await (const chunk of client.snapshot()) {
      onProgress(`received ${formatBytes((received += chunk.length))}`);
      yield chunk;
    }
  }
  const { bytes } = await saveSnapshotStream(file, chunks()).catch((error) => {
    if (error instanceof EtcdError) throw error;
    throw new OperationError(
      `the snapshot cannot be saved as ${file}: ${systemReason(error)}`,
      `check ${dirname(resolve(file))} and try again`,
    );
  });
  const snapshot = openSnapshotFile(file);
  snapshot.close();
  return { revision: snapshot.revision, bytes };
}

export async function listBackup(options: BackupOptions): Promise<BackupListing> {
  const place = await findPlace(options);
  // A list is most needed when the declared key is lost.
  const hasKeys = await readKeyFiles(place).then(
    () => true,
    () => false,
  );
  return await describeBackup(await openRepository(hasKeys ? place : withoutKeys(place), options));
}

const withoutKeys = ({ keyFile: _key, oldKeyFiles: _oldKeys, ...place }: DeclaredPlace): DeclaredPlace => place;

/** Returns a client of the cluster that --endpoints names, or else of a running one whose backup this is. */
async function clusterToCompare(
  options: BackupOptions,
  cluster: FoundCluster | undefined,
  place: DeclaredPlace,
): Promise<Client | undefined> {
  if (cluster === undefined) return undefined;
  if (options.endpoints !== undefined) return connectTo(cluster);
  if (!declaresPlace(cluster, place)) return undefined;
  const client = connectTo(cluster);
  // A backup must also be verifiable after the cluster is lost.
  return client.cluster.memberList().then(
    () => client,
    () => void client.close(),
  );
}

export type Verified = Awaited<ReturnType<typeof import('@reknit/host/backup').verifyBackup>> & {
  readonly ok: boolean;
  /** It is absent unless the backup holds sharded keyspaces. */
  readonly keyspaces?: Awaited<ReturnType<typeof import('@reknit/host/backup').verifyKeyspaces>>;
  readonly place: string;
};

/** It is not `ok` if a cluster was to be compared and was not. Without any cluster, a restore is all that can be asked for. */
export async function verifyNewest(options: BackupOptions & { readonly acceptLoss?: boolean }): Promise<Verified> {
  const { verifyBackup, verifyKeyspaces } = await import('@reknit/host/backup');
  const [place, cluster] = [await findPlace(options), knownCluster(options)];
  const repository = await openRepository(place, options);
  await using live = await clusterToCompare(options, cluster, place);
  const work = {
    ...repository,
    clock: clockAndRandom().clock,
    live,
    acceptsLoss: options.acceptLoss,
    scratchDirectory: scratchOf(options, cluster),
    onProgress: options.onProgress,
  };
  const result = await verifyBackup(work);
  const keyspaces = await verifyKeyspaces(
    { ...work, connectShard: (keyspace) => connectTo(cluster!, { keyspace }) },
    result.branch,
  );
  const verified = result.verified && keyspaces.every(({ notCompared }) => notCompared === undefined);
  const sharded = keyspaces.length === 0 ? {} : { keyspaces };
  return { ok: verified || live === undefined, place: repository.storage.place, ...result, verified, ...sharded };
}

export interface PruneFlags {
  readonly keep?: number;
  readonly removeBranch?: string;
  readonly dryRun?: boolean;
}

export type PrunedBackup = Pruned & { readonly place: string; readonly dryRun: boolean };

export async function pruneBackup(options: BackupOptions & PruneFlags): Promise<PrunedBackup> {
  const place = await findPlace(options);
  const { keep: keepMs = place.keepMs, removeBranch: branch, dryRun = false } = options;
  if (keepMs === undefined && branch === undefined)
    throw invalidError('no retention period was given', 'give --keep, for example --keep 7d');
  const { storage } = await openRepository(withoutKeys(place), options);
  options.onProgress(`pruning ${storage.place}`);
  const { removed, bytes, kept } = await (branch === undefined
    ? pruneWithKeyspaces({ storage, keepMs: keepMs!, now: Date.now(), dryRun })
    : removeBranch({ storage, branch, dryRun }));
  if (removed.length + kept === 0)
    throw new BackupError('empty', `${storage.place} holds no backup. Check the destination and its mount.`);
  return { place: storage.place, dryRun, removed, bytes, kept };
}

export async function extractSnapshot(
  file: string,
  options: BackupOptions & TargetFlags & { readonly keyspace?: string; readonly onlyDefault?: boolean },
): Promise<Materialized & { readonly place: string }> {
  const repository = await openExistingRepository(await findPlace(options), options);
  const { keyspace, onProgress } = options;
  const asked = { ...repository, ...targetOf(options), file, onProgress };
  if (keyspace === undefined && options.onlyDefault !== true) await refuseStoredKeyspaces(asked);
  const made = await materialize(keyspace === undefined || keyspace === 'default' ? asked : await forShard(asked, keyspace));
  return { ...made, place: repository.storage.place };
}
