// Backs up and restores a database. Its agent does the work, so that goes on if the caller ends.
import { resolve } from 'node:path';
import { type AgentConnection, AgentError } from '@reknit/host/agent';
import { type BackupListing, type DatabaseRestore, FRESH_MS } from '@reknit/recovery';
import { invalidError } from '../common/operation-error.js';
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
  const { by, to, into, confirm, force } = options;
  requireDatabase(component, cluster);
  if ((confirm ?? component) !== component) throw invalidError(`--confirm names "${confirm}"`, `the database is ${component}`);
  if (into === '') throw invalidError('--into is empty', 'name a new directory');
  const request = { component, by, to, force, into: into && resolve(into), isApproved: confirm !== undefined };
  return askAgent(cluster, component, async (agent) => resultOf(agent, await agent.call('restore-database', request), options));
}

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
