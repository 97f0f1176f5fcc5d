// The agent that an operation is about: that of a data directory here, or that of another host of the fleet.
import type { AgentConnection, Declared } from '@reknit/host/agent';
import { scheduledJobOf } from '@reknit/model';
import { type ClusterChoice, type FoundCluster, findCluster } from '../deployment/find-cluster.js';
import { readConfigWithFound } from '../layout/agent-config.js';
import { findAgent } from './agent-launcher.js';

/** Who sends a command to another host. */
export interface Origin {
  readonly by: string;
  /** The digest of the caller's reknit.yaml. The copy on that host must be equal. */
  readonly digest?: string | undefined;
  /** Another host is changed after this one. */
  readonly isFollowed?: boolean | undefined;
}

/** It has no `dataDir`, so no operation can take a file of this host for one of that. */
export interface RemoteHost extends FoundCluster {
  readonly name: string;
  /** Who asks it. */
  readonly origin: Origin;
  readonly declared: Declared;
  /** Resolves with undefined if its agent does not answer. */
  connect(): Promise<AgentConnection | undefined>;
  runTask(name: string, input: unknown, onOutput: (text: string) => void): Promise<unknown>;
}

export type Site = string | RemoteHost;
export type AgentAddress = string | Pick<RemoteHost, 'name' | 'connect'>;

export const remoteOf = (choice: ClusterChoice): RemoteHost | undefined =>
  typeof choice === 'object' && 'declared' in choice ? (choice as RemoteHost) : undefined;

export const siteOf = (choice: ClusterChoice): Site | undefined => remoteOf(choice) ?? findCluster(choice).dataDir;

export const declaredAt = (site: Site | undefined): Declared | undefined =>
  typeof site === 'string' ? readConfigWithFound(site) : site?.declared;

/** Whether it names a component there, and not an instance or a member. */
export function isComponentAt(site: Site | undefined, target: string): boolean {
  const { nodes = [], components = [] } = declaredAt(site) ?? {};
  return components.some(({ name }) => name === target) && nodes.every(({ name }) => name !== target);
}

/** Returns the scheduled job that this name, or the name of its process, stands for there. */
export function scheduledJobAt(site: Site | undefined, target: string): string | undefined {
  const name = scheduledJobOf(target) ?? target;
  return declaredAt(site)?.components?.some((each) => each.name === name && each.schedule !== undefined) ? name : undefined;
}

/** What the watch has found is in no revision, so no rollout restarts it. Returns its only instance, and any other name as it is. */
export function instanceIfFound(site: Site | undefined, target: string): string {
  return declaredAt(site)?.found?.includes(target) === true ? `${target}-1` : target;
}

export const agentAt = async (site: AgentAddress | undefined): Promise<AgentConnection | undefined> =>
  await (typeof site === 'string' ? findAgent(site) : site?.connect());

/** Reads the declaration of another host again, after a change. */
export async function refreshed(site: Site): Promise<Site> {
  if (typeof site === 'string') return site;
  const agent = await site.connect();
  return { ...site, declared: (await agent?.call('declaration', {}).finally(agent.close)) ?? site.declared };
}
