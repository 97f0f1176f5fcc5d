import { describeDiffering } from '@reknit/databases';
import { AgentError } from '@reknit/host/agent';
import type { Differing, PasswordsOrder, PasswordsReport } from '@reknit/host/commands';
import { OperationError } from '../../common/operation-error.js';
import { askAgent } from '../agent/agent-request.js';
import { agentAt, type Site } from '../agent/site.js';
import type { ClusterChoice } from '../deployment/find-cluster.js';
import { requireDatabase } from './switchover.js';

/** @throws OperationError */
export function askForPasswords(order: PasswordsOrder, cluster?: ClusterChoice): Promise<PasswordsReport> {
  requireDatabase(order.component, cluster);
  return askAgent(cluster, order.component, (agent) =>
    agent.call('passwords', order).catch((error: unknown) => {
      if (!(error instanceof AgentError) || error.code !== 'refused') throw error;
      throw new OperationError(error.message, `see  reknit passwords ${order.component}`);
    }),
  );
}

/** Returns nothing if the agent is down, because it only adds to the outcome of another command. */
export async function differingPasswords(site: Site): Promise<Differing> {
  const agent = await agentAt(site).catch(() => undefined);
  return (
    (await agent
      ?.call('differing-passwords', {})
      .catch(() => [])
      .finally(agent.close)) ?? []
  );
}

export const warningsOfPasswords = (differing: Differing): readonly string[] =>
  differing.flatMap(({ component, users }) =>
    describeDiffering(component, users).map((text) => `warning: ${component}: ${text}`),
  );
