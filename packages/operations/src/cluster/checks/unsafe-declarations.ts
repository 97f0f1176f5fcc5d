// Decides about declarations that would lose or leak something: those that break a rule of the drivers, and values that would not
// arrive as they were typed. A new or changed component is refused. A deployed one goes on running and is listed, because its data
// may lie in the folder `~`, and its clients may know no password.
import { statSync } from 'node:fs';
import { type AgentConfig, agentConfigPath, areSameComponents } from '@reknit/host/agent';
import type { ProcessComponent } from '@reknit/kinds';
import { objectionsTo } from '@reknit/programs';
import { orElse } from '../../common/files.js';
import { invalidError, type OperationError } from '../../common/operation-error.js';
import { warnings } from '../../common/progress.js';
import { readAgentConfig } from '../layout/agent-config.js';
import { lineOf, type Misreading, type ReadSettings } from '../layout/settings.js';
import { notedMisreadings, noteMisreadings } from './misreading-note.js';

type Components = readonly ProcessComponent[];

export interface UnsafeSetting {
  /** It is null for a value outside the components. */
  readonly component: string | null;
  /** One line with the field, the harm and the cure. */
  readonly text: string;
}

export interface Judged {
  readonly refused: readonly UnsafeSetting[];
  readonly kept: readonly UnsafeSetting[];
  /** The misreadings among those that are kept. */
  readonly misread: readonly (UnsafeSetting & Pick<Misreading, 'stored'>)[];
}

export interface Proposal {
  readonly dataDir: string;
  /** The components that the command would run, on any host. */
  readonly wanted: Components;
  /** The name of this host in its fleet. */
  readonly host?: string | undefined;
  /** What other hosts run, or `all` if this host joins a fleet that runs this file. */
  readonly elsewhere?: Components | 'all';
}

const componentOf = ({ path }: Misreading): string | null => /^components\.([^.]+)/.exec(path)?.[1] ?? null;

/** The fleet's record has the components of the other hosts. The agent has checked each share. */
function deployedIn(config: AgentConfig | undefined): Components {
  const ofFleet = (config?.fleetRecord?.declaration.shares ?? []).flatMap(({ components }) => components) as ProcessComponent[];
  return [...new Map([...ofFleet, ...(config?.components ?? [])].map((each) => [each.name, each])).values()];
}

/** The digest of a fleet does not depend on the host. `reknit scale` changes the instances and the ports, and no declaration. */
function isDeclaredAlike(deployed: ProcessComponent, wanted: ProcessComponent): boolean {
  if (deployed.name !== wanted.name) return false;
  if (wanted.policy.digest !== undefined) return deployed.policy.digest === wanted.policy.digest;
  return areSameComponents([{ ...deployed, instances: wanted.instances, ports: wanted.ports }], [wanted]);
}

/** Root may type a command for the agent of another user. Before the first start, the agent is this user's. */
const hasRootAgent = (dataDir: string): boolean =>
  orElse(() => statSync(agentConfigPath(dataDir)).uid, process.geteuid?.()) === 0;

const settingOf = (path: string, misreading: Misreading): UnsafeSetting => ({
  component: componentOf(misreading),
  text: lineOf(path, misreading),
});

interface Finding {
  readonly setting: UnsafeSetting;
  readonly isNew: boolean;
}

/** @param site undefined on the operator's machine, whose `reknit install` runs the agents as root */
function brokenRules(component: ProcessComponent, site: Pick<Proposal, 'dataDir' | 'host'> | undefined): readonly Finding[] {
  const { name, policy } = component;
  const isHere = site !== undefined && (policy.hosts?.includes(site.host ?? '') ?? true);
  const objections = objectionsTo(component, { hasRootAgent: site === undefined || hasRootAgent(site.dataDir), isHere });
  return objections.map(({ field, text, isNew = false }) => ({
    setting: { component: name, text: `components.${name}.${field} ${text}` },
    isNew,
  }));
}

/** Lists what a file would be refused for on hosts that run nothing yet. It reads no other file. */
export const unsafeSettingsOf = ({ path, file, misreadings }: ReadSettings): readonly UnsafeSetting[] => [
  ...misreadings.map((each) => settingOf(path, each)),
  ...file.components.flatMap((each) => brokenRules(each, undefined).map(({ setting }) => setting)),
];

/** It changes nothing. */
export function judgeDeclaration({ path, file, misreadings }: ReadSettings, proposal: Proposal): Judged {
  const { dataDir, wanted, elsewhere = [] } = proposal;
  const config = readAgentConfig(dataDir);
  const isDeployed = (component: ProcessComponent): boolean =>
    elsewhere === 'all' || [...deployedIn(config), ...elsewhere].some((each) => isDeclaredAlike(each, component));
  const isNewValue = (misreading: Misreading): boolean => {
    const name = componentOf(misreading);
    if (name !== null) return wanted.some((each) => each.name === name && !isDeployed(each));
    const sections = JSON.stringify([dataDir, file.pages, file.backup, file.tls, file.fleet]);
    return (
      elsewhere !== 'all' && sections.includes(misreading.stored) && !JSON.stringify(config ?? {}).includes(misreading.stored)
    );
  };
  const ofRules = wanted.flatMap((component) =>
    brokenRules(component, proposal).map(({ setting, isNew }) => ({ setting, isNew: isNew || !isDeployed(component) })),
  );
  const found = [...misreadings.map((each) => ({ setting: settingOf(path, each), isNew: isNewValue(each) })), ...ofRules];
  return {
    refused: found.flatMap(({ setting, isNew }) => (isNew ? setting : [])),
    kept: found.flatMap(({ setting, isNew }) => (isNew ? [] : setting)),
    misread: misreadings.filter((each) => !isNewValue(each)).map((each) => ({ ...settingOf(path, each), stored: each.stored })),
  };
}

export function refusalOf(path: string, refused: readonly UnsafeSetting[], consequence: string): OperationError {
  const heading = refused.length === 1 ? [] : [`${path} has ${refused.length} unsafe settings`];
  return invalidError([...heading, ...refused.map(({ text }) => text)].join('\n  '), consequence);
}

export function warnOfKept({ kept }: Judged): void {
  for (const { text } of kept) warnings.publish(`warning: ${text}`);
}

/** Publishes a warning for each setting that stays, and notes what only the file can tell. */
export function keepDeployed(path: string, dataDir: string, judged: Judged): void {
  warnOfKept(judged);
  noteMisreadings(dataDir, path, judged.misread);
}

/** Lists what needs mending in a deployment, whichever version runs it. */
export function unsafeSettingsIn(dataDir: string | undefined): readonly UnsafeSetting[] {
  const config = dataDir === undefined ? undefined : readAgentConfig(dataDir);
  if (dataDir === undefined || config === undefined) return [];
  const deployed = JSON.stringify([config.dataDir, deployedIn(config), config.pages, config.backup, config.tls]);
  return [
    ...notedMisreadings(dataDir).flatMap(({ stored, ...setting }) => (deployed.includes(stored) ? setting : [])),
    ...deployedIn(config).flatMap((each) =>
      brokenRules(each, { dataDir, host: config.gossip?.host }).map(({ setting }) => setting),
    ),
  ];
}
