// Which of the services that were found call each other, and which of those calls a file can declare.
import { componentFor } from '@reknit/host/agent';
import type { ProcessComponent } from '@reknit/kinds';
import type { FoundService, Owners } from '@reknit/owners';
import type { Runtime } from '@reknit/runtime';
import { lookAtCalls } from '@reknit/services';
import { isAgentRunning } from '../cluster/agent/agent-launcher.js';
import { clusterIn } from '../cluster/deployment/find-cluster.js';
import { readConfigWithFound } from '../cluster/layout/agent-config.js';
import { readStatus } from '../cluster/status/status.js';

/** The callees of each component. */
export type Calls = ReadonlyMap<string, readonly string[]>;

/** A younger watch has not seen as much as one look does. */
const LEARNT_AFTER_MS = 60_000;

interface Sources {
  readonly dataDir: string;
  readonly template: ProcessComponent;
  readonly runtime: Runtime;
  readonly owners: Owners;
}

/** Asks the watch that runs in this directory, or else takes one look. That closes the owners. */
export async function seenCalls(services: readonly FoundService[], { dataDir, template, ...options }: Sources): Promise<Calls> {
  const { calls, ageMs = 0 } = (await askWatch(dataDir, services)) ?? {};
  if (calls !== undefined && ageMs >= LEARNT_AFTER_MS) return calls;
  const components = services.map((each) => componentFor(template, each));
  const looked = await lookAtCalls(components, options);
  return new Map([...looked].map(([name, callees]) => [name, [...new Set([...(calls?.get(name) ?? []), ...callees])]]));
}

async function askWatch(
  dataDir: string,
  services: readonly FoundService[],
): Promise<{ calls: Calls; ageMs: number } | undefined> {
  const config = readConfigWithFound(dataDir);
  if (config?.watch === undefined || !(await isAgentRunning(dataDir))) return undefined;
  const { agent, conditions } = await readStatus(clusterIn(dataDir), 'local');
  if (agent === undefined) return undefined;
  // The watch has other names for what is declared, and in a fleet.
  const { components = [] } = config;
  const inFile = (name: string): readonly string[] => {
    const watched = components.find((each) => each.name === name);
    return services.flatMap((each) => (watched?.[each.kind] === each.name ? each.component : []));
  };
  const entries = conditions.flatMap(({ name, calls = [] }) =>
    inFile(name).map((each) => [each, calls.flatMap(inFile)] as const),
  );
  return { calls: new Map(entries), ageMs: Date.now() - agent.since };
}

function leadsTo(calls: Calls, from: string, to: string): boolean {
  const reached = new Set([from]);
  for (const name of reached) for (const callee of calls.get(name) ?? []) reached.add(callee);
  return reached.has(to);
}

/**
 * Leaves out the calls that form a cycle, because no member of one can start first. Nothing tells which of them matters less, unless
 * the owner declares it.
 */
export function withoutCycles(calls: Calls, required: Calls): Calls {
  const isKept = (caller: string, callee: string): boolean =>
    !leadsTo(calls, callee, caller) || (required.get(caller)?.includes(callee) === true && !leadsTo(required, callee, caller));
  return new Map([...calls].map(([caller, callees]) => [caller, callees.filter((callee) => isKept(caller, callee))]));
}
