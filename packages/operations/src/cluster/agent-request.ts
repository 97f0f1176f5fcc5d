// Sends a request to the agent of the cluster that a command addresses. Without an agent the command fails.
import { type AgentConnection, AgentError, type AgentStatus } from '@reknit/host/agent';
import { invalidError, OperationError, unreachableError } from '../common/operation-error.js';
import { configuredSubjects } from './agent-config.js';
import { findAgent } from './agent-launcher.js';
import { findCluster } from './find-cluster.js';

/**
 * @param target the component that it is about; undefined: all
 * @throws OperationError when there is no such component, nobody to ask, or the agent refuses
 */
export async function askAgent<Answer>(
  endpoints: string | undefined,
  target: string | undefined,
  ask: (agent: AgentConnection) => Promise<Answer>,
): Promise<Answer> {
  const { dataDir } = findCluster(endpoints);
  requireComponent(dataDir, target);
  const agent = dataDir === undefined ? undefined : await findAgent(dataDir);
  if (agent === undefined) throw nobodyToAsk(dataDir);
  try {
    return await ask(agent);
  } catch (error) {
    if (!(error instanceof AgentError)) throw error;
    throw new OperationError(error.message, `see  reknit why${target === undefined ? '' : ` ${target}`}`, 'failed', {
      cause: error,
    });
  } finally {
    agent.close();
  }
}

export interface ChangedRestraints<Answer> {
  readonly answer: Answer;
  /** Why the change does not have its whole effect. It stays in force on this host all the same. */
  readonly shortfall: string | undefined;
  readonly status: AgentStatus;
}

/** Sets or lifts a restraint. A controller that could not be told may still move this host's instances. */
export function changeRestraints<Answer>(
  endpoints: string | undefined,
  target: string | undefined,
  change: (agent: AgentConnection) => Promise<Answer>,
): Promise<ChangedRestraints<Answer>> {
  return askAgent(endpoints, target, async (agent) => {
    const answer = await change(agent);
    const status = await agent.status();
    return { answer, shortfall: status.unsharedRestraints, status };
  });
}

const nobodyToAsk = (dataDir: string | undefined): OperationError =>
  dataDir === undefined
    ? unreachableError('no agent of this cluster is known here', 'run this where "reknit up" runs, or leave --endpoints out')
    : unreachableError(`no agent answers in ${dataDir}`, `start one with  reknit up --data ${dataDir}`);

/** Refuses a name that is not in the agent's configuration. If the configuration is unknown here, the agent checks the name. */
export function requireComponent(dataDir: string | undefined, component: string | undefined): void {
  const names = dataDir === undefined ? undefined : configuredSubjects(dataDir);
  if (component === undefined || names === undefined || names.includes(component)) return;
  throw invalidError(`there is no component "${component}"`, `there are ${names.join(', ')}`);
}
