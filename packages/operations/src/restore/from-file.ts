// Prepares a local cluster or one member from a snapshot file.
import { accessSync, statSync } from 'node:fs';
import { resolve } from 'node:path';
import { shellWord } from '@reknit/base';
import { finishRestore, parseCluster, type Restored, type RestoreSource, restoreDataDirectory } from '@reknit/host/member';
import { DATA_DEFAULT, directoryToStart } from '../cluster/deployment/deployment.js';
import { readSettingsFile } from '../cluster/layout/settings.js';
import { NO_FILE, type PlanOptions, planUp } from '../cluster/start/plan-up.js';
import { withRecordedHosts } from '../cluster/start/start-hosts.js';
import { formatBytes } from '../common/format.js';
import { invalidError, OperationError, reasonOf, systemReason } from '../common/operation-error.js';
import { warnings } from '../common/progress.js';
import { restoreCluster } from './restore-cluster.js';

type MemberFlags = Readonly<Partial<Record<'dataDir' | (typeof MEMBER_FLAGS)[number], string>>>;

export interface RestoreOptions extends PlanOptions, MemberFlags {
  readonly file?: string;
  readonly force?: boolean;
  readonly skipHashCheck?: boolean;
  readonly issuedRevision?: number | undefined;
  readonly keepRevisions?: boolean;
}

export interface RestoreReport extends Restored {
  readonly directory: string;
  readonly members: readonly string[];
  /** The command that starts what was restored. */
  readonly next: string;
}

const MEMBER_FLAGS = ['name', 'initialCluster', 'initialClusterToken', 'initialAdvertisePeerUrls'] as const;
const CLUSTER_FLAGS = ['data', 'file', 'host', 'nodes', 'protocol', 'clientPort', 'portStep'] as const;
const USAGE_ERRORS = ['data-directory-in-use', 'data-directory-not-empty', 'name-not-in-cluster', 'foreign', 'newer'];

export async function restoreFromFile(
  file: string,
  options: RestoreOptions,
  onProgress: (text: string) => void,
  keyspaces?: RestoreSource['keyspaces'],
): Promise<RestoreReport> {
  refuseMixedFlags(options);
  const { skipHashCheck, issuedRevision, keepRevisions, dataDir } = options;
  const source: RestoreSource = {
    file,
    keyspaces,
    skipHashCheck,
    issuedRevision,
    revisions: keepRevisions === true ? 'keep' : 'jump',
    onProgress: (done, total) => onProgress(`restoring ${formatBytes(total)}: ${Math.floor((100 * done) / total)} %`),
  };
  try {
    // Somebody who has named a database instead of a file must not be told to stop the deployment.
    accessSync(file);
    if (statSync(file).isDirectory())
      throw invalidError(
        `${file} is a folder, not a snapshot file`,
        `for a backup, run  reknit restore --from ${shellWord(file)} ; for a stopped etcd's data directory, name its member/snap/db, with --skip-hash-check`,
      );
    return await (dataDir === undefined
      ? restoreLocalCluster(source, options)
      : restoreMember(source, resolve(dataDir), options));
  } catch (error) {
    throw explained(error, file);
  }
}

function refuseMixedFlags(options: RestoreOptions): void {
  const isMember = options.dataDir !== undefined;
  const wrong = (isMember ? CLUSTER_FLAGS : MEMBER_FLAGS).find((name) => options[name] !== undefined);
  const flag = flagOf(wrong ?? '');
  if (wrong !== undefined && isMember)
    throw invalidError(`${flag} describes a local cluster, and --data-dir one member`, 'leave one of them out');
  if (wrong !== undefined) throw invalidError(`${flag} describes one member`, 'name its directory with --data-dir');
  if (options.keepRevisions === true && options.issuedRevision !== undefined)
    throw invalidError('--issued-revision needs the jump that --keep-revisions prevents', 'leave one of them out');
}

async function restoreLocalCluster(source: RestoreSource, options: RestoreOptions): Promise<RestoreReport> {
  const { file, host, force = false } = options;
  const given = Object.entries(options).filter(([name]) => name !== 'file' && CLUSTER_FLAGS.some((flag) => flag === name));
  const read = file === undefined ? NO_FILE : await readSettingsFile(file);
  const directory = directoryToStart(options.data, read);
  finishRestore(resolve(directory));
  const plan = planUp(withRecordedHosts(file, read, directory), { ...Object.fromEntries(given), data: directory });
  // The next command may be typed without REKNIT_DATA.
  const data = directory === (read.data ?? DATA_DEFAULT) ? options.data : directory;
  // The directory remembers these flags, but `up` would hold the file's own values against it.
  const overrides = given
    .filter(([name]) => Object.hasOwn(read.cluster ?? {}, name))
    .map(([name, value]) => [flagOf(name), value]);
  const flags = [['-f', file], ['--data', data], ['--host', host], ...overrides].filter(([, value]) => value !== undefined);
  const restored = await restoreCluster(source, plan, force);
  for (const { name } of read.cluster?.keyspaces ?? [])
    if (!restored.keyspaces?.some((each) => each.name === name)) warnOfEmpty(name, source);
  return {
    ...restored,
    directory: plan.dataDir,
    next: ['reknit up', ...flags.flat().map((word) => shellWord(`${word}`))].join(' '),
  };
}

function warnOfEmpty(keyspace: string, { keyspaces }: RestoreSource): void {
  const cure = keyspaces === undefined ? '; a snapshot holds only default, so restore a continuous backup with --from' : '';
  warnings.publish(`reknit: warning: the keyspace ${keyspace} was not restored, and will start empty${cure}`);
}

async function restoreMember(source: RestoreSource, dataDirectory: string, options: RestoreOptions): Promise<RestoreReport> {
  const { name = 'default', initialClusterToken: token, force: replace } = options;
  const initialCluster = initialClusterOf(name, options);
  const restored = await restoreDataDirectory({ ...source, dataDirectory, name, initialCluster, token, replace });
  return {
    ...restored,
    directory: dataDirectory,
    members: [name],
    next: `reknit node --name ${name} --data-dir ${dataDirectory} …`,
  };
}

function initialClusterOf(name: string, flags: MemberFlags): ReturnType<typeof parseCluster> | undefined {
  const { initialCluster, initialAdvertisePeerUrls, initialClusterToken } = flags;
  const ownItems = initialAdvertisePeerUrls?.split(',').map((url) => `${name}=${url}`);
  const own = ownItems && parseCluster(ownItems, '--initial-advertise-peer-urls');
  const all = initialCluster === undefined ? own : parseCluster(initialCluster.split(','), '--initial-cluster');
  if (all === undefined && initialClusterToken !== undefined)
    throw invalidError('--initial-cluster-token needs --initial-cluster', 'give both here, or both to  reknit node');
  const [listed, advertised] = [all, own].map((members) => members?.find((member) => member.name === name)?.peerUrls.join());
  if (listed === undefined || advertised === undefined || listed === advertised) return all;
  const cause = `--initial-cluster has ${name} at ${listed}, but --initial-advertise-peer-urls says ${advertised}`;
  throw invalidError(cause, 'make them equal');
}

/** Errors are recognised by their names, because each bundle has its own copy of a class. */
function explained(error: unknown, file: string): unknown {
  if (!(error instanceof Error)) return error;
  const { code = '', cure = '', hint = '', path } = error as { code?: string; cure?: string; hint?: string; path?: string };
  const kind = USAGE_ERRORS.includes(code) ? 'invalid' : 'failed';
  if (error.name === 'SnapshotFileError')
    return new OperationError(error.message.startsWith(`${file} is `) ? error.message : `${file}: ${error.message}`, cure, kind);
  if (error.name === 'StartError') return new OperationError(error.message.slice(0, -`; ${hint}`.length), hint, kind);
  if (error.name === 'FlagError') return invalidError(reasonOf(error), 'see  reknit restore --help');
  if (path === file)
    return invalidError(`cannot read ${file}: ${systemReason(error)}`, 'name a snapshot file, or a database with --component');
  if (path === undefined) return error;
  return new OperationError(`cannot write ${path}: ${systemReason(error)}`, 'check the disk, or choose another directory');
}

export const flagOf = (option: string): string => `--${option.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
