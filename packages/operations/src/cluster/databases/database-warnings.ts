// Names what a database would lose by a stop or by a change of primary, before a command causes one.

import { databaseUpdate, type ProcessComponent } from '@reknit/drivers';
import type { AgentConnection } from '@reknit/host/agent';
import type { SubjectStatus } from '@reknit/recovery';
import { OperationError } from '../../common/operation-error.js';
import { readAgentConfig } from '../agent/agent-config.js';
import { askAgent } from '../agent/agent-request.js';
import { queryAgent } from '../agent/query-agent.js';
import { declaredAt, type Site } from '../agent/site.js';

export const describeUnreplicated = (component: string, text: string): string =>
  `warning: the next primary of ${component} will not have ${text}`;

const describeAtRisk = (component: string, text: string): string =>
  `warning: if a replica of ${component} is promoted before its primary is back, it will not have ${text}`;

const describeUnsaved = (subject: string, why: string): string =>
  `warning: ${subject} cannot save its latest writes, because ${why}; fix that before its stop.grace ends, or they are lost`;

const refuseUnsaved = (subject: string, why: string, pid: number | undefined): OperationError =>
  new OperationError(
    `nothing was stopped: ${subject} holds writes that no instance can save, because ${why}`,
    `fix that and try again, or give them up with  kill -9 ${pid}`,
  );

/**
 * Returns the warnings for a command that stops these components or instances on this host.
 * @param stopped `the host` changes a primary only in a fleet
 * @param unsaved what to do about writes that only the memory of a stopped instance holds
 * @param inPlace those of `stopped` that restart without a switchover
 * @throws OperationError
 */
export async function databaseWarnings(
  site: Site | undefined,
  stopped: readonly string[] | 'the host',
  unsaved: 'refuse' | 'warn' = 'refuse',
  inPlace: readonly string[] = [],
): Promise<readonly string[]> {
  if (site === undefined || stopped.length === 0) return [];
  const components = declaredAt(site)?.components ?? [];
  if (instancesAmong(components, stopped).length === 0) return [];
  // An agent that is just exiting must not fail the command.
  const read = (agent: AgentConnection) => agent.status().catch(() => undefined);
  const status = typeof site === 'string' ? (await queryAgent(site, read)).answer : await askAgent(site, undefined, read);
  return warningsOfDatabases({ components, subjects: status?.subjects ?? [] }, stopped, unsaved, inPlace);
}

/** What runs on one host, or on all. */
export interface Running {
  readonly components: readonly ProcessComponent[];
  readonly subjects: readonly SubjectStatus[];
}

const instancesAmong = (components: Running['components'], stopped: readonly string[] | 'the host') =>
  components
    .flatMap(({ name: component, replication }) => (replication?.peers ?? []).map((peer) => ({ ...peer, component })))
    .filter(({ component, subject }) => stopped === 'the host' || stopped.includes(component) || stopped.includes(subject));

/** Names the databases that take these components without a switchover. */
export const restartedInPlace = (dataDir: string, components: Running['components']): readonly string[] =>
  (readAgentConfig(dataDir)?.components ?? [])
    .filter((old) => components.some((next) => next.name === old.name && databaseUpdate(old, next) === 'restart-primary-first'))
    .map(({ name }) => name);

/** As `databaseWarnings`, for a caller that knows what runs. @throws OperationError */
export function warningsOfDatabases(
  { components, subjects }: Running,
  stopped: readonly string[] | 'the host',
  unsaved: 'refuse' | 'warn' = 'refuse',
  inPlace: readonly string[] = [],
): readonly string[] {
  return instancesAmong(components, stopped).flatMap(({ component, subject, host }) => {
    const {
      unreplicated = [],
      isPrimary,
      restartsInPlace,
      whyUnsaved,
      process,
    } = subjects.find((each) => each.subject === subject) ?? {};
    if (whyUnsaved !== undefined && unsaved === 'refuse') throw refuseUnsaved(subject, whyUnsaved, process?.pid);
    const changesPrimary = isPrimary === true && (stopped !== 'the host' || host !== undefined);
    const mayStay = restartsInPlace === true || inPlace.includes(component) || inPlace.includes(subject);
    const describe = mayStay ? describeAtRisk : describeUnreplicated;
    return [
      ...(whyUnsaved === undefined ? [] : [describeUnsaved(subject, whyUnsaved)]),
      ...(changesPrimary ? unreplicated.map((text) => describe(component, text)) : []),
    ];
  });
}
