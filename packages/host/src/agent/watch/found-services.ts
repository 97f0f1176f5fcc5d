// `agent/found.json` lists the units and containers that the watch has found. They are no part of the declaration: each host has its
// own, and they come and go without a revision. Which of them become components follows from the declaration.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { readJson } from '@reknit/base';
import { discovers, isIgnored, type WatchSettings } from '@reknit/config';
import type { ProcessComponent } from '@reknit/kinds';
import type { FoundService } from '@reknit/owners';
import { replaceNodeFile } from '@reknit/runtime/node';
import * as v from 'valibot';
import type { AgentConfig } from '../agent-config.js';
import { agentDirectory } from '../agent-files.js';
import type { Declaration } from '../desired/rollout.js';

export interface FoundRecord {
  /** It includes those that are ignored or declared, so that each keeps its name. */
  readonly services: readonly FoundService[];
  /** The channels have heard what was broken when the watch got its first one. */
  readonly hasListedProblems?: boolean | undefined;
}

const RECORD = v.object({
  services: v.array(v.looseObject({ kind: v.picklist(['unit', 'container']), name: v.string(), component: v.string() })),
  hasListedProblems: v.optional(v.boolean()),
});

const foundPath = (dataDir: string): string => join(agentDirectory(dataDir), 'found.json');

export const readFound = (dataDir: string): FoundRecord =>
  readJson(RECORD, () => readFileSync(foundPath(dataDir), 'utf8')) ?? { services: [] };

export const writeFound = (dataDir: string, record: FoundRecord): void =>
  replaceNodeFile(foundPath(dataDir), `${JSON.stringify({ format: 1, ...record })}\n`);

/** @param template a unit that declares nothing but its name */
export const componentFor = (
  { unit: _, ...template }: ProcessComponent,
  { kind, name, component }: FoundService,
): ProcessComponent => ({
  ...template,
  name: component,
  [kind]: name,
  policy: { ...template.policy, group: component },
});

/** Two hosts may both have an `nginx`. A hyphen before a final number would make the name that of an instance. */
const nameOn = (host: string | undefined, name: string): string =>
  host === undefined ? name : `${name}-on-${host}`.replace(/[^a-z0-9]+/g, '-').replace(/-(?=[-\d]*$)/g, '');

/** A service is ignored by its owner's name or its own. In a fleet, `NAME-on-HOST` means that of one host. */
export const isIgnoredService = (
  watch: WatchSettings | undefined,
  { kind, name, component }: FoundService,
  host?: string,
): boolean => isIgnored(watch, [name, component, nameOn(host, component), ...(kind === 'unit' ? [`${name}.service`] : [])]);

interface Deployed extends Pick<AgentConfig, 'components' | 'watch'> {
  readonly previous?: Pick<Declaration, 'components'> | undefined;
  readonly host?: string | undefined;
}

/** Returns a component for each service that is neither declared nor ignored. */
export function foundComponents(
  { components = [], previous, watch, host }: Deployed,
  services: readonly FoundService[],
): readonly ProcessComponent[] {
  if (!discovers(watch)) return [];
  // A program of the previous revision may still be stopping, or come back.
  const programs = previous?.components.filter(({ policy }) => policy.isOwned !== true) ?? [];
  const declared = new Set([...components, ...programs].map(({ name }) => name));
  const taken = new Set([...declared, ...services.map(({ component }) => nameOn(host, component))]);
  return services.flatMap((service) => {
    if (components.some((each) => each[service.kind] === service.name) || isIgnoredService(watch, service, host)) return [];
    let name = nameOn(host, service.component);
    if (declared.has(name)) while (taken.has(name)) name = `${name}-${service.kind}`;
    taken.add(name);
    const component = componentFor(watch.template, { ...service, component: name });
    return host === undefined ? component : { ...component, policy: { ...component.policy, hosts: [host], whenCutOff: 'run' } };
  });
}
