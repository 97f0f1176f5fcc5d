// The agent of a fleet hands its primaries over when it is stopped, and the next one does not learn how a run of a job ends. A signal is
// never refused, so whoever is about to send one asks here first.

import { addConfirm, describeLoss } from '@reknit/failover';
import type { HealthCondition } from '@reknit/health';
import { componentsDirectory } from '@reknit/host/agent';
import { unreplicatedInFiles } from '@reknit/programs';
import { createNodeDisk } from '@reknit/runtime/node';
import { queryAgent } from '../agent/query-agent.js';
import { clusterIn } from '../deployment/find-cluster.js';
import { readAgentConfig } from '../layout/agent-config.js';
import { readStatus } from '../status/status.js';

export const primariesOn = (host: string, conditions: readonly HealthCondition[]): readonly HealthCondition[] =>
  conditions.filter(({ roles = [] }) => roles.some((each) => each.role === 'primary' && each.host === host));

function whyRunIsLost(host: string, conditions: readonly HealthCondition[]): string | undefined {
  const job = conditions.find(({ schedule }) => schedule?.running?.host === host)?.name;
  return (
    job &&
    `the job ${job} is running there, and the next agent would not learn its outcome; wait until it has finished;  reknit pause ${job} --for 1h  holds further runs back`
  );
}

/** Returns the cause and the cure, by what the agents have reported. @param confirm the databases that may lose it */
export function whyAgentStopLoses(
  host: string,
  conditions: readonly HealthCondition[],
  confirm: readonly string[] = [],
): string | undefined {
  const losing = primariesOn(host, conditions).filter(
    ({ name, unreplicated = [] }) => unreplicated.length > 0 && !confirm.includes(name),
  );
  if (losing.length === 0) return whyRunIsLost(host, conditions);
  const losses = losing.map(({ name, unreplicated = [] }) => describeLoss(name, unreplicated));
  const accept = addConfirm([...confirm, ...losing.map(({ name }) => name)]);
  return `its restart causes a switchover, and ${losses.join(', and ')}; to keep that, see docs/upgrading.md#what-does-not-replicate; ${accept}`;
}

/**
 * Works like `whyAgentStopLoses`, but looks anew. A report can be a minute old, and only the agent of this host can be asked for a new
 * one. So the files of this host's instances are read too, which also show on a replica what the primary has.
 */
export async function inspectAgentStop(dataDir: string, host: string, confirm?: readonly string[]): Promise<string | undefined> {
  await queryAgent(dataDir, (agent) => agent.status({ inspects: true }));
  const { conditions } = await readStatus(clusterIn(dataDir), 'fleet');
  const place = { disk: createNodeDisk(), directory: componentsDirectory(dataDir) };
  const components = readAgentConfig(dataDir)?.components ?? [];
  const inspected = primariesOn(host, conditions).map((condition) => {
    const own = components.find(({ name }) => name === condition.name);
    return { ...condition, unreplicated: condition.unreplicated ?? (own === undefined ? [] : unreplicatedInFiles(own, place)) };
  });
  return whyAgentStopLoses(host, inspected, confirm) ?? whyRunIsLost(host, conditions);
}
