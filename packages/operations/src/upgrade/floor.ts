// A rolling upgrade works only from 0.7.0, and only once its own upgrade is finished. Everything older opens after a stop of all.
import { FLOOR_LEVEL, newestLevel } from '@reknit/base';
import type { FoundCluster } from '../cluster/deployment/find-cluster.js';
import { readExternalAgents } from '../cluster/status/external-agents.js';
import { OperationError, reasonOf, unreachableError } from '../common/operation-error.js';
import type { Survey } from './survey.js';

interface Running {
  /** The level that is in use. */
  readonly level: number;
  /** The highest level that each member and agent knows. */
  readonly known: readonly number[];
}

const STOP_ALL =
  'stop all members and agents ( reknit down ), and start them with this version, after which only a restore leads back';

/** Returns the refusal, unless this version can run beside these. */
export function whyNoRollingUpgrade({ level, known }: Running): OperationError | undefined {
  if (known.some((each) => each < FLOOR_LEVEL))
    return new OperationError(
      'this version cannot run beside one before 0.7.0',
      `upgrade to 0.7.0 first, and run its  reknit upgrade finish ; or ${STOP_ALL}`,
    );
  if (level >= FLOOR_LEVEL || known.every((each) => each >= newestLevel())) return undefined;
  return new OperationError(
    `the cluster still uses level ${level}, and a rolling upgrade needs level ${FLOOR_LEVEL}`,
    'run  reknit upgrade finish  of version 0.7.0, and then this command again',
  );
}

export const runningIn = ({ level, hosts }: Survey): Running => ({
  level,
  known: hosts.flatMap(({ members, agentLevels }) => [...members.map(({ version }) => version.knows), ...agentLevels]),
});

/** Checks the agents that keep their records in another etcd, which no member knows of. @throws OperationError */
export async function requireFloorOfExternalAgents(cluster: FoundCluster): Promise<void> {
  const agents = await readExternalAgents(cluster).catch((cause: unknown) => {
    throw unreachableError(
      `the etcd that keeps the records of the agents does not answer (${reasonOf(cause)})`,
      'bring it back first',
    );
  });
  const refusal = agents && whyNoRollingUpgrade(agents);
  if (refusal !== undefined) throw refusal;
}
