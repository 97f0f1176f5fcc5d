// Sends a request to the agent of the cluster that a command addresses. Without an agent the command fails.

import { shellWord } from '@reknit/base';
import { say } from '@reknit/base/codes';
import { subjectsOf } from '@reknit/config';
import { type AgentConnection, AgentError, type AgentStatus } from '@reknit/host/agent';
import { asRunnable } from '@reknit/kinds';
import { invalidError, OperationError, unreachableError } from '../../common/operation-error.js';
import type { ClusterChoice } from '../deployment/find-cluster.js';
import { commandToStartWatch, isWatch } from '../deployment/running-watch.js';
import { privateMemberIn } from '../layout/layout.js';
import { agentAt, declaredAt, type Site, siteOf } from './site.js';

type Ask<Answer> = (agent: AgentConnection) => Promise<Answer>;

/**
 * @param target the component that it is about; undefined: all
 * @throws OperationError when there is no such component, nobody to ask, or the agent refuses
 */
export async function askAgent<Answer>(endpoints: ClusterChoice, target: string | undefined, ask: Ask<Answer>): Promise<Answer> {
  const site = siteOf(endpoints);
  if (target !== undefined) subjectsNamed(site, target);
  const cure = `see  reknit why${target === undefined ? '' : ` ${target}`}`;
  return await withAgent(site, ask, (cause) => new OperationError(cause.message, cure, 'failed', { cause }));
}

/** Sends a request about the declaration, which may be repeated, and whose refusal names its own cure. @throws OperationError */
export const requestChange = <Answer>(dataDir: string, ask: Ask<Answer>): Promise<Answer> =>
  withAgent(dataDir, ask, (cause) =>
    cause.code === 'lost'
      ? unreachableError(cause.message, 'run the command again')
      : new OperationError('nothing was changed', cause.message, 'failed', { cause }),
  );

async function withAgent<Answer>(site: Site | undefined, ask: Ask<Answer>, explain: (error: AgentError) => OperationError) {
  using agent = await agentAt(site);
  if (agent === undefined) throw nobodyToAsk(site);
  return await ask(agent).catch((error: unknown) => {
    throw error instanceof AgentError && error.code !== 'too-old' ? explain(error) : error;
  });
}

export interface ChangedRestraints<Answer> {
  readonly answer: Answer;
  /** Why the change does not have its whole effect. It stays in force on this host all the same. */
  readonly shortfall: string | undefined;
  readonly status: AgentStatus;
  /** The subjects that the target names. */
  readonly subjects: readonly string[];
}

/** Sets or lifts a restraint of everything, or of each subject that the target names. A controller that could not be told may still move this host's instances. */
export function changeRestraints<Answer>(
  endpoints: ClusterChoice,
  target: string | undefined,
  change: (agent: AgentConnection, scope: { readonly subject?: string }) => Promise<Answer>,
): Promise<ChangedRestraints<Answer>> {
  const subjects = target === undefined ? [] : instancesNamed(siteOf(endpoints), target);
  const [first, ...others] = subjects;
  return askAgent(endpoints, target, async (agent) => {
    let answer = await change(agent, first === undefined ? {} : { subject: first });
    for (const subject of others) answer = await change(agent, { subject });
    const status = await agent.status();
    return { answer, shortfall: status.unsharedRestraints, status, subjects };
  });
}

function nobodyToAsk(site: Site | undefined): OperationError {
  if (typeof site === 'object') return unreachableError(`host ${site.name} does not answer`, `see  reknit why host/${site.name}`);
  if (site !== undefined && isWatch(site))
    return unreachableError('the watch is not running', `start it with  ${commandToStartWatch(site)}`);
  const file = declaredAt(site)?.components?.length ? ' -f FILE' : '';
  return site === undefined
    ? unreachableError('no agent of this cluster is known here', 'run this where "reknit up" runs, or leave --endpoints out')
    : unreachableError(`no agent runs in ${site}`, `start one with  reknit up${file} --data ${shellWord(site)}`);
}

/**
 * Returns the instances of a component, or else the instance or member of that name. If the configuration is unknown here, the agent
 * checks the name.
 * @throws OperationError if there is no such name
 */
export function subjectsNamed(site: Site | undefined, name: string): readonly string[] {
  const { nodes, components: declared = [] } = declaredAt(site) ?? {};
  const components = declared.map(asRunnable);
  const names = nodes?.map((node) => node.name).concat(components.flatMap(subjectsOf));
  if (site === undefined || names === undefined || names.includes(name)) return [name];
  const component = components.find((each) => each.name === name);
  if (component !== undefined) return subjectsOf(component);
  if (typeof site === 'string') {
    const hidden = privateMemberIn(site);
    throw new UnknownComponent(
      { dataDir: site, name },
      names.filter((each) => each !== hidden),
    );
  }
  throw invalidError(`host ${site.name} has no component "${name}"`, `it has ${names.join(', ') || 'none'}`);
}

/** This host has no such name. Another host of its fleet may. */
export class UnknownComponent extends OperationError {
  readonly asked: { readonly dataDir: string; readonly name: string };

  constructor(asked: UnknownComponent['asked'], known: readonly string[]) {
    super(
      `there is no component "${asked.name}"`,
      known.length === 0 ? 'this host has none' : `there are ${known.join(', ')}`,
      'invalid',
      { cause: new AgentError('refused', say('command.unknown-component', { name: asked.name, known: known.join(', ') })) },
    );
    this.asked = asked;
  }
}

/** Works like `subjectsNamed`, but refuses a component that is scaled to 0. */
export function instancesNamed(site: Site | undefined, name: string): readonly string[] {
  const subjects = subjectsNamed(site, name);
  if (subjects.length === 0) throw new OperationError(`${name} has no instances`, `add one with  reknit scale ${name} 1`);
  return subjects;
}
