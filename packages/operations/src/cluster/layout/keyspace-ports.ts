// Passes the `clientPort` of each keyspace in reknit.yaml to the members, as `--listen-keyspace` of `reknit node`.
import { isDeepStrictEqual } from 'node:util';
import type { AgentConfig } from '@reknit/host/agent';
import type { ClusterSettings } from '@reknit/host/components';
import { invalidError } from '../../common/operation-error.js';
import { clientUrl, type Layout, type LayoutNode, portIn } from './layout.js';

/** The first node's port for each keyspace that has a listener. */
export type KeyspacePorts = ReadonlyMap<string, number>;

export interface KeyspaceListener {
  readonly keyspace: string;
  readonly port: number;
}

const FLAG = '--listen-keyspace=';
const PORT_MAX = 65_535;

export const keyspacePortsOf = ({ keyspaces = [] }: ClusterSettings = {}): KeyspacePorts =>
  new Map(keyspaces.flatMap(({ name, clientPort }) => (clientPort === undefined ? [] : [[name, clientPort] as const])));

/** The ports of a keyspace lie as far apart as the nodes' client ports. */
export const keyspaceListeners = (
  layout: Layout,
  node: LayoutNode,
  ports: KeyspacePorts = new Map(),
): readonly KeyspaceListener[] =>
  Array.from(ports, ([keyspace, first]) => ({ keyspace, port: first + node.clientPort - layout.clientPort }));

/** @param bound the node with the address that it binds, if that is another */
export function keyspaceFlags(
  layout: Layout,
  node: LayoutNode,
  ports: KeyspacePorts | undefined,
  bound: LayoutNode = node,
): readonly string[] {
  const listeners = keyspaceListeners(layout, node, ports);
  if (listeners.length === 0) return [];
  const urlsAt = (place: LayoutNode): string =>
    listeners.map(({ keyspace, port }) => `${keyspace}=${clientUrl({ ...place, clientPort: port })}`).join(',');
  return [FLAG + urlsAt(bound), ...(bound === node ? [] : [`--advertise-keyspace=${urlsAt(node)}`])];
}

export function configuredKeyspacePorts(config: AgentConfig | undefined, layout: Layout): KeyspacePorts {
  const node = config?.nodes[0];
  const flag = node?.args.find((arg) => arg.startsWith(FLAG));
  if (node === undefined || flag === undefined) return new Map();
  const offset = portIn(node.clientUrl) - layout.clientPort;
  const items = flag.slice(FLAG.length).split(',');
  return new Map(items.map((item) => [item.slice(0, item.indexOf('=')), portIn(item) - offset]));
}

/** A host without members has nothing to change. */
export const changesKeyspacePorts = (
  config: AgentConfig | undefined,
  layout: Layout,
  ports: KeyspacePorts | undefined,
): boolean =>
  ports !== undefined && config?.nodes[0] !== undefined && !isDeepStrictEqual(ports, configuredKeyspacePorts(config, layout));

/** Nodes on different hosts count too, because a spare may take any of them. @throws OperationError */
export function refuseUnfitKeyspacePorts(layout: Layout, ports: KeyspacePorts): void {
  // With a node per host, all have the same ports.
  const nodes = layout.nodes.filter((node, at) => at === 0 || node.clientPort !== layout.clientPort);
  const owners = new Map<number, string>();
  for (const { name, clientPort, peerPort } of nodes) owners.set(clientPort, `node ${name}`).set(peerPort, `node ${name}`);
  for (const node of nodes)
    for (const { keyspace, port } of keyspaceListeners(layout, node, ports)) {
      const [owner, field] = [`keyspace ${keyspace} on ${node.name}`, `cluster.keyspaces.${keyspace}.clientPort`];
      if (port > PORT_MAX) throw invalidError(`${owner} would have port ${port}`, `choose a lower  ${field}`);
      if (owners.has(port))
        throw invalidError(`${owner} and ${owners.get(port)} both have port ${port}`, `choose another  ${field}`);
      owners.set(port, owner);
    }
}
