// Lists the TCP ports on which the machines of a reknit.yaml listen.
import { frontsOf, tunnelPortOf } from '@reknit/config';
import type { ReknitFile } from '@reknit/host/components';
import { hostAddressesOf } from '../cluster/layout/fleet-host.js';
import { keyspaceListeners, keyspacePortsOf } from '../cluster/layout/keyspace-ports.js';
import { planLayout, withNodePerHost } from '../cluster/layout/layout.js';
import { completeSettings } from '../cluster/layout/settings.js';

export interface PortUse {
  readonly port: number;
  readonly purpose: 'clients' | 'peers' | 'agents' | 'tunnel' | 'metrics' | 'component';
  readonly component?: string;
  /** The sharded keyspace that clients reach on this port. */
  readonly keyspace?: string;
  /** The other hosts connect to this port for a component, to replicate or for their proxies. */
  readonly fromHosts?: true;
  /** The hosts that may listen on it. It is empty without a fleet. */
  readonly hosts: readonly string[];
}

const FROM_HOSTS = { fromHosts: true } as const;

export function portUsesIn(file: ReknitFile): readonly PortUse[] {
  const { fleet, components, metricsPort } = file;
  return merged([
    ...usesOfNodes(file),
    ...Object.entries(fleet?.hosts ?? {}).map(
      ([host, address]): PortUse => ({ port: Number(address.split(':').at(-1)), purpose: 'agents', hosts: [host] }),
    ),
    ...usesOfTunnels(file),
    ...(metricsPort === undefined
      ? []
      : [{ port: metricsPort, purpose: 'metrics', hosts: Object.keys(fleet?.hosts ?? {}) } as const]),
    ...components.flatMap(({ name, ports, replication, proxy, upstreams, policy: { hosts = [] } }) => {
      const reach = fleet !== undefined && (replication ?? proxy ?? upstreams) !== undefined && FROM_HOSTS;
      return ports.map((port): PortUse => ({ port, purpose: 'component', component: name, hosts, ...reach }));
    }),
    ...components.flatMap((component) => usesOfFronts(component, Object.keys(fleet?.hosts ?? {}))),
  ]);
}

/** With `tls`, each host of a database that has several instances runs a tunnel. */
function usesOfTunnels({ fleet, tls, components }: ReknitFile): readonly PortUse[] {
  if (fleet === undefined || tls === undefined) return [];
  const peers = components.flatMap(({ replication }) => ((replication?.peers.length ?? 0) > 1 ? replication!.peers : []));
  return Object.entries(fleet.hosts)
    .filter(([host]) => peers.some((peer) => peer.host === host))
    .map(([host, agent]) => ({ port: tunnelPortOf(agent, fleet.tunnelPort), purpose: 'tunnel', hosts: [host], ...FROM_HOSTS }));
}

/** Every host has a proxy and a sentinel, and each host of an instance a route. */
function usesOfFronts(
  { name, replication, proxy, policy }: ReknitFile['components'][number],
  all: readonly string[],
): readonly PortUse[] {
  const use = (port: number | undefined, component: string, hosts: readonly string[]): readonly PortUse[] =>
    port === undefined ? [] : [{ port, purpose: 'component', component, hosts }];
  return [
    ...frontsOf({ name, replication, proxy }).flatMap((front) => use(front.port, front.name, all)),
    ...use(replication?.routePort, name, policy.hosts ?? []).map((route) => ({ ...route, ...(all.length > 0 && FROM_HOSTS) })),
  ];
}

/** A node that moves to a spare host takes its ports along. */
function usesOfNodes({ cluster, fleet }: ReknitFile): readonly PortUse[] {
  if (cluster === undefined) return [];
  const seats = fleet === undefined ? [] : hostAddressesOf(fleet);
  const planned = planLayout(completeSettings(cluster), 'cluster');
  const { nodes } = cluster.perHost ? withNodePerHost(planned, seats) : planned;
  return nodes.flatMap((node, at): readonly PortUse[] => {
    const { clientPort, peerPort } = node;
    const hosts = seats.filter((_, seat) => seat === at || seat >= nodes.length).map(({ host }) => host);
    return [
      { port: clientPort, purpose: 'clients', hosts },
      { port: peerPort, purpose: 'peers', hosts },
      ...keyspaceListeners(planned, node, keyspacePortsOf(cluster)).map(
        ({ keyspace, port }): PortUse => ({ port, purpose: 'clients', keyspace, hosts }),
      ),
    ];
  });
}

/** Lists each use of a port once, with all its hosts, in the order of the ports. */
function merged(uses: readonly PortUse[]): readonly PortUse[] {
  const byUse = new Map<string, PortUse>();
  for (const use of uses) {
    const key = `${use.port} ${use.purpose} ${use.keyspace}`;
    byUse.set(key, { ...use, hosts: [...(byUse.get(key)?.hosts ?? []), ...use.hosts] });
  }
  return [...byUse.values()].sort((a, b) => a.port - b.port);
}
