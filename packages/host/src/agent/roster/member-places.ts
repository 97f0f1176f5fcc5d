// Where the members of a fleet run and may run. `reknit up` derives that from the file, and a running agent from a changed roster.
import { join } from 'node:path';

export interface LayoutNode {
  readonly name: string;
  /** Whether it serves clients and peers over TLS. */
  readonly secure?: true;
  readonly clientPort: number;
  readonly peerPort: number;
  /** The host of a fleet on which the node starts. If it is absent, the node runs on this machine. */
  readonly home?: HostAddress;
}

/** A host's name, and the address at which the other hosts reach it. */
export interface HostAddress {
  readonly host: string;
  readonly address: string;
}

export const layoutPath = (dataDir: string): string => join(dataDir, 'cluster.json');

const urlOf = ({ secure, home }: LayoutNode, port: number): string =>
  `${secure ? 'https' : 'http'}://${home?.address ?? '127.0.0.1'}:${port}`;
export const clientUrl = (node: LayoutNode): string => urlOf(node, node.clientPort);
export const peerUrl = (node: LayoutNode): string => urlOf(node, node.peerPort);

export const addressIn = (listen: string): string => listen.slice(0, listen.lastIndexOf(':'));

/** A member keeps the home that it got at the first start, so the order of the hosts does not count. */
export const sparesAmong = (hosts: readonly HostAddress[], nodes: readonly LayoutNode[]): readonly HostAddress[] =>
  nodes.length === 0 ? [] : hosts.filter(({ host }) => nodes.every(({ home }) => home?.host !== host));

/** Returns every URL at which a node may serve. */
export const possibleClientUrls = (nodes: readonly LayoutNode[], spares: readonly HostAddress[]): readonly string[] => [
  ...nodes.map(clientUrl),
  ...spares.flatMap((home) => nodes.map((node) => clientUrl({ ...node, home }))),
];

/** @param spares the hosts to which the others may have moved; a joining node asks all of them */
export const initialCluster = (nodes: readonly LayoutNode[], own: LayoutNode, spares: readonly HostAddress[]): string =>
  nodes
    .flatMap((peer) => (peer.name === own.name ? [own] : [peer, ...spares.map((home) => ({ ...peer, home }))]))
    .map((peer) => `${peer.name}=${peerUrl(peer)}`)
    .join(',');

export function placesOf(
  { home }: LayoutNode,
  spares: readonly HostAddress[],
  moveAfterMs: number | undefined,
): { readonly hosts?: readonly string[]; readonly moveAfterMs?: number } {
  if (home === undefined || spares.length === 0) return {};
  return { hosts: [home.host, ...spares.map(({ host }) => host)], ...(moveAfterMs !== undefined && { moveAfterMs }) };
}
