// The commands `reknit backup now|list|verify|prune|extract`.
import { existsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import {
  BackupError,
  backupNow,
  materialize,
  type PlaceMemory,
  prune,
  type Repository,
  readKeyFiles,
  removeBranch,
} from '@reknit/backup';
import { type Client, EtcdError } from '@reknit/client';
import { openSnapshotFile, saveSnapshotStream } from '@reknit/etcd-snapshot/node';
import {
  type AccessFlags,
  choosePlace,
  type DeclaredPlace,
  declaredIn,
  declaresPlace,
  openRepository,
  type TargetFlags,
  targetOf,
  withBackupErrors,
  withPlaceMemory,
} from '@reknit/operations/backup';
import { connectTo, type FoundCluster, findCluster, readAgentConfig } from '@reknit/operations/cluster';
import { dateTime, formatBytes, OperationError, plural, systemReason } from '@reknit/operations/common';
import { EXIT } from '../exit-codes.js';
import type { QueryOptions } from '../flag-values.js';
import { jsonDocument } from '../output/json.js';
import { createTerminal, silentTerminal, type Terminal } from '../output/terminal.js';
import { listBackup } from './backup-list.js';

interface Options extends QueryOptions, AccessFlags {
  readonly storage?: string;
  readonly file?: string;
  readonly scratch?: string;
}

function knownCluster({ endpoints }: Options): FoundCluster | undefined {
  try {
    return findCluster(endpoints);
  } catch (error) {
    if (error instanceof OperationError && error.code === 'unreachable') return undefined;
    throw error;
  }
}

async function findPlace(options: Options): Promise<DeclaredPlace> {
  const { storage, file } = options;
  const dataDir = file === undefined ? knownCluster(options)?.dataDir : undefined;
  const running = dataDir === undefined ? undefined : readAgentConfig(dataDir)?.backup;
  const place = choosePlace(storage, file === undefined ? running : await declaredIn(file));
  if (place !== undefined) return place;
  const cause = file === undefined ? 'no known cluster declares a backup' : `${file} declares no backup`;
  throw new OperationError(cause, 'name the place with --storage, or a reknit.yaml that has backup: with -f', 'invalid');
}

const scratchOf = ({ scratch }: Options, cluster: FoundCluster | undefined): string =>
  scratch ?? (cluster?.dataDir === undefined || !existsSync(cluster.dataDir) ? tmpdir() : join(cluster.dataDir, 'agent'));

/** Runs a command's work, and prints its answer as JSON if that is asked for. */
async function answer(options: Options, work: (terminal: Terminal) => Promise<object>): Promise<number> {
  const terminal = options.json === true ? silentTerminal() : createTerminal();
  const result = await withBackupErrors(() => work(terminal)).finally(() => terminal.endProgress());
  if (options.json === true) jsonDocument({ format: 1, ...result });
  return 'ok' in result && result.ok === false ? EXIT.failed : EXIT.ok;
}

const succeed = (terminal: Terminal, text: string): void => terminal.line(`  ${terminal.paint.green('✔')} ${text}`);

export const now = (
  options: Options & { readonly output?: string; readonly newBranch?: boolean; readonly newPlace?: boolean },
): Promise<number> =>
  answer(options, async (terminal) => {
    const cluster = findCluster(options.endpoints);
    const client = connectTo(cluster);
    try {
      if (options.output !== undefined) return await savePlain(client, options.output, terminal);
      const declared = await findPlace(options);
      const repository = await openRepository(declared, options);
      const store = (memory?: PlaceMemory): ReturnType<typeof backupNow> =>
        backupNow({
          ...repository,
          client,
          memory,
          scratchDirectory: scratchOf(options, cluster),
          newBranch: options.newBranch,
          newPlace: options.newPlace,
          onProgress: (text) => terminal.progress(`  ${text}`),
        });
      if (options.newPlace === true && cluster.dataDir === undefined)
        throw new OperationError(
          '--new-place needs the directory of the cluster',
          'run it on one of its hosts, with REKNIT_DATA set',
          'invalid',
        );
      const remembers = options.newPlace === true || declaresPlace(cluster, declared);
      const { name, branch, revision, bytes, time } = await (remembers ? withPlaceMemory(cluster, declared, store) : store());
      const { place } = repository.storage;
      succeed(
        terminal,
        `revision ${revision} is stored in ${place} (${formatBytes(bytes)}${repository.key === undefined ? '' : ', encrypted'})`,
      );
      return { command: 'now', place, file: name, branch, revision, time, bytes };
    } finally {
      client.close();
    }
  });

async function savePlain(client: Client, file: string, terminal: Terminal): Promise<object> {
  async function* chunks(): AsyncIterable<Uint8Array> {
    let received = 0;
    for await (const chunk of client.snapshot()) {
      terminal.progress(`  received ${formatBytes((received += chunk.length))}`);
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
  succeed(terminal, `revision ${snapshot.revision} is saved as ${file} (${formatBytes(bytes)})`);
  return { command: 'now', file, revision: snapshot.revision, bytes };
}

export const list = (options: Options): Promise<number> =>
  answer(options, async (terminal) => {
    const place = await findPlace(options);
    // A list is most needed when the declared key is lost.
    const hasKeys = await readKeyFiles(place).then(
      () => true,
      () => false,
    );
    return await listBackup(await openRepository(hasKeys ? place : withoutKeys(place), options), terminal);
  });

const withoutKeys = (place: DeclaredPlace): DeclaredPlace => ({ ...place, keyFile: undefined, oldKeyFiles: undefined });

/** Returns a client of the cluster that --endpoints names, or else of a running one whose backup this is. */
async function clusterToCompare(
  options: Options,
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

/** It fails if a cluster was to be compared and was not. Without any cluster, a restore is all that can be asked for. */
export const verify = (options: Options & { readonly acceptLoss?: boolean }): Promise<number> =>
  answer(options, async (terminal) => {
    const { verifyBackup } = await import('@reknit/host/backup');
    const [place, cluster] = [await findPlace(options), knownCluster(options)];
    const repository = await openRepository(place, options);
    const live = await clusterToCompare(options, cluster, place);
    const { snapshot, comparison, ...result } = await verifyBackup({
      ...repository,
      live,
      acceptsLoss: options.acceptLoss,
      scratchDirectory: scratchOf(options, cluster),
      onProgress: (text) => terminal.progress(`  ${text}`),
    }).finally(() => live?.close());
    for (const loss of result.lost) terminal.line(`  warning: ${loss} The moments that need it are lost.`);
    const restored = `revision ${result.revision} was restored with ${plural(result.keys, 'key')}`;
    if (comparison.kind !== 'none') succeed(terminal, `${restored}; they equal the cluster's`);
    else terminal.line(`  ${restored}; they were not compared, because ${comparison.reason}, so the backup is not marked`);
    const ok = result.verified || live === undefined;
    return { command: 'verify', ok, place: repository.storage.place, ...result, snapshot: snapshot.name, comparison };
  });

interface PruneFlags {
  readonly keep?: number;
  readonly removeBranch?: string;
  readonly dryRun?: boolean;
}

export const pruneBackups = (options: Options & PruneFlags): Promise<number> =>
  answer(options, async (terminal) => {
    const place = await findPlace(options);
    const { keep: keepMs = place.keepMs, removeBranch: branch, dryRun = false } = options;
    if (keepMs === undefined && branch === undefined)
      throw new OperationError('it is not said what to keep', 'give --keep, for example --keep 7d', 'invalid');
    const { storage } = await openRepository(withoutKeys(place), options);
    terminal.progress(`  pruning ${storage.place}`);
    const { removed, bytes, kept } = await (branch === undefined
      ? prune({ storage, keepMs: keepMs!, now: Date.now(), dryRun })
      : removeBranch({ storage, branch, dryRun }));
    if (removed.length + kept === 0)
      throw new BackupError('empty', `${storage.place} holds no backup. Check the place and its mount.`);
    if (dryRun) for (const name of removed) terminal.line(`  ${name}`);
    succeed(
      terminal,
      `${plural(removed.length, 'file')} (${formatBytes(bytes)}) ${dryRun ? 'would be removed' : 'removed'}, ${kept} kept`,
    );
    return { command: 'prune', place: storage.place, dryRun, removed, bytes, kept };
  });

export const extract = (file: string, options: Options & TargetFlags): Promise<number> =>
  answer(options, async (terminal) => {
    const repository: Repository = await openRepository(await findPlace(options), options);
    const result = await materialize({
      ...repository,
      ...targetOf(options),
      file,
      onProgress: (text) => terminal.progress(`  ${text}`),
    });
    const { branch, revision, time, bytes, highestRevision } = result;
    const warnings = result.warnings.map(({ message }) => message);
    for (const warning of warnings) terminal.line(`  warning: ${warning} Older files were used.`);
    succeed(terminal, `revision ${revision} of ${dateTime(time)} is saved as ${file} (${formatBytes(bytes)})`);
    return {
      command: 'extract',
      place: repository.storage.place,
      file,
      branch,
      revision,
      highestRevision,
      time,
      bytes,
      warnings,
    };
  });
