// Sends a request to the agent of the cluster that a command addresses. Without an agent the command fails.
import { shellWord } from '@reknit/base';
import { subjectsOf } from '@reknit/drivers';
import { type AgentConnection, AgentError, type AgentStatus } from '@reknit/host/agent';
import { OperationError, unreachableError } from '../common/operation-error.js';
import { configuredSubjects, readAgentConfig } from './agent-config.js';
import { findAgent } from './agent-launcher.js';
import { type ClusterChoice, findCluster } from './find-cluster.js';

/**
 * @param target the component that it is about; undefined: all
 * @throws OperationError when there is no such component, nobody to ask, or the agent refuses
 */
export async function askAgent<Answer>(
  endpoints: ClusterChoice,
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

/** Sets or lifts a restraint of everything, or of each subject that the target names. A controller that could not be told may still move this host's instances. */
export function changeRestraints<Answer>(
  endpoints: ClusterChoice,
  target: string | undefined,
  change: (agent: AgentConnection, scope: { readonly subject?: string }) => Promise<Answer>,
): Promise<ChangedRestraints<Answer>> {
  const [first, ...others] = target === undefined ? [] : instancesNamed(findCluster(endpoints).dataDir, target);
  return askAgent(endpoints, target, async (agent) => {
    let answer = await change(agent, first === undefined ? {} : { subject: first });
    for (const subject of others) answer = await change(agent, { subject });
    const status = await agent.status();
    return { answer, shortfall: status.unsharedRestraints, status };
  });
}

const nobodyToAsk = (dataDir: string | undefined): OperationError =>
  dataDir === undefined
    ? unreachableError('no agent of this cluster is known here', 'run this where "reknit up" runs, or leave --endpoints out')
    : unreachableError(`no agent answers in ${dataDir}`, `start one with  reknit up --data ${shellWord(dataDir)}`);

/**
 * Returns the instances of a component, or else the instance or member of that name. If the configuration is unknown here, the agent
 * checks the name.
 * @throws OperationError if there is no such name
 */
export function subjectsNamed(dataDir: string | undefined, name: string): readonly string[] {
  const names = dataDir === undefined ? undefined : configuredSubjects(dataDir);
  if (dataDir === undefined || names === undefined || names.includes(name)) return [name];
  const component = readAgentConfig(dataDir)?.components?.find((each) => each.name === name);
  if (component !== undefined) return subjectsOf(component);
  throw new UnknownComponent({ dataDir, name }, names);
}

/** This host has no such name. Another host of its fleet may. */
export class UnknownComponent extends OperationError {
  readonly asked: { readonly dataDir: string; readonly name: string };

  constructor(asked: UnknownComponent['asked'], known: readonly string[]) {
    super(
      `there is no component "${asked.name}"`,
      known.length === 0 ? 'this host has none' : `there are ${known.join(', ')}`,
      'invalid',
    );
    this.asked = asked;
  }
}

/** Works like `subjectsNamed`, but refuses a component that is scaled to 0. */
export function instancesNamed(dataDir: string | undefined, name: string): readonly string[] {
  const subjects = subjectsNamed(dataDir, name);
  if (subjects.length === 0) throw new OperationError(`${name} has no instances`, `add one with  reknit scale ${name} 1`);
  return subjects;
}

export function requireComponent(dataDir: string | undefined, component: string | undefined): void {
  if (component !== undefined) subjectsNamed(dataDir, component);
}
