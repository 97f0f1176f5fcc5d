// Kills a node as `kill -9` does: exactly the process that the agent knows, never a later holder of its pid.
import type { Millis } from '@reknit/base';
import type { SupervisedCluster } from '@reknit/operations/cluster';
import { OperationError, poll } from '@reknit/operations/common';
import type { ProcessIdentity } from '@reknit/runtime';

export interface Killed {
  readonly name: string;
  readonly process: ProcessIdentity;
  /** The wall-clock time just before the signal. */
  readonly at: number;
  /** The same moment on the runtime's clock, which the history uses. */
  readonly moment: Millis;
}

const LEADER_WITHIN_MS = 10_000;

/** The leader of the clients' keyspace. */
export async function leaderName(cluster: SupervisedCluster): Promise<string> {
  const leader = await poll(LEADER_WITHIN_MS, async () => (await cluster.members()).find(({ role }) => role === 'leader'));
  if (leader === undefined) throw new OperationError('the cluster has no leader', `see the logs in ${cluster.dataDir}`);
  return leader.name;
}

export async function processOf(cluster: SupervisedCluster, name: string): Promise<ProcessIdentity> {
  const { subjects } = await cluster.agentStatus();
  const process = subjects.find(({ subject }) => subject === name)?.process;
  if (process === undefined) throw new OperationError(`${name} has no process`, `see  reknit why ${name}`);
  return process;
}

export function kill(cluster: SupervisedCluster, name: string, process: ProcessIdentity): Killed {
  const { clock, processes } = cluster.runtime;
  const killed = { name, process, at: clock.wall(), moment: clock.now() };
  if (processes.signal(process, 'SIGKILL')) return killed;
  throw new OperationError(`${name} (pid ${process.pid}) was gone before it could be killed`, `see  reknit why ${name}`);
}
