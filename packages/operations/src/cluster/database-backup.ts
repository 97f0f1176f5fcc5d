// Backs up and restores a database. Its agent does the work, so that goes on if the caller ends.
import { resolve } from 'node:path';
import { type AgentConnection, AgentError } from '@reknit/host/agent';
import { type BackupListing, type DatabaseRestore, FRESH_MS, isHistoryName } from '@reknit/recovery';
import { invalidError, OperationError } from '../common/operation-error.js';
import { readAgentConfig } from './agent-config.js';
import { askAgent } from './agent-request.js';
import { type ClusterChoice, findCluster } from './find-cluster.js';
import { requireDatabase } from './switchover.js';

interface Watching {
  readonly onProgress?: ((text: string) => void) | undefined;
}

interface DatabaseRestoreOptions extends Watching {
  readonly by: string;
  /** A wall-clock time. The default is the newest that is stored. */
  readonly to?: number | undefined;
  /** The directory of a side copy. */
  readonly into?: string | undefined;
  /** A folder or `s3://bucket/prefix` that is only read. The default is the declared place. */
  readonly from?: string | undefined;
  /** These open `from`. */
  readonly keyFile?: string | undefined;
  readonly oldKeyFile?: readonly string[] | undefined;
  readonly s3Endpoint?: string | undefined;
  readonly s3Region?: string | undefined;
  readonly envFile?: string | undefined;
  readonly caFile?: string | undefined;
  /** The default is the database's own history in the place, or else the only one. */
  readonly history?: string | undefined;
  /** The name of the database, which approves a restore in place. Without it that is only planned. */
  readonly confirm?: string | undefined;
  /** It allows the backup of another database than the one that runs. */
  readonly force?: boolean | undefined;
}

/** Returns a host that reports an instance of the database, unless this one has one. @throws OperationError */
export async function otherHostOfDatabase(name: string): Promise<string | undefined> {
  const { dataDir } = findCluster(undefined);
  const config = dataDir === undefined ? undefined : readAgentConfig(dataDir);
  if (config?.gossip?.remoteCommands !== true || config.components?.some((each) => each.name === name)) return undefined;
  const { evidence } = await askAgent(undefined, undefined, (agent) => agent.call('status', { withEvidence: true }));
  return evidence?.hosts.find(
    ({ report, ageMs = 0 }) => ageMs <= FRESH_MS && report?.replicas?.some(({ component }) => component === name),
  )?.name;
}

/** Returns what the place holds after the job. @throws OperationError */
export function backUpDatabase(
  component: string,
  job: 'now' | 'new-place' | 'verify' | 'list',
  watching: Watching = {},
  cluster?: ClusterChoice,
): Promise<BackupListing> {
  requireDatabase(component, cluster);
  return askAgent(cluster, component, async (agent) =>
    resultOf(agent, await agent.call('database-backup', { component, job }), watching),
  );
}

/** A restore in place resolves once a primary has verified a write on the restored data. @throws OperationError */
export function restoreDatabase(
  component: string,
  options: DatabaseRestoreOptions,
  cluster?: ClusterChoice,
): Promise<DatabaseRestore> {
  const { by, to, into, confirm, force, history } = options;
  requireDatabase(component, cluster);
  if ((confirm ?? component) !== component) throw invalidError(`--confirm names "${confirm}"`, `the database is ${component}`);
  if (into === '') throw invalidError('--into is empty', 'name a new directory');
  if (history !== undefined && !isHistoryName(history))
    throw invalidError(`"${history}" is not the name of a history`, `take one from  reknit backup list --component ${component}`);
  const from = sourceOf(options);
  const request = { component, by, to, from, history, force, into: into && resolve(into), isApproved: confirm !== undefined };
  const kind = (from ?? history) === undefined ? 'restore-database' : 'restore-database-from';
  return askAgent(cluster, component, async (agent) => {
    const operation = await agent.call(kind, request);
    return resultOf<DatabaseRestore>(agent, operation, options).catch((error: unknown) => {
      if (!(error instanceof AgentError)) throw error;
      if (error.code === 'refused')
        throw from === undefined ? error : new OperationError(withFlags(error.message), 'see  reknit restore --help');
      if (confirm === undefined) throw error;
      const next = `once the primary was told to stop, the next agent completes the restore, and  reknit backup list --component ${component}  shows how to undo it`;
      throw new AgentError(error.code, `${error.message}; ${next}`);
    });
  });
}

function sourceOf({ from, keyFile, oldKeyFile, s3Endpoint, s3Region, envFile, caFile }: DatabaseRestoreOptions) {
  const access = {
    ...(keyFile && { keyFile: resolve(keyFile) }),
    ...(oldKeyFile && { oldKeyFiles: oldKeyFile.map((each) => resolve(each)) }),
    ...(s3Endpoint && { endpoint: s3Endpoint }),
    ...(s3Region && { region: s3Region }),
    ...(envFile && { envFile: resolve(envFile) }),
    ...(caFile && { caFile: resolve(caFile) }),
  };
  if (from === undefined && Object.keys(access).length > 0)
    throw invalidError('the flags for a key and for S3 belong to --from', 'add --from, or leave them out to use  backup:');
  if (from === undefined) return undefined;
  if (/^s3:\/\/[^@?]+$/.test(from)) return { to: from, ...access };
  if (from === '' || /^\w+:\//.test(from))
    throw invalidError('--from names no place', 'name a folder or s3://BUCKET/PREFIX, and a server with --s3-endpoint');
  return { to: resolve(from), ...access };
}

/** The drivers' cures name the fields of `backup:`, which do not apply to `--from`. */
const withFlags = (message: string): string =>
  message
    .replace(/ ?, or give the (new )?key a new place( in {2}to:)?/, '')
    .replace(/backup\.keyFile|keyFile:/g, '--key-file')
    .replace('backup.oldKeyFiles', '--old-key-file')
    .replace('put that key back', 'name that key with  --key-file')
    .replace('caFile:', '--ca-file')
    .replace('  to:', '  --from');

async function resultOf<Result>(
  agent: AgentConnection,
  { id }: { readonly id: string },
  { onProgress }: Watching,
): Promise<Result> {
  for (let after = 0; ; ) {
    const { state, sequence, message, result } = await agent.call('operation', { id, after });
    // The entry of the command table gives it this type.
    if (state === 'succeeded') return result as Result;
    if (state === 'failed') throw new AgentError('refused', message.replace(/\.$/, ''));
    if (sequence !== after) onProgress?.(message);
    after = sequence;
  }
}
