// Stops a whole fleet, and moves nothing. Every host is checked first. The programs of all hosts then stop in the order of their
// dependencies while the store still serves, and the members and agents stop last.
import { messageOf } from '@reknit/base';
import type { MoveStep } from '@reknit/fleet';
import type { AgentConnection } from '@reknit/host/agent';
import { OperationError, unreachableError } from '../../common/operation-error.js';
import { ONLY_NEW_EVENTS } from '../agent/agent-launcher.js';
import { follow } from '../agent/follow.js';
import { queryAgent } from '../agent/query-agent.js';
import { agentAt, declaredAt, type RemoteHost, type Site } from '../agent/site.js';
import { databaseWarnings } from '../databases/database-warnings.js';
import { type Route, reach } from './fleet-commands.js';

export interface HostStop {
  readonly host: string;
  readonly outcome: 'planned' | 'stopped' | 'not-running' | 'failed';
  readonly detail?: string | undefined;
}

interface Dependant {
  readonly name: string;
  readonly dependsOn: readonly string[];
}

interface FleetStop {
  readonly dataDir: string;
  readonly route: Route;
  readonly by: string;
  readonly dryRun: boolean;
  readonly tell: (text: string) => void;
}

/** A host that cannot be reached holds no other back. @throws OperationError if a host refuses, and then nothing has stopped */
export async function stopFleet(stop: FleetStop): Promise<readonly HostStop[]> {
  const { dataDir, route, dryRun, tell } = stop;
  const by = `reknit down (${stop.by})`;
  const { answer } = await queryAgent(dataDir, (agent) => agent.status({ withEvidence: true }));
  if (answer === undefined) throw unreachableError(`no agent answers in ${dataDir}`, 'type the command on a host that runs');
  const evidence = answer.evidence?.hosts ?? [];
  const parts = await Promise.all(route.hosts.map((host) => prepare(stop, host)));
  const reached = parts.filter((part) => typeof part === 'object');
  if (!dryRun) await stopPrograms(reached, by, tell);
  const stopHost = async (host: string, part: RemoteHost | string): Promise<HostStop> => {
    const { hasLeft, report } = evidence.find(({ name }) => name === host) ?? {};
    const failed = (error: unknown): HostStop => ({ host, outcome: 'failed', detail: messageOf(error) });
    if (typeof part === 'string') return hasLeft && report?.isStopping ? { host, outcome: 'not-running' } : failed(part);
    if (dryRun) return { host, outcome: 'planned' };
    return await stopOtherHost(part, { by, handsOver: false }).then(() => ({ host, outcome: 'stopped' }), failed);
  };
  return await Promise.all(route.hosts.map((host, at) => stopHost(host, parts[at]!)));
}

/** Returns the reason if the host cannot be reached. @throws OperationError if it refuses */
async function prepare({ route, by }: FleetStop, name: string): Promise<RemoteHost | string> {
  const host = await reach(route, name, { by }).catch(messageOf);
  const refuse = (error: unknown) => Promise.reject(new OperationError(`host ${name} refuses`, messageOf(error)));
  if (typeof host === 'string') return host;
  await databaseWarnings(host, 'the host', { kind: 'stop-fleet' }).catch(refuse);
  return host;
}

/** If the agent dies meanwhile, the next one is asked again. @throws OperationError */
export function stopOtherHost(
  host: RemoteHost,
  request: { by: string; handsOver: boolean },
  tell?: (text: string) => void,
): Promise<readonly MoveStep[]> {
  async function* watch(agent: AgentConnection): AsyncIterable<readonly MoveStep[]> {
    await agent.subscribe(({ text }) => tell?.(text), ONLY_NEW_EVENTS);
    const { outcomes, moves = [] } = await agent.call('stop-all', request);
    const left = Object.keys(outcomes).filter((subject) => outcomes[subject] === 'still-there');
    if (left.length > 0) throw new OperationError(`${left.join(', ')} has not exited`, `run  reknit down  on host ${host.name}`);
    yield moves;
  }
  return follow(host, { name: 'the stop', begun: [], watch });
}

/** Lists the components that may run on this host. Only their hosts know what they depend on. */
export const dependenciesIn = (site: Site): readonly Dependant[] =>
  (declaredAt(site)?.components ?? [])
    .filter(({ instances }) => instances > 0)
    .map(({ name, policy }) => ({ name, dependsOn: policy.dependsOn }));

/** One host's part in one stage of the stop. */
async function stopComponents(site: Site, names: readonly string[], by: string): Promise<void> {
  using agent = await agentAt(site);
  await Promise.all(names.map((component) => agent?.call('stop-component', { component, by })));
}

async function stopPrograms(hosts: readonly RemoteHost[], by: string, tell: FleetStop['tell']): Promise<void> {
  let left = hosts.flatMap(dependenciesIn);
  for (;;) {
    const needed = new Set(left.flatMap(({ dependsOn }) => dependsOn));
    const names = [...new Set(left.map(({ name }) => name))].filter((name) => !needed.has(name));
    // The `down` that follows stops and reports whatever is left, also a circle of dependencies.
    if (names.length === 0) return tell('stopping the members and the agents');
    tell(`stopping ${names.join(', ')}`);
    await Promise.allSettled(hosts.map((host) => stopComponents(host, names, by)));
    left = left.filter(({ name }) => needed.has(name));
  }
}
