// Finds out, before an agent is started, which nodes of a layout run already, and whether the others have their ports.
import { readFileSync } from 'node:fs';
import { followSecretFile } from '@reknit/host/agent';
import { createNodeDriver, createNodePlatform, provingPlatform, readRemoval } from '@reknit/members';
import type { Runtime } from '@reknit/runtime';
import { sleep } from '../../common/sleep.js';
import { requireFreeForKeyspaces, requireFreePorts } from '../checks/ports.js';
import { openTls } from '../deployment/connections.js';
import { type AgentSettings, readAgentConfig, specOf } from '../layout/agent-config.js';
import { asBoundOn, type FleetHost, nodesOn } from '../layout/fleet-host.js';
import { configuredKeyspacePorts, keyspaceListeners } from '../layout/keyspace-ports.js';
import { type Layout, nodeDirectory, secretPath } from '../layout/layout.js';

const IDENTIFY_MS = 500;
/** Nodes that are just starting answer a little later. */
const IDENTIFY_TRIES = 10;

/** Leaves out the nodes whose member was removed from the cluster, because they are never started. */
export const unremovedNodes = ({ disk }: Pick<Runtime, 'disk'>, dataDir: string, { nodes }: Layout): Pick<Layout, 'nodes'> => ({
  nodes: nodes.filter(({ name }) => readRemoval(disk, nodeDirectory(dataDir, name)) === undefined),
});

/** Returns the nodes that start on this host and need their ports. */
export const startsOn = (host: FleetHost | undefined, { nodes }: Pick<Layout, 'nodes'>): Pick<Layout, 'nodes'> => ({
  nodes: nodes.filter(({ home }) => home === undefined || home.host === host?.seat.host).map((node) => asBoundOn(host, node)),
});

/** @param ours the names of nodes that already run and hold their own ports */
export async function requireFreeForNodes(
  dataDir: string,
  layout: Layout,
  settings: AgentSettings,
  ours: ReadonlySet<string>,
): Promise<void> {
  await requireFreePorts(layout, ours);
  const ports = settings.keyspacePorts ?? configuredKeyspacePorts(readAgentConfig(dataDir), layout);
  for (const node of layout.nodes.filter(({ name }) => !ours.has(name)))
    await requireFreeForKeyspaces(keyspaceListeners(layout, node, ports), node.home?.address);
}

/** Finds the nodes of this cluster that run without an agent. They authenticate with the cluster's secret. */
export async function livingNodes(
  dataDir: string,
  layout: Layout,
  settings: AgentSettings,
  runtime: Runtime,
): Promise<ReadonlySet<string>> {
  const nodes = nodesOn(settings.host, unremovedNodes(runtime, dataDir, layout));
  const secretFile = settings.host?.secretFile ?? secretPath(dataDir);
  const secret = followSecretFile(secretFile, readFileSync(secretFile));
  const driver = createNodeDriver({
    runtime,
    nodes: nodes.map((node) => specOf(dataDir, layout, node, settings)),
    platform: provingPlatform(createNodePlatform(openTls(settings)), secret),
    secret,
  });
  const found = await Promise.all(nodes.map(async ({ name }) => ({ name, lives: await proves(driver, name) })));
  return new Set(found.filter(({ lives }) => lives).map(({ name }) => name));
}

async function proves(driver: ReturnType<typeof createNodeDriver>, name: string): Promise<boolean> {
  for (let tries = 0; tries < IDENTIFY_TRIES; tries++) {
    if ((await driver.identify(name, IDENTIFY_MS)) !== undefined) return true;
    const { connect } = await driver.probe(name, IDENTIFY_MS);
    if (connect === 'refused') return false;
    await sleep(IDENTIFY_MS / 5);
  }
  return false;
}
