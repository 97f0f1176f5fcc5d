// Plans the store of a single machine that has none, or only a private one. A database records its primary in a store, so a file
// with a database and without `cluster:` gets a *private* one: a single member on ports that nobody has to know.
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import type { ProcessComponent } from '@reknit/kinds';
import { invalidError, OperationError } from '../../common/operation-error.js';
import { isListenedOn } from '../checks/ports.js';
import { getFrom } from '../deployment/connections.js';
import { hasCluster, type Layout, type LayoutNode, type LayoutSettings, nodeDirectory, planLayout } from '../layout/layout.js';
import { completeSettings } from '../layout/settings.js';

/** Linux gives none of these to outgoing connections by default, and no common server uses them. */
const PRIVATE_PORTS = { first: 61_000, pairs: 2000 };

const ASK_TIMEOUT_MS = 5000;

export interface StoreNeeds {
  /** What `cluster:` and the flags ask for. It is undefined if they ask for no nodes. */
  readonly cluster: Partial<LayoutSettings> | undefined;
  readonly components: readonly ProcessComponent[];
}

export const isDatabase = ({ replication }: Pick<ProcessComponent, 'replication'>): boolean => replication !== undefined;

/** Returns the same object if the layout lacks nothing. It is not for a fleet. @throws OperationError */
export function withNeededStore(dataDir: string, layout: Layout, { cluster, components }: StoreNeeds): Layout {
  if (hasCluster(layout)) return layout;
  if (cluster !== undefined) return withCluster(dataDir, layout, completeSettings(cluster));
  if (layout.nodes.length > 0 || layout.store !== undefined || !components.some(isDatabase)) return layout;
  const node = privateNode(dataDir, components);
  return { ...layout, protocol: 'raft', nodes: [node], privateStore: { peerPort: node.peerPort } };
}

/** The member of a private store becomes the first node, so that the records of the databases stay. The others join it. */
function withCluster(dataDir: string, { privateStore, ...layout }: Layout, settings: LayoutSettings): Layout {
  const { nodes, protocol, clientPort, portStep } = planLayout(settings, layout.purpose);
  const planned = { ...layout, nodes, protocol, clientPort, portStep };
  const first = nodes[0]!;
  if (privateStore === undefined || !existsSync(nodeDirectory(dataDir, first.name))) return planned;
  if (protocol !== layout.protocol)
    throw invalidError(
      `the private store in ${dataDir} runs ${layout.protocol}, and becomes the first node of the cluster`,
      `leave the protocol out, and change it afterwards with  reknit protocol switch ${protocol}`,
    );
  const kept = nodes.with(0, { ...first, peerPort: privateStore.peerPort });
  return { ...planned, nodes: kept, ...(nodes.length > 1 && { hasGrown: true }) };
}

/** Asks a running member without the secret, because it keeps the access with which it was started. */
export async function accessOf(endpoint: string): Promise<'private' | 'open' | 'unknown'> {
  const outcome = await getFrom({ endpoints: [endpoint] }, `${endpoint}/version`, ASK_TIMEOUT_MS);
  if (outcome.kind !== 'answered') return 'unknown';
  return outcome.status === 401 ? 'private' : 'open';
}

/** Gives a private store other ports if a stranger has taken one of them. Its member must not be running. */
export function withFreePrivatePorts(dataDir: string, layout: Layout, components: readonly ProcessComponent[]): Layout {
  const [node] = layout.nodes;
  if (layout.privateStore === undefined || node === undefined || isUsable(node, portsOf(components))) return layout;
  return { ...layout, nodes: [privateNode(dataDir, components)] };
}

/** The search begins at a port that follows from the directory, so that two deployments seldom want the same one. */
function privateNode(dataDir: string, components: readonly ProcessComponent[]): LayoutNode {
  const { first, pairs } = PRIVATE_PORTS;
  const declared = portsOf(components);
  const start = createHash('sha256').update(dataDir).digest().readUInt32BE();
  for (let tried = 0; tried < pairs; tried++) {
    const clientPort = first + 2 * ((start + tried) % pairs);
    const node = { name: 'n1', clientPort, peerPort: clientPort + 1 };
    if (isUsable(node, declared)) return node;
  }
  throw new OperationError(
    `no port from ${first} to ${first + 2 * pairs - 1} is free for the store that a database needs`,
    'name one in the file:  cluster: { nodes: 1, clientPort: PORT }',
  );
}

const portsOf = (components: readonly ProcessComponent[]): ReadonlySet<number | undefined> =>
  new Set(components.flatMap(({ ports, replication }) => [...ports, replication?.routePort]));

const isUsable = ({ clientPort, peerPort }: LayoutNode, declared: ReadonlySet<number | undefined>): boolean =>
  [clientPort, peerPort].every((port) => !declared.has(port) && !isListenedOn(port));
