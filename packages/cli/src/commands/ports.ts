// `reknit ports` lists the TCP ports on which the machines of a reknit.yaml listen, for a firewall.
import type { ReknitFile } from '@reknit/host/components';
import { completeSettings, hostAddressesOf, planLayout, readSettingsFile, withNodePerHost } from '@reknit/operations/cluster';
import { EXIT } from '../exit-codes.js';
import { jsonDocument } from '../output/json.js';
import { renderTable } from '../output/table.js';
import { createTerminal } from '../output/terminal.js';

interface PortUse {
  readonly port: number;
  readonly purpose: 'clients' | 'peers' | 'agents' | 'metrics' | 'component';
  readonly component?: string;
  /** The hosts that may listen on it. It is empty without a fleet. */
  readonly hosts: readonly string[];
}

const WORDS: Readonly<Record<PortUse['purpose'], readonly [what: string, from: string]>> = {
  clients: ["clients, and the member's metrics", 'clients, Prometheus, the other machines'],
  peers: ['replication', 'the other machines'],
  agents: ['agents', 'the other machines'],
  metrics: ["the agent's metrics", 'Prometheus'],
  component: ['a component', 'its clients'],
};

export async function ports({ file, json = false }: { readonly file: string; readonly json?: boolean }): Promise<number> {
  const read = await readSettingsFile(file, 'correct it first');
  const uses = merged(usesIn(read));
  const addresses = read.fleet === undefined ? [] : hostAddressesOf(read.fleet);
  if (json) {
    jsonDocument({ format: 1, ports: uses, hosts: addresses });
    return EXIT.ok;
  }
  const { line } = createTerminal();
  const rows = uses.map(({ port, purpose, component, hosts }) => [
    `${port}/tcp`,
    component ?? WORDS[purpose][0],
    hosts.join(', ') || 'this machine',
    hosts.length === 0 && purpose !== 'component' ? 'the loopback only' : WORDS[purpose][1],
  ]);
  for (const row of renderTable(['PORT', 'FOR', 'ON', 'FROM'], rows, '  ')) line(row);
  if (addresses.length > 0) line(`\n  The machines: ${addresses.map(({ host, address }) => `${host} ${address}`).join(', ')}`);
  return EXIT.ok;
}

function usesIn(file: ReknitFile): readonly PortUse[] {
  const { fleet, components, metricsPort } = file;
  return [
    ...usesOfNodes(file),
    ...Object.entries(fleet?.hosts ?? {}).map(
      ([host, address]): PortUse => ({ port: Number(address.split(':').at(-1)), purpose: 'agents', hosts: [host] }),
    ),
    ...(metricsPort === undefined
      ? []
      : [{ port: metricsPort, purpose: 'metrics', hosts: Object.keys(fleet?.hosts ?? {}) } as const]),
    ...components.flatMap(({ name, ports, policy: { hosts = [] } }) =>
      ports.map((port): PortUse => ({ port, purpose: 'component', component: name, hosts })),
    ),
  ];
}

/** A node that moves to a spare host takes its ports along. */
function usesOfNodes({ cluster, fleet }: ReknitFile): readonly PortUse[] {
  if (cluster === undefined) return [];
  const seats = fleet === undefined ? [] : hostAddressesOf(fleet);
  const planned = planLayout(completeSettings(cluster), 'cluster');
  const { nodes } = cluster.perHost ? withNodePerHost(planned, seats) : planned;
  return nodes.flatMap(({ clientPort, peerPort }, at): readonly PortUse[] => {
    const hosts = seats.filter((_, seat) => seat === at || seat >= nodes.length).map(({ host }) => host);
    return [
      { port: clientPort, purpose: 'clients', hosts },
      { port: peerPort, purpose: 'peers', hosts },
    ];
  });
}

/** Lists each use of a port once, with all its hosts, in the order of the ports. */
function merged(uses: readonly PortUse[]): readonly PortUse[] {
  const byUse = new Map<string, PortUse>();
  for (const use of uses) {
    const key = `${use.port} ${use.purpose}`;
    byUse.set(key, { ...use, hosts: [...(byUse.get(key)?.hosts ?? []), ...use.hosts] });
  }
  return [...byUse.values()].sort((a, b) => a.port - b.port);
}
