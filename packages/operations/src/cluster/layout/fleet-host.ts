// Finds out which host of a fleet this machine is. All hosts have the same file.

import { hostname } from 'node:os';
import { ownValue } from '@reknit/base';
import { addressIn, type GossipConfig, possibleClientUrls, type RememberedNames, sparesAmong } from '@reknit/host/agent';
import type { ClusterSettings, Fleet, ReknitFile } from '@reknit/host/components';
import type { ProcessComponent } from '@reknit/kinds';
import { upstreamsComponentOf } from '@reknit/programs';
import { frontComponentsOf } from '@reknit/proxy';
import { numberOf } from '@reknit/rollout';
import { invalidError } from '../../common/operation-error.js';
import { type HostAddress, isPerHost, isSpread, LAYOUT_DEFAULTS, type Layout, type LayoutNode } from './layout.js';

export interface FleetHost {
  readonly secretFile: string;
  readonly gossip: GossipConfig & { readonly host: string };
  readonly seat: HostAddress;
  /** The hosts on which no node starts. A lost node can be replaced there. */
  readonly spares: readonly HostAddress[];
  readonly replaceAfterMs: number;
  /** Whether a node without data joins the running cluster instead of founding one. */
  readonly joins: boolean;
}

/** Without `instanceNames`, instances are named by the positions of their hosts. */
export type NamedFile = ReknitFile & { readonly instanceNames?: RememberedNames };

/** A machine that reboots is back within this time. */
const REPLACE_AFTER_MS = 5 * 60_000;

/** @param given the value of --host */
export function hostIn(fleet: Fleet, cluster: ClusterSettings | undefined, given: string | undefined): FleetHost {
  const { hosts, listenHost, secretFile, insecure, tunnelPort, remoteCommands } = fleet;
  const names = Object.keys(hosts);
  const own = hostname().toLowerCase();
  const host = given ?? names.find((name) => name === own || name === own.split('.')[0]);
  const listen = host === undefined ? undefined : ownValue(hosts, host);
  if (host === undefined || listen === undefined)
    throw invalidError(
      given === undefined ? `this machine, ${own}, is not a host of the fleet` : `there is no host "${given}" in the fleet`,
      `say which one it is with  --host NAME ; there are ${names.join(', ')}`,
    );
  const seeds = Object.values(hosts).filter((address) => address !== listen);
  return {
    secretFile,
    gossip: {
      listen,
      ...(listenHost && { listenHost: listenHost.includes(':') ? `[${listenHost}]` : listenHost }),
      host,
      seeds,
      names: Object.fromEntries(Object.entries(hosts).map(([name, address]) => [address, name])),
      ...(insecure ? { insecure } : {}),
      ...(tunnelPort === undefined ? {} : { tunnelPort }),
      ...(remoteCommands === true ? { remoteCommands } : {}),
    },
    seat: { host, address: addressIn(listen) },
    spares: cluster === undefined || cluster.perHost ? [] : hostAddressesOf(fleet).slice(cluster.nodes ?? LAYOUT_DEFAULTS.nodes),
    replaceAfterMs: cluster?.replaceAfterMs ?? REPLACE_AFTER_MS,
    joins: cluster?.state === 'existing',
  };
}

/** Only a new cluster takes its spares from their positions. One that exists has recorded the homes of its members. */
export const withRecordedHomes = (host: FleetHost, fleet: Fleet, layout: Layout): FleetHost =>
  isSpread(layout) && !isPerHost(layout) ? { ...host, spares: sparesAmong(hostAddressesOf(fleet), layout.nodes) } : host;

/** Lists the hosts in the order of the file. In a new cluster, node i starts on the i-th host. */
export const hostAddressesOf = ({ hosts }: Fleet): readonly HostAddress[] =>
  Object.entries(hosts).map(([host, listen]) => ({ host, address: addressIn(listen) }));

/** Returns the nodes that run on this host, or may move to it when another host is lost. */
export const nodesOn = (host: FleetHost | undefined, { nodes }: Pick<Layout, 'nodes'>): readonly LayoutNode[] => {
  const isSpare = host?.spares.some((spare) => spare.host === host.seat.host) === true;
  return nodes.filter(({ home }) => home === undefined || home.host === host?.seat.host || isSpare);
};

/** Returns the node with the address that it binds on this host. */
export const asBoundOn = (host: FleetHost | undefined, node: LayoutNode): LayoutNode =>
  host?.gossip.listenHost === undefined || node.home === undefined
    ? node
    : { ...node, home: { ...node.home, address: host.gossip.listenHost } };

/** Returns every URL at which a node may serve, including those on spare hosts. */
export const everyClientUrl = (host: FleetHost | undefined, { nodes }: Pick<Layout, 'nodes'>): readonly string[] =>
  possibleClientUrls(nodes, host?.spares ?? []);

/** Returns the components that may run on the host, and the proxies and sentinels of all components. @param host undefined without a fleet */
export function componentsOn(
  host: FleetHost | undefined,
  { components, fleet, instanceNames }: NamedFile,
): readonly ProcessComponent[] {
  if (host === undefined) return [...components, ...components.flatMap((each) => frontComponentsOf(each, undefined))];
  const { host: name, address } = host.seat;
  const number = Object.keys(fleet?.hosts ?? {}).indexOf(name) + 1;
  const asRecorded = (front: ProcessComponent): ProcessComponent => ({
    ...front,
    firstInstance: instanceNames?.names.find((each) => each.component === front.name && each.host === name)?.number ?? number,
  });
  return [
    ...components
      .filter(({ policy: { hosts = [name] } }) => hosts.includes(name))
      .map((each) => (each.policy.isOwned ? asRecorded(ownedOn(name, each)) : pinnedTo(name, each))),
    ...components.flatMap((each) => frontComponentsOf(each, { name, address, number }).map(asRecorded)),
    ...components.flatMap((each) => upstreamsComponentOf(each, name) ?? []),
  ];
}

/** Each of its hosts has a service of its own, which no lost quorum ends. */
const ownedOn = (host: string, component: ProcessComponent): ProcessComponent => ({
  ...component,
  policy: { ...component.policy, hosts: [host], whenCutOff: 'run' },
});

/** Each host of a database has one instance, which never moves. */
function pinnedTo(host: string, component: ProcessComponent): ProcessComponent {
  const peer = component.replication?.peers.find((each) => each.host === host);
  if (peer === undefined) return component;
  return {
    ...component,
    firstInstance: numberOf(peer.subject),
    ports: [peer.port],
    policy: { ...component.policy, hosts: [host] },
  };
}

/** Whether the component can run on one host only. */
export const isFixed = ({ policy: { hosts = [] } }: ProcessComponent): boolean => hosts.length < 2;
