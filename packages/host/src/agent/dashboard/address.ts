// Chooses where the dashboard listens. It has the weakest claim to a port, so it avoids every port that something else may need.
import type { ProcessComponent } from '@reknit/kinds';
import type { AgentConfig } from '../agent-config.js';

/** It is far from 7400, the usual port of a fleet's agents. */
const PORT_DEFAULT = 7470;
/** This many deployments of one machine get a port that is easy to remember. */
const USUAL_PORTS = 10;
const ANY_PORT = 0;

/** Other machines reach the dashboard of a fleet's host only with TLS, and only if a port was asked for. */
export const listenHostOf = ({
  tls,
  gossip,
  dashboard,
}: AgentConfig): { readonly host: string; readonly tls?: AgentConfig['tls'] } =>
  tls === undefined || gossip === undefined || dashboard?.port === undefined
    ? { host: '127.0.0.1' }
    : { host: gossip.listen.replace(/:\d+$/, ''), tls };

/** Returns the ports of all agents, members and components, whether or not they listen now. */
export function reservedPorts(config: AgentConfig, components: readonly Pick<ProcessComponent, 'ports'>[]): ReadonlySet<number> {
  const { nodes, clientEndpoints, gossip, metricsListen, store } = config;
  const addresses = [
    ...nodes.flatMap(({ clientUrl, args }) => [clientUrl, ...args]),
    ...clientEndpoints,
    ...(store?.endpoints ?? []),
    ...(gossip === undefined ? [] : [gossip.listen, ...gossip.seeds]),
    metricsListen ?? '',
  ];
  const named = addresses.flatMap((text) => [...text.matchAll(/:(\d{1,5})\b/g)].map(([, port]) => Number(port)));
  return new Set([...named, ...components.flatMap(({ ports }) => ports)].filter((port) => port !== ANY_PORT));
}

/** @param preferred the port that was asked for, and then that of the last agent, which open pages know */
export function portsToTry(preferred: readonly (number | undefined)[], reserved: ReadonlySet<number>): readonly number[] {
  const usual = Array.from({ length: USUAL_PORTS }, (_, at) => PORT_DEFAULT + at);
  const free = [...preferred, ...usual].filter((port) => port !== undefined).filter((port) => !reserved.has(port));
  // The kernel's choice may be reserved too, so it gets several turns.
  return [...new Set(free), ANY_PORT, ANY_PORT, ANY_PORT];
}
