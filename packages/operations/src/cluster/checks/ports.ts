// Checks whether ports are free.
import { createServer } from 'node:net';
import { ADDRESS_VARIABLE, isStartedByAgent, type ProcessComponent } from '@reknit/kinds';
import { instantiate } from '@reknit/launch';
import { describeTakenPort, holderOf, listenersOn } from '@reknit/linux';
import { listenObstacle } from '@reknit/proxy';
import { OperationError } from '../../common/operation-error.js';
import { isFixed } from '../layout/fleet-host.js';
import type { KeyspaceListener } from '../layout/keyspace-ports.js';
import type { Layout } from '../layout/layout.js';

const HOST = '127.0.0.1';

export const isFree = async (port: number, host?: string): Promise<boolean> => (await bindFailure(port, host)) === undefined;

function bindFailure(port: number, host: string = HOST): Promise<NodeJS.ErrnoException | undefined> {
  return new Promise((resolve) => {
    const server = createServer();
    // The member itself reports an address that this machine does not have.
    server.once('error', (error: NodeJS.ErrnoException) =>
      resolve(host === HOST || error.code === 'EADDRINUSE' ? error : undefined),
    );
    server.listen({ port, host: host.replace(/^\[|\]$/g, ''), exclusive: true }, () => server.close(() => resolve(undefined)));
  });
}

/**
 * Explains a failure to listen. Returns undefined if the port is in use.
 * @param choice how to choose the port, as in "give web"
 */
function unusable(port: number, failure: NodeJS.ErrnoException, choice: string): OperationError | undefined {
  if (failure.code === 'EADDRINUSE') return undefined;
  if (failure.code === 'EACCES')
    return new OperationError(
      `this user may not listen on port ${port}`,
      `${choice} a port above 1023, or grant Reknit CAP_NET_BIND_SERVICE, or lower net.ipv4.ip_unprivileged_port_start`,
    );
  return new OperationError(
    `this machine cannot listen on ${HOST}:${port} (${failure.code ?? failure.message})`,
    failure.code === 'EADDRNOTAVAIL'
      ? 'bring the loopback interface up with  ip link set lo up'
      : 'remove that cause, and try again',
  );
}

/** @param ours the names of nodes that already run and hold their own ports */
export async function requireFreePorts(
  layout: Pick<Layout, 'nodes'>,
  ours: ReadonlySet<string>,
  cure: string = 'stop that process, or use other ports with --client-port (and --data for another cluster)',
): Promise<void> {
  for (const { clientPort, peerPort, home } of layout.nodes.filter((node) => !ours.has(node.name)))
    for (const port of [clientPort, peerPort]) {
      const failure = await bindFailure(port, home?.address);
      if (failure !== undefined) throw unusable(port, failure, 'give the store') ?? inUse(port, cure);
    }
}

export async function requireFreeForKeyspaces(
  listeners: readonly KeyspaceListener[],
  address: string | undefined,
): Promise<void> {
  for (const { keyspace, port } of listeners) {
    const failure = await bindFailure(port, address);
    const field = `cluster.keyspaces.${keyspace}.clientPort`;
    if (failure !== undefined)
      throw unusable(port, failure, `set  ${field}  to`) ?? inUse(port, `stop that process, or choose another  ${field}`);
  }
}

/** @param isOurs whether a process is one that an earlier agent of this directory started */
export async function requireFreeForComponents(
  components: readonly ProcessComponent[],
  isOurs: (pid: number) => boolean,
): Promise<void> {
  // It is not known yet which of the movable components will run here.
  for (const component of components.filter((each) => isFixed(each) && isStartedByAgent(each))) {
    const { name, instances, ports } = component;
    for (const port of ports.slice(0, instances)) {
      const address = addressOf(component);
      const failure = await bindFailure(port, address);
      if (failure === undefined) continue;
      const holder = holderOf(port, address && `${address}:${port}`);
      if (holder === undefined || !isOurs(holder.pid))
        throw (
          unusable(port, failure, `give ${name}`) ??
          inUse(port, `${name} needs it: stop that process, or give ${name} other ports`, address)
        );
    }
  }
}

/** @throws OperationError if it is a proxy that could not listen */
export async function requireListenable(component: ProcessComponent): Promise<void> {
  const obstacle = await listenObstacle(component);
  if (obstacle !== undefined) throw new OperationError(`cannot run ${component.name}: ${obstacle}`, 'then try again');
}

/** It is known only for a database and its proxy. Hosts that share a machine use the same ports at different addresses. */
const addressOf = (component: ProcessComponent): string | undefined =>
  instantiate(component, { instance: 1, port: undefined }).env[ADDRESS_VARIABLE];

export function inUse(port: number, cure: string, host?: string): OperationError {
  return new OperationError(describeTakenPort(port, host && `${host}:${port}`), cure);
}

/** The first base, `step` ports or more apart, at which every port of the layout is free. */
export async function freeBlock(first: number, count: number, portStep: number): Promise<number> {
  const width = count * portStep;
  for (let base = first; base + width < 65_536; base += Math.ceil(width / 100) * 100) {
    if (await areFree(base, count, portStep)) return base;
  }
  throw new OperationError(`no block of free ports from ${first} up`, 'name a free one with --client-port');
}

async function areFree(base: number, count: number, portStep: number): Promise<boolean> {
  for (let at = 0; at < count; at++) {
    const port = base + at * portStep;
    if (!(await isFree(port)) || !(await isFree(port + 1))) return false;
  }
  return true;
}

export const isListenedOn = (port: number, address?: string): boolean => listenersOn(port, address).length > 0;
