// Decides on which hosts of a fleet a command runs, and runs it there.

import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { means, say } from '@reknit/base/codes';
import { subjectsOf } from '@reknit/config';
import { isStoppedPrimary } from '@reknit/failover';
import { type AgentConfig, AgentError, addressesIn, hostsIn, type Peer, peerAt, type Rollout } from '@reknit/host/agent';
import { pauseOf } from '@reknit/rollout';
import { hasCode, invalidError, OperationError, systemReason } from '../../common/operation-error.js';
import { givenPlatform } from '../../common/platform.js';
import type { UnknownComponent } from '../agent/agent-request.js';
import { queryAgent } from '../agent/query-agent.js';
import { declaredAt, type Origin, type RemoteHost, type Site } from '../agent/site.js';
import { NoDeployment } from '../deployment/nearby-fleet.js';
import { readAgentConfig } from '../layout/agent-config.js';

export { hostsIn };

export interface Addressee {
  readonly host?: string | undefined;
  readonly fleet?: boolean | undefined;
  /** A component, an instance, a member, or the id of an incident. */
  readonly target?: string | undefined;
}

export interface Route {
  readonly own: string;
  readonly hosts: readonly string[];
  /** The target is a whole component, and not one of its instances. */
  readonly isComponent: boolean;
  /** @throws OperationError */
  ask<Answer>(host: string, request: (peer: Peer) => Promise<Answer>): Promise<Answer>;
}

/** Returns undefined if the command runs only here. @throws OperationError */
export async function routeOf(dataDir: string | undefined, { host, fleet, target }: Addressee): Promise<Route | undefined> {
  const config = dataDir === undefined ? undefined : readAgentConfig(dataDir);
  const { host: own, names = {}, remoteCommands = false } = config?.gossip ?? {};
  const isAsked = host !== undefined || fleet === true;
  if (isAsked && own === undefined)
    throw new NoDeployment(say('command.no-fleet'), `leave ${host === undefined ? '--fleet' : '--host'} out`, 'invalid');
  if (config === undefined || own === undefined || host === own || (!isAsked && (target === undefined || !remoteCommands)))
    return undefined;
  const all = Object.values(names);
  requireHost(host, all);
  if (!remoteCommands)
    throw invalidError(
      'the hosts of this fleet take no commands from each other',
      'type it on each, or set  fleet.remoteCommands: true  and restart Reknit on each',
    );
  const { hosts, isComponent } =
    host === undefined ? await placeOf(config, isAsked ? undefined : target, all) : { hosts: [host], isComponent: false };
  if (hosts.every((each) => each === own)) return undefined;
  return { own, hosts, isComponent, ask: (name, request) => askPeer(config, name, request) };
}

/** @throws OperationError */
export function requireHost(host: string | undefined, all: readonly string[]): void {
  if (host !== undefined && !all.includes(host))
    throw invalidError(`there is no host "${host}" in the fleet`, `there are ${all.join(', ')}`);
}

export const addressOn = ({ ask }: Route, name: string): Pick<RemoteHost, 'name' | 'connect'> => ({
  name,
  connect: () => ask(name, (peer) => peer.connect()).catch(() => undefined),
});

/** The command dials the host itself, so it also works while the agent of its own host is down. @throws OperationError */
export async function reach(route: Route, host: string, origin: Origin): Promise<RemoteHost> {
  const declared = await route.ask(host, (peer) => peer.call('declaration', {}));
  const runTask: RemoteHost['runTask'] = (name, input, onOutput) =>
    route.ask(host, (peer) => peer.call('task', { name, input, by: origin.by }, onOutput));
  return { ...addressOn(route, host), origin, declared, runTask, endpoints: [], dataDir: undefined };
}

export const EXIT_OF = { invalid: 2, unreachable: 3 };

/** A host that fails does not hide the lines of the others. Endless commands run side by side. @returns the highest exit code */
export async function readFromEach<Host>(
  hosts: readonly Host[],
  run: (host: Host) => Promise<number>,
  { isEndless, onLine }: { readonly isEndless: boolean; readonly onLine: (stream: 'stderr', line: string) => void },
): Promise<number> {
  const failed = (error: Error): number => {
    onLine('stderr', `reknit: ${error.message}`);
    return hasCode(error, 'invalid') ? EXIT_OF.invalid : EXIT_OF.unreachable;
  };
  const codes = isEndless ? await Promise.all(hosts.map((host) => run(host).catch(failed))) : [];
  if (!isEndless) for (const host of hosts) codes.push(await run(host).catch(failed));
  return Math.max(...codes);
}

/** Returns a better error if other hosts have the name. */
export async function withItsHosts(error: UnknownComponent): Promise<OperationError> {
  const { dataDir, name } = error.asked;
  const config = readAgentConfig(dataDir);
  if (config?.gossip === undefined) return error;
  const { host: own, names = {}, remoteCommands } = config.gossip;
  const { hosts = [] } = (await placeOf(config, name, Object.values(names)).catch(() => undefined)) ?? {};
  if (hosts.length === 0 || hosts.some((host) => host === own)) return error;
  return invalidError(
    `${name} is on host ${hosts.join(', ')}, and not on ${own}`,
    `type the command there${remoteCommands === true ? '' : ', or set  fleet.remoteCommands: true  and restart Reknit on each host'}`,
  );
}

/**
 * The hosts of primaries come last, so that a database changes its primary only once. One that lowers a limit comes first, and so does
 * one that is stopped, or a replica would be promoted in its place.
 */
async function placeOf(
  { dataDir }: AgentConfig,
  target: string | undefined,
  all: readonly string[],
): Promise<Pick<Route, 'hosts' | 'isComponent'>> {
  const { answer } = await queryAgent(dataDir, (agent) => agent.status({ withEvidence: true }));
  const { hosts = [] } = answer?.evidence ?? {};
  const found = target === undefined ? all : hostsIn(hosts, target);
  const turnOf = (host: string): number => {
    const instances = hosts.find(({ name }) => name === host)?.report?.replicas ?? [];
    const goesFirst = instances.some(
      (each) => each.component === target && (each.observation?.restartsInPlace === true || isStoppedPrimary(each)),
    );
    return goesFirst ? -1 : Number(instances.some(({ term }) => term !== undefined));
  };
  return {
    hosts: all.filter((host) => found.includes(host)).toSorted((left, right) => turnOf(left) - turnOf(right)),
    isComponent:
      target !== undefined && hosts.some(({ report }) => report?.subjects.some(({ component }) => component === target)),
  };
}

async function askPeer<Answer>(config: AgentConfig, host: string, request: (peer: Peer) => Promise<Answer>): Promise<Answer> {
  const address = addressesIn(config).get(host)!;
  try {
    return await request(peerAt(config, address, givenPlatform()));
  } catch (error) {
    // A refusal names its own cure.
    if (!(error instanceof AgentError) || (error.code === 'refused' && !means(error.detail, 'command.still-starting')))
      throw error;
    const code = error.code === 'not-running' || error.code === 'lost' ? 'unreachable' : 'failed';
    throw new OperationError(`host ${host} (${address}): ${error.message}`, `see  reknit why host/${host}`, code);
  }
}

/** @throws OperationError */
export function digestOfFile(path: string): string {
  try {
    return createHash('sha256').update(readFileSync(path)).digest('hex');
  } catch (error) {
    throw invalidError(`cannot read ${path}: ${systemReason(error)}`, 'every host needs the file at this path');
  }
}

/** An agent pauses between its own instances only. This is the time that must pass before the next host stops one. */
export function pauseAfter(site: Site, { steps = [] }: Rollout): number {
  const started = steps.filter(({ action, outcome }) => outcome === 'done' && (action === 'restart' || action === 'start'));
  const components = (declaredAt(site)?.components ?? []).filter((each) =>
    started.some(({ subject }) => subjectsOf(each).includes(subject)),
  );
  return Math.max(0, ...components.map((each) => pauseOf(each, each.ports[0])));
}
