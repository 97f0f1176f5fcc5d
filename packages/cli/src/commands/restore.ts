// `reknit restore`: prepares a local cluster or one member from a snapshot file.
import { resolve } from 'node:path';
import { finishRestore, parseCluster, type Restored, type RestoreSource, restoreDataDirectory } from '@reknit/host/member';
import { CliError, reasonOf, systemReason } from '../cli-error.js';
import { DATA_DEFAULT } from '../cluster/deployment.js';
import { restoreCluster } from '../cluster/restore-cluster.js';
import { readSettingsFile } from '../cluster/settings.js';
import { EXIT } from '../exit-codes.js';
import { formatBytes, plural } from '../output/format.js';
import { jsonDocument } from '../output/json.js';
import { createTerminal, silentTerminal, type Terminal } from '../output/terminal.js';
import { NO_FILE, planUp, type UpOptions } from './up.js';

interface MemberFlags {
  readonly dataDir?: string;
  readonly name?: string;
  readonly initialCluster?: string;
  readonly initialClusterToken?: string;
  readonly initialAdvertisePeerUrls?: string;
}

export interface RestoreOptions extends UpOptions, MemberFlags {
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

export async function restore(snapshot: string, options: RestoreOptions): Promise<number> {
  const terminal = options.json === true ? silentTerminal() : createTerminal();
  const report = await restoreFromFile(snapshot, options, terminal);
  if (options.json === true) jsonDocument(reportAsJson(report));
  else for (const line of describeRestore(report)) terminal.line(line);
  return EXIT.ok;
}

/** Prints only its progress. @throws CliError */
export async function restoreFromFile(file: string, options: RestoreOptions, terminal: Terminal): Promise<RestoreReport> {
  refuseMixedFlags(options);
  const { skipHashCheck, issuedRevision, keepRevisions, dataDir } = options;
  const source: RestoreSource = {
    file,
    skipHashCheck,
    issuedRevision,
    revisions: keepRevisions === true ? 'keep' : 'jump',
    onProgress: (done, total) => terminal.progress(`restoring ${formatBytes(total)}: ${Math.floor((100 * done) / total)} %`),
  };
  try {
    return await (dataDir === undefined
      ? restoreLocalCluster(source, options)
      : restoreMember(source, resolve(dataDir), options));
  } catch (error) {
    throw explained(error, file);
  } finally {
    terminal.endProgress();
  }
}

function refuseMixedFlags(options: RestoreOptions): void {
  const isMember = options.dataDir !== undefined;
  const wrong = (isMember ? CLUSTER_FLAGS : MEMBER_FLAGS).find((name) => options[name] !== undefined);
  const flag = `--${wrong?.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
  if (wrong !== undefined && isMember)
    throw new CliError(`${flag} describes a local cluster, and --data-dir one member`, 'leave one of them out', EXIT.usage);
  if (wrong !== undefined) throw new CliError(`${flag} describes one member`, 'name its directory with --data-dir', EXIT.usage);
  if (options.keepRevisions === true && options.issuedRevision !== undefined)
    throw new CliError('--issued-revision needs the jump that --keep-revisions prevents', 'leave one of them out', EXIT.usage);
}

async function restoreLocalCluster(source: RestoreSource, options: RestoreOptions): Promise<RestoreReport> {
  const { file, data, host, force = false } = options;
  const given = Object.entries(options).filter(([name]) => name !== 'file' && CLUSTER_FLAGS.some((flag) => flag === name));
  const read = file === undefined ? NO_FILE : await readSettingsFile(file);
  finishRestore(resolve(data ?? read.data ?? DATA_DEFAULT));
  const plan = planUp(read, Object.fromEntries(given));
  const flags = Object.entries({ '-f': file, '--data': data, '--host': host }).filter(([, value]) => value !== undefined);
  return {
    ...(await restoreCluster(source, plan, force)),
    directory: plan.dataDir,
    next: ['reknit up', ...flags.flat()].join(' '),
  };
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
    throw new CliError('--initial-cluster-token needs --initial-cluster', 'give both here, or both to  reknit node', EXIT.usage);
  const [listed, advertised] = [all, own].map((members) => members?.find((member) => member.name === name)?.peerUrls.join());
  if (listed === undefined || advertised === undefined || listed === advertised) return all;
  const cause = `--initial-cluster has ${name} at ${listed}, but --initial-advertise-peer-urls says ${advertised}`;
  throw new CliError(cause, 'make them equal', EXIT.usage);
}

/** Errors are recognised by their names, because each bundle has its own copy of a class. */
function explained(error: unknown, file: string): unknown {
  if (!(error instanceof Error)) return error;
  const { code = '', cure = '', hint = '', path } = error as { code?: string; cure?: string; hint?: string; path?: string };
  const exitCode = USAGE_ERRORS.includes(code) ? EXIT.usage : EXIT.failed;
  if (error.name === 'SnapshotFileError') return new CliError(`${file}: ${error.message}`, cure, exitCode);
  if (error.name === 'StartError') return new CliError(error.message.slice(0, -`; ${hint}`.length), hint, exitCode);
  if (error.name === 'FlagError') return new CliError(reasonOf(error), 'see  reknit restore --help', EXIT.usage);
  if (path === file) return new CliError(`cannot read ${file}: ${systemReason(error)}`, 'name a snapshot file', EXIT.usage);
  if (path === undefined) return error;
  return new CliError(`cannot write ${path}: ${systemReason(error)}`, 'see to the disk, or choose another directory');
}

export const reportAsJson = ({ summary, revision, directory, members, keptAside }: RestoreReport): object => ({
  format: 1,
  directory,
  members,
  revision,
  keptAside,
  snapshot: summary,
});

export function describeRestore({ summary, revision, directory, members, keptAside, next }: RestoreReport): readonly string[] {
  const counts = `${plural(summary.keys, 'key')}, ${plural(summary.leases, 'lease')} and ${plural(summary.users, 'user')}`;
  return [
    `Restored ${counts} of revision ${summary.revision} for ${members.join(', ')} in ${directory}.`,
    revision === summary.revision
      ? 'The revisions go on from there.'
      : `The cluster begins at revision ${revision} or above, and earlier revisions count as compacted.`,
    ...(summary.alarms === 0 ? [] : ['The snapshot holds an alarm, which refuses writes until  etcdctl alarm disarm .']),
    ...(keptAside === undefined ? [] : [`The old data are in ${keptAside}.`]),
    `Start it with:  ${next}`,
  ];
}
