// Restores from a backup: makes a plain snapshot of the moment asked for, and restores that file.
import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  findKeyspaces,
  findNewest,
  type Materialized,
  type MaterializeOptions,
  materialize,
  refuseDoubtfulHistory,
} from '@reknit/backup';
import { attempt, shellWord } from '@reknit/base';
import { historyIdIn } from '@reknit/host/member';
import { createNodeDisk } from '@reknit/runtime/node';
import {
  type AccessFlags,
  choosePlace,
  declaredIn,
  openExistingRepository,
  type TargetFlags,
  targetOf,
  withBackupErrors,
} from '../backup/backup-place.js';
import { directoryToStart } from '../cluster/deployment/deployment.js';
import { readSettingsFile } from '../cluster/layout/settings.js';
import { invalidError, systemReason } from '../common/operation-error.js';
import { flagOf, type RestoreOptions, type RestoreReport, restoreFromFile } from './from-file.js';
import { type KeyspaceFlags, materializeKeyspaces } from './keyspaces-from-backup.js';

export interface BackupRestoreOptions extends RestoreOptions, AccessFlags, TargetFlags, KeyspaceFlags {
  readonly from?: string;
  readonly scratch?: string;
}

export interface BackupRestoreReport extends RestoreReport {
  readonly backup: Pick<Materialized, 'branch' | 'revision' | 'time' | 'highestRevision'> & {
    readonly place: string;
    readonly warnings: readonly string[];
    /** The command that restores the same data on the other hosts. */
    readonly othersCommand: string | undefined;
  };
}

/** @param exiting removes the decrypted data at once, for a process that is about to exit */
export async function restoreFromBackup(
  options: BackupRestoreOptions,
  onProgress: (text: string) => void,
  exiting: AbortSignal,
): Promise<BackupRestoreReport> {
  const place = choosePlace(options.from, options.file === undefined ? undefined : await declaredIn(options.file));
  if (place === undefined)
    throw invalidError(
      'nothing to restore was specified',
      'name a database with --component, a snapshot file, a backup with --from, or a reknit.yaml that has backup: with -f',
    );
  if (options.from !== undefined && attempt(() => statSync(place.to).isFile()))
    throw invalidError(
      `${options.from} is a file, and --from takes the folder of a backup`,
      `for a snapshot, run  reknit restore ${shellWord(options.from)}`,
    );
  const isShared = await spansMachines(options);
  return await inScratchFolder(options.scratch ?? tmpdir(), exiting, async (folder) => {
    const file = join(folder, 'snapshot.db');
    const { branch, revision, time, highestRevision, shards, ...made } = await withBackupErrors(async () => {
      const asked = { ...(await openExistingRepository(place, options)), ...targetOf(options), file, onProgress };
      const ofDefault = { ...asked, replaces: await replacedStores(options) };
      await refuseDoubtfulHistory(ofDefault);
      const own = await materialize(isShared ? await pinned(ofDefault, options) : ofDefault);
      return {
        ...own,
        shards: await materializeKeyspaces({ ...options, asked, branch: own.branch, folder, isShared }),
      };
    });
    const issuedRevision =
      options.keepRevisions === true
        ? options.issuedRevision
        : Math.max(highestRevision, shards.highestRevision, options.issuedRevision ?? 0);
    const report = await restoreFromFile(file, { ...options, issuedRevision }, onProgress, shards.keyspaces);
    const warnings = [...made.warnings.map(({ message }) => message), ...shards.warnings];
    const othersCommand = isShared ? commandFor({ branch, revision }, { ...options, keyspacesAt: shards.at }) : undefined;
    return { ...report, backup: { place: place.to, branch, revision, time, highestRevision, warnings, othersCommand } };
  });
}

/** Returns the store ids of the members in the target directory, as far as their files can still be read. */
async function replacedStores({ dataDir, data, file }: BackupRestoreOptions): Promise<readonly string[]> {
  const root = dataDir ?? directoryToStart(data, file === undefined ? {} : await readSettingsFile(file));
  const members = dataDir === undefined ? (attempt(() => readdirSync(root)) ?? []) : ['.'];
  return members.flatMap((name) => historyIdIn(createNodeDisk(), join(root, name)) ?? []);
}

/** Whether other members of the new cluster are restored by other commands. */
async function spansMachines({ file, initialCluster }: BackupRestoreOptions): Promise<boolean> {
  if (initialCluster !== undefined) return new Set(initialCluster.split(',').map((member) => member.split('=')[0])).size > 1;
  const { fleet, cluster } = file === undefined ? {} : await readSettingsFile(file);
  return fleet !== undefined && Object.keys(fleet.hosts).length > 1 && cluster?.nodes !== 1;
}

type Point = Pick<Materialized, 'branch' | 'revision'>;

/** All members must begin with the same bytes, so each of them is restored by branch and revision, the first one too. */
async function pinned(asked: MaterializeOptions, options: BackupRestoreOptions): Promise<MaterializeOptions> {
  if (asked.revision !== undefined) return asked;
  const { branch, revision } = await (asked.to === undefined ? findNewest(asked) : materialize(asked));
  if (options.to?.isRelative !== true) return { ...asked, to: undefined, branch, revision };
  const { lastTime } = await findKeyspaces({ storage: asked.storage, branch, to: asked.to });
  const same = { ...options, keyspacesAt: options.keyspacesAt ?? (lastTime === undefined ? undefined : asked.to) };
  throw invalidError(
    'a relative --to would mean another moment on each host, and the members could not form a cluster',
    `that moment is revision ${revision}, so run this on every host:  ${commandFor({ branch, revision }, same)}`,
  );
}

/** Repeats the flags that were given, with the point instead of the time. Capitals stand for what differs between hosts. */
function commandFor({ branch, revision }: Point, options: BackupRestoreOptions): string {
  const { to: _, host, name, initialAdvertisePeerUrls, keyspacesAt: at, ...same } = options;
  const keyspacesAt = at === undefined ? undefined : new Date(at).toISOString();
  const own = { host: host && 'HOST', name: name && 'NAME', initialAdvertisePeerUrls: initialAdvertisePeerUrls && 'URLS' };
  const flags = Object.entries({ ...same, ...own, revision, branch, keyspacesAt }).flatMap(([option, given]) => {
    const flag = option === 'file' ? '-f' : flagOf(option);
    return [given ?? []].flat().map((value) => (value === true ? flag : `${flag} ${shellWord(String(value))}`));
  });
  return ['reknit restore', ...flags].join(' ');
}

async function inScratchFolder<T>(parent: string, exiting: AbortSignal, work: (folder: string) => Promise<T>): Promise<T> {
  let folder: string;
  try {
    folder = mkdtempSync(join(parent, 'reknit-restore-'));
  } catch (error) {
    throw invalidError(`cannot write in ${parent}: ${systemReason(error)}`, 'name another folder with --scratch');
  }
  const remove = (): void => rmSync(folder, { recursive: true, force: true });
  exiting.addEventListener('abort', remove);
  return await work(folder).finally(remove);
}
