// The commands `reknit backup now|list|verify|prune|extract`.
import { existsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import {
  type Branch,
  backupNow,
  materialize,
  prune,
  type Repository,
  reachOf,
  readCatalogue,
  type SnapshotEntry,
} from '@reknit/backup';
import { type Client, EtcdError } from '@reknit/client';
import { openSnapshotFile, saveSnapshotStream } from '@reknit/etcd-snapshot/node';
import { CliError, isCliError, systemReason } from '../cli-error.js';
import { readAgentConfig } from '../cluster/agent-config.js';
import {
  type AccessFlags,
  choosePlace,
  type DeclaredPlace,
  declaredIn,
  openRepository,
  type TargetFlags,
  targetOf,
  withBackupErrors,
} from '../cluster/backup-place.js';
import { connectTo } from '../cluster/connections.js';
import { type FoundCluster, findCluster } from '../cluster/find-cluster.js';
import { EXIT } from '../exit-codes.js';
import type { QueryOptions } from '../flag-values.js';
import { dateTime, formatBytes, plural } from '../output/format.js';
import { jsonDocument } from '../output/json.js';
import { renderTable } from '../output/table.js';
import { createTerminal, silentTerminal, type Terminal } from '../output/terminal.js';

interface Options extends QueryOptions, AccessFlags {
  readonly storage?: string;
  readonly file?: string;
  readonly scratch?: string;
}

function knownCluster({ endpoints }: Options): FoundCluster | undefined {
  try {
    return findCluster(endpoints);
  } catch (error) {
    if (isCliError(error) && error.exitCode === EXIT.unreachable) return undefined;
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
  throw new CliError(cause, 'name the place with --storage, or a reknit.yaml that has backup: with -f', EXIT.usage);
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

export const now = (options: Options & { readonly output?: string; readonly newBranch?: boolean }): Promise<number> =>
  answer(options, async (terminal) => {
    const cluster = findCluster(options.endpoints);
    const client = connectTo(cluster);
    try {
      if (options.output !== undefined) return await savePlain(client, options.output, terminal);
      const repository = await openRepository(await findPlace(options), options);
      const { name, branch, revision, bytes, time } = await backupNow({
        ...repository,
        client,
        scratchDirectory: scratchOf(options, cluster),
        newBranch: options.newBranch,
        onProgress: (text) => terminal.progress(`  ${text}`),
      });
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
    throw new CliError(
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
    const { storage } = await openRepository({ ...(await findPlace(options)), keyFile: undefined }, options);
    const { branches, strangers } = await readCatalogue(storage);
    const described = branches.map(describeBranch);
    for (const { name, snapshots, logFiles, logBytes, lastRevision, lastTime } of described) {
      terminal.line(
        `branch ${name}: up to revision ${lastRevision} of ${dateTime(lastTime)}; ${plural(logFiles, 'log file')}, ${formatBytes(logBytes)}`,
      );
      const rows = snapshots.map((one) => [
        dateTime(one.time),
        String(one.revision),
        formatBytes(one.bytes),
        String(one.reaches),
        one.verifiedAt === undefined ? '-' : dateTime(one.verifiedAt),
      ]);
      for (const line of renderTable(['SNAPSHOT', 'REVISION', 'SIZE', 'LOG UP TO', 'VERIFIED'], rows, '  ')) terminal.line(line);
    }
    if (strangers.length > 0) terminal.line(`not part of a backup: ${plural(strangers.length, 'file')}, such as ${strangers[0]}`);
    const newest = described[0]?.snapshots.length === 0 ? undefined : described[0];
    const reach = newest?.snapshots.at(-1)?.reaches;
    const ok = newest !== undefined && reach === newest.lastRevision;
    if (newest === undefined)
      terminal.line(`${storage.place} holds no snapshot of the newest data; make one with  reknit backup now`);
    else if (!ok) terminal.line(`the log after revision ${reach} is missing; take a new snapshot with  reknit backup now`);
    return { command: 'list', ok, place: storage.place, branches: described, strangers };
  });

interface DescribedBranch extends Pick<Branch, 'name' | 'cluster' | 'lastRevision' | 'lastTime'> {
  readonly snapshots: readonly (Pick<SnapshotEntry, 'name' | 'revision' | 'time' | 'bytes'> & {
    readonly reaches: number;
    readonly verifiedAt: number | undefined;
  })[];
  readonly logFiles: number;
  readonly logBytes: number;
}

function describeBranch(branch: Branch): DescribedBranch {
  const { name, cluster, lastRevision, lastTime, logs, marks } = branch;
  const snapshots = branch.snapshots.map(({ name, revision, time, bytes }) => {
    const verifiedAt = marks.findLast((mark) => mark.snapshotTime === time)?.time;
    return { name, revision, time, bytes, reaches: reachOf(branch, revision), verifiedAt };
  });
  return {
    name,
    cluster,
    lastRevision,
    lastTime,
    snapshots,
    logFiles: logs.length,
    logBytes: logs.reduce((sum, { bytes }) => sum + bytes, 0),
  };
}

/** Returns a client of the cluster that --endpoints names, or else of a running one whose backup this is. */
async function clusterToCompare(
  options: Options,
  cluster: FoundCluster | undefined,
  place: DeclaredPlace,
): Promise<Client | undefined> {
  if (cluster === undefined) return undefined;
  if (options.endpoints !== undefined) return connectTo(cluster);
  if (cluster.dataDir === undefined || readAgentConfig(cluster.dataDir)?.backup?.to !== place.to) return undefined;
  const client = connectTo(cluster);
  // A backup must also be verifiable after the cluster is lost.
  return client.cluster.memberList().then(
    () => client,
    () => void client.close(),
  );
}

export const verify = (options: Options): Promise<number> =>
  answer(options, async (terminal) => {
    const { verifyBackup } = await import('@reknit/host/backup');
    const [place, cluster] = [await findPlace(options), knownCluster(options)];
    const repository = await openRepository(place, options);
    const live = await clusterToCompare(options, cluster, place);
    const { snapshot, comparison, ...verified } = await verifyBackup({
      ...repository,
      live,
      scratchDirectory: scratchOf(options, cluster),
      onProgress: (text) => terminal.progress(`  ${text}`),
    }).finally(() => live?.close());
    const compared =
      comparison.kind === 'none' ? `they were not compared, because ${comparison.reason}` : "they equal the cluster's";
    succeed(terminal, `revision ${verified.revision} was restored with ${plural(verified.keys, 'key')}; ${compared}`);
    return { command: 'verify', place: repository.storage.place, ...verified, snapshot: snapshot.name, comparison };
  });

export const pruneBackups = (options: Options & { readonly keep?: number; readonly dryRun?: boolean }): Promise<number> =>
  answer(options, async (terminal) => {
    const place = await findPlace(options);
    const { keep: keepMs = place.keepMs, dryRun = false } = options;
    if (keepMs === undefined) throw new CliError('it is not said what to keep', 'give --keep, for example --keep 7d', EXIT.usage);
    const { storage } = await openRepository({ ...place, keyFile: undefined }, options);
    terminal.progress(`  pruning ${storage.place}`);
    const { removed, bytes, kept } = await prune({ storage, keepMs, now: Date.now(), dryRun });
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
