// Restores the nodes of a local cluster together. An existing cluster keeps its ports, its secret, its revisions and the names of its
// instances. Its nodes and the agent's journal describe the old cluster, and are moved aside.
import { copyFileSync, existsSync, mkdirSync } from 'node:fs';
import { dirname } from 'node:path';
import { shellWord } from '@reknit/base';
import { agentConfigPath, historyPath, instanceNamesPath } from '@reknit/host/agent';
import { copyLoadedMember, loadMember, type Restored, type RestoreSource, replaceDirectory } from '@reknit/host/member';
import { createNodeRuntime } from '@reknit/runtime/node';
import { leftInstances } from '../cluster/deployment/earlier-runs.js';
import type { FleetHost } from '../cluster/layout/fleet-host.js';
import {
  type Layout,
  nodeDirectory,
  readLayout,
  requireUsableDirectory,
  sync,
  updateLayout,
  writeLayout,
} from '../cluster/layout/layout.js';
import { awaitStoppingAgent } from '../cluster/orders/stopping-agent.js';
import { invalidError } from '../common/operation-error.js';

interface Target {
  readonly dataDir: string;
  readonly layout: Layout;
  readonly host: FleetHost | undefined;
}

export async function restoreCluster(
  source: RestoreSource,
  { dataDir, layout: recorded, host }: Target,
  replace: boolean,
): Promise<Restored & { readonly members: readonly string[] }> {
  const layout = withPresentHomes(recorded, host);
  const members = layout.nodes.filter(({ home }) => home === undefined || home.host === host?.seat.host).map(({ name }) => name);
  const [first, ...others] = members;
  if (first === undefined) {
    const cure = 'choose another directory with --data; for a fleet, name its file with -f and a host that has a node';
    throw invalidError(`the cluster in ${dataDir} has no node on this machine`, cure);
  }
  if (readLayout(dataDir) === undefined) requireUsableDirectory(dataDir, layout);
  await awaitStoppingAgent(dataDir);
  const isOld = (name: string): boolean => name === 'agent' || layout.nodes.some((node) => node.name === name);
  const { built, keptAside } = await replaceDirectory({ directory: dataDir, replace, isOld }, async (staged) => {
    refuseRunningComponents(dataDir);
    if (readLayout(dataDir) === undefined) writeLayout(staged, layout);
    const loaded = await loadMember(source, nodeDirectory(staged, first));
    for (const name of others) copyLoadedMember(nodeDirectory(staged, first), nodeDirectory(staged, name));
    keepDeclaration(dataDir, staged);
    return loaded;
  });
  if (layout !== recorded) updateLayout(dataDir, layout);
  return { ...built, keptAside, members };
}

/**
 * Only the old store knew where the member of a removed host had moved, and the new one begins only with all its members. So each such
 * member gets a spare as its home, in an order that every host finds.
 */
function withPresentHomes(layout: Layout, host: FleetHost | undefined): Layout {
  const present = Object.values(host?.gossip.names ?? {});
  const homeless = layout.nodes.filter(({ home }) => home !== undefined && !present.includes(home.host));
  if (host === undefined || homeless.length === 0) return layout;
  const spares = host.spares.toSorted((a, b) => (a.host < b.host ? -1 : 1));
  const nodes = layout.nodes.map((node) => {
    const home = spares[homeless.indexOf(node)];
    return home === undefined ? node : { ...node, home };
  });
  return { ...layout, nodes };
}

/** The next agent would not know programs that have outlived the old one, and would start them a second time. */
function refuseRunningComponents(dataDir: string): void {
  if (leftInstances(dataDir, createNodeRuntime({ log: { log: () => undefined } })).length === 0) return;
  throw invalidError(`components still run in ${dataDir}`, `stop them with  reknit down --data ${shellWord(dataDir)}`);
}

function keepDeclaration(dataDir: string, staged: string): void {
  const pathsIn = (root: string): readonly string[] => [
    agentConfigPath(root),
    historyPath(agentConfigPath(root)),
    instanceNamesPath(root),
  ];
  for (const [at, original] of pathsIn(dataDir).entries()) {
    if (!existsSync(original)) continue;
    const copy = pathsIn(staged)[at]!;
    mkdirSync(dirname(copy), { recursive: true, mode: 0o700 });
    copyFileSync(original, copy);
    for (const path of [copy, dirname(copy), staged]) sync(path);
  }
}
