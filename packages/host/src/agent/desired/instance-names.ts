// `agent/instance-names.json`: the number and the port of the instance that each host has of a database, its proxy and its sentinel.
// Every host has a copy, so the names outlive the store. It is a file of its own, because a name must also outlive a declaration
// without its component: the data directory that is named after the instance is still there.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { attempt, readJson } from '@reknit/base';
import { type Component, numberOf, type RolloutRecord } from '@reknit/rollout';
import { replaceNodeFile } from '@reknit/runtime/node';
import * as v from 'valibot';
import { agentDirectory } from '../agent-files.js';

const whole = v.pipe(v.number(), v.integer(), v.minValue(1));
const NAME = v.object({ component: v.string(), host: v.string(), number: whole, port: v.optional(whole) });
const FILE = v.object({ format: v.literal(1), names: v.array(NAME) });

export type InstanceName = Readonly<v.InferOutput<typeof NAME>>;

export interface RememberedNames {
  /** The newest comes first. */
  readonly names: readonly InstanceName[];
}

/** What one host knows. */
export interface KnownNames extends RememberedNames {
  readonly host: string;
  /** The names in the declaration that it runs. */
  readonly declared: readonly InstanceName[];
}

/** Version 0.7.0 names instances by the positions of their hosts, unless a file or an answer has this. */
const KEEPS_NAMES = { isUpgraded: true };

export const instanceNamesPath = (dataDir: string): string => join(agentDirectory(dataDir), 'instance-names.json');

/** A missing or damaged file knows nothing. The declaration and the other hosts make up for it. */
function readNames(dataDir: string): RememberedNames {
  const { names = [] } = readJson(FILE, () => readFileSync(instanceNamesPath(dataDir), 'utf8')) ?? {};
  return { names };
}

function namesIn(components: readonly Component[]): readonly InstanceName[] {
  return components.flatMap(({ name: component, firstInstance, replication, policy }): readonly InstanceName[] => {
    if (firstInstance === undefined) return [];
    if (replication === undefined) return (policy.hosts ?? []).map((host) => ({ component, host, number: firstInstance }));
    return replication.peers.map(({ name: host, subject, port }) => ({ component, host, number: numberOf(subject), port }));
  });
}

export const knownNames = (dataDir: string, host: string, components: readonly Component[]): KnownNames => ({
  ...KEEPS_NAMES,
  ...readNames(dataDir),
  host,
  declared: namesIn(components),
});

/** Adds to what is remembered. A full disk must stop neither an agent nor a start, and the next call tries again. */
export function rememberNames(dataDir: string, { names }: RememberedNames): void {
  const known = readNames(dataDir);
  const newest = new Map<string, InstanceName>();
  for (const name of [...names, ...known.names]) {
    const key = `${name.component} ${name.host}`;
    if (!newest.has(key)) newest.set(key, name);
  }
  const next: RememberedNames = { names: [...newest.values()] };
  if (JSON.stringify(next) !== JSON.stringify(known))
    attempt(() => replaceNodeFile(instanceNamesPath(dataDir), `${JSON.stringify({ format: 1, ...KEEPS_NAMES, ...next })}\n`));
}

/** The fleet's record counts only while it is in force here, because hosts may also be changed one by one. */
export function rememberDeclared(dataDir: string, { declaration, revision, fleet }: RolloutRecord): void {
  const shares = fleet?.revision === revision ? (fleet.declaration.shares ?? []) : [];
  const names = namesIn([declaration, ...shares].flatMap(({ components }) => components));
  if (names.length > 0) rememberNames(dataDir, { names });
}
