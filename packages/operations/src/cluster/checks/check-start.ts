// Gives the configuration that `up` would write to the readers of the agent and of the members, and looks at the addresses on
// which they would listen. Nothing is written, and no declared port is bound.
import { createServer } from 'node:net';
import { type AgentConfig, parseAgentConfig } from '@reknit/host/agent';
import { invalidError, systemReason } from '../../common/operation-error.js';
import type { FleetHost } from '../layout/fleet-host.js';
import { configuredKeyspacePorts, keyspaceListeners } from '../layout/keyspace-ports.js';
import { type Layout, portIn } from '../layout/layout.js';

/** Returns a sentence for each node that would refuse to start. Rejects with AgentError or OperationError if the agent would. */
export async function startRefusals(config: AgentConfig): Promise<readonly string[]> {
  if (config.nodes.length + (config.components?.length ?? 0) === 0 && config.gossip === undefined)
    throw invalidError('nothing is declared for this host', 'add a component, or  cluster:');
  const { nodes } = parseAgentConfig(JSON.stringify(config));
  if (nodes.length === 0) return [];
  const { whyStartIsRefused } = await import('@reknit/host/member');
  const refusals: string[] = [];
  for (const { name, args } of nodes) {
    // A new directory has no secret yet, and an existing one is checked by itself.
    const refusal = await whyStartIsRefused(args.filter((word) => word.startsWith('--') && !word.startsWith('--secret-file=')));
    if (refusal !== undefined) refusals.push(`node ${name} would not start: ${refusal}`);
  }
  return refusals;
}

/** Rejects with OperationError unless this machine can listen at its address in the fleet. The kernel picks the port of the trial. */
export function requireOwnAddress({ seat, gossip: { host, listenHost } }: FleetHost): Promise<void> {
  const [address, field] = listenHost === undefined ? [seat.address, 'fleet.hosts'] : [listenHost, 'fleet.listen'];
  return new Promise((resolve, reject) => {
    const server = createServer().once('error', (error) => {
      const cause = `this machine cannot listen at ${address}, the address of host ${host} (${systemReason(error)})`;
      reject(invalidError(cause, `correct it under  ${field} , or name this machine with --host`));
    });
    server.listen({ port: 0, host: address.replace(/^\[|\]$/g, '') }, () => server.close(() => resolve()));
  });
}

/** Returns a sentence for each port that two listeners of this host would need. */
export function sharedPorts(config: AgentConfig, layout: Layout): readonly string[] {
  const { nodes, components = [], gossip, metricsListen } = config;
  const here = layout.nodes.filter((node) => nodes.some(({ name }) => name === node.name));
  const listeners: readonly { readonly owner: string; readonly port: number }[] = [
    ...components.flatMap(({ name, ports }) => [...new Set(ports)].map((port) => ({ owner: name, port }))),
    ...(metricsListen === undefined ? [] : [{ owner: 'metrics', port: portIn(metricsListen) }]),
    ...(gossip === undefined ? [] : [{ owner: `the agent of ${gossip.host}`, port: portIn(gossip.listen) }]),
    ...here.flatMap(({ name, clientPort, peerPort }) => [clientPort, peerPort].map((port) => ({ owner: `node ${name}`, port }))),
    ...here
      .flatMap((node) => keyspaceListeners(layout, node, configuredKeyspacePorts(config, layout)))
      .map(({ keyspace, port }) => ({ owner: `keyspace ${keyspace}`, port })),
  ];
  const owners = new Map<number, string>();
  return listeners.flatMap(({ owner, port }) => {
    const earlier = owners.get(port);
    owners.set(port, owner);
    return earlier === undefined ? [] : [`${earlier} and ${owner} both have port ${port}; give one of them another port`];
  });
}
