// Backs up and restores a database. Its agent does the work, so that goes on if the caller ends.
import { resolve } from 'node:path';
import { type BackupListing, type DatabaseRestore, isHistoryName } from '@reknit/failover';
import type { AgentConnection, Operation } from '@reknit/host/agent';
import { FRESH_MS } from '@reknit/model';
import { invalidError, OperationError } from '../../common/operation-error.js';
import { askAgent } from '../agent/agent-request.js';
import { followOperation } from '../agent/follow.js';
import { siteOf } from '../agent/site.js';
import { type ClusterChoice, findCluster } from '../deployment/find-cluster.js';
import { readAgentConfig } from '../layout/agent-config.js';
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
  /** A restored database that takes no connection only causes a warning. */
  readonly allowUnusable?: boolean | undefined;
  /** The restore goes on although the newest writes cannot be stored. */
  readonly acceptLoss?: boolean | undefined;
  /** The data replace a lost original, so their subscriptions and scheduled jobs run. */
  readonly runJobs?: boolean | undefined;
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
  return operate({ ...watching, cluster, component }, (agent) => agent.call('database-backup', { component, job }));
}

/** A restore in place resolves once a primary has verified a write on the restored data. @throws OperationError */
export function restoreDatabase(
  component: string,
  options: DatabaseRestoreOptions,
  cluster?: ClusterChoice,
): Promise<DatabaseRestore> {
  const { by, to, into, confirm, force, history, allowUnusable, acceptLoss, runJobs } = options;
  requireDatabase(component, cluster);
  if ((confirm ?? component) !== component) throw invalidError(`--confirm names "${confirm}"`, `the database is ${component}`);
  if (into === '') throw invalidError('--into is empty', 'name a new directory');
  if (history !== undefined && !isHistoryName(history))
    throw invalidError(`"${history}" is not the name of a history`, `take one from  reknit backup list --component ${component}`);
  const from = sourceOf(options);
  const request = { component, by, to, from, history, force, allowUnusable, acceptLoss, runJobs, into: into && resolve(into) };
  return operate({ ...options, cluster, component, cure: from && FLAGS_OF_SOURCE }, (agent) =>
    agent.call('restore-database', { ...request, isApproved: confirm !== undefined }),
  );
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
    throw invalidError('--from names no destination', 'name a folder or s3://BUCKET/PREFIX, and a server with --s3-endpoint');
  return { to: resolve(from), ...access };
}

/** The drivers' cures name the fields of `backup:`, which do not apply to `--from`. */
const FLAGS_OF_SOURCE = '--from ignores  backup: , and takes --key-file, --old-key-file and --ca-file instead';

type Job = Watching & { readonly cluster: ClusterChoice; readonly component: string; readonly cure?: string | undefined };

async function operate<Result>(job: Job, begin: (agent: AgentConnection) => Promise<Operation>): Promise<Result> {
  const { cluster, component, onProgress, cure = `see  reknit why ${component}` } = job;
  const { state, message, result } = await askAgent(cluster, component, async (agent) =>
    followOperation(siteOf(cluster)!, await begin(agent), (running) => onProgress?.(running.message)),
  );
  if (state === 'failed') throw new OperationError(message.endsWith('.') ? message.slice(0, -1) : message, cure);
  // The entry of the command table gives it this type.
  return result as Result;
}
