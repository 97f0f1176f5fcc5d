// A temporary cluster that a command creates, breaks and removes. It has three nodes on a free block of ports, and never becomes
// the default of this user's other commands.

import {
  type ClusterCallbacks,
  freeBlock,
  LAYOUT_DEFAULTS,
  type OpenSettings,
  type Protocol,
  planLayout,
  SupervisedCluster,
} from '@reknit/operations/cluster';

/** This is below the ports that the kernel gives to outgoing connections. */
const PORT_FIRST = 10_000;
const PORT_SPREAD = 20_000;

/** Returns the first port of a free block for a cluster with the default step between its nodes. */
export const freeScratchPorts = (nodes: number = LAYOUT_DEFAULTS.nodes): Promise<number> =>
  freeBlock(PORT_FIRST + Math.floor(Math.random() * PORT_SPREAD), nodes, LAYOUT_DEFAULTS.portStep);

export async function openScratchCluster(
  dataDir: string,
  settings: Omit<OpenSettings, 'remember'>,
  watcher: ClusterCallbacks,
  protocol: Protocol = LAYOUT_DEFAULTS.protocol,
): Promise<SupervisedCluster> {
  const layout = planLayout({ ...LAYOUT_DEFAULTS, clientPort: await freeScratchPorts(), protocol }, 'demo');
  const { cluster } = await SupervisedCluster.open(dataDir, layout, { ...settings, remember: false }, watcher);
  return cluster;
}
