// Finds out beforehand whether a proxy or a sentinel could listen on this machine, so that no working one is stopped in vain.
import { once } from 'node:events';
import { createServer, isIPv4 } from 'node:net';
import { messageOf } from '@reknit/base';
import type { ProcessComponent } from '@reknit/kinds';
import { ADDRESS_VARIABLE } from '@reknit/kinds';
import { listenersOn } from '@reknit/linux';
import { isFront } from './proxy-component.js';

/** By default only root may listen below this port. */
const FIRST_UNPRIVILEGED_PORT = 1024;

/**
 * Returns the cause and the cure. It is undefined for other components, whose addresses are not known.
 * @param present what runs under this name now
 */
export async function listenObstacle(next: ProcessComponent, present?: ProcessComponent): Promise<string | undefined> {
  const [host, [port]] = [next.env[ADDRESS_VARIABLE], next.ports];
  if (!isFront(next) || host === undefined || port === undefined) return undefined;
  const isPrivileged = port < FIRST_UNPRIVILEGED_PORT && process.geteuid?.() !== 0;
  // Another port is not bound, because its owner may be about to take it.
  const error = await tryListening(host, isPrivileged ? port : 0);
  if (error?.code === 'EACCES')
    return `this user may not listen on port ${port}; choose a port from ${FIRST_UNPRIVILEGED_PORT} up, or lower net.ipv4.ip_unprivileged_port_start`;
  if (error !== undefined && error.code !== 'EADDRINUSE')
    return `this machine cannot listen at ${host} (${error.code ?? messageOf(error)}); name an address that  ip address  shows, or behind NAT write  listen: 0.0.0.0`;
  const old = present?.ports[0] === port ? present.env[ADDRESS_VARIABLE] : undefined;
  if (old === undefined) return undefined;
  const own = socketsAt(old, port);
  return socketsAt(host, port).every((socket) => own.includes(socket))
    ? undefined
    : `another process listens on port ${port} at an address that ${host} includes; stop it, or choose another port or address`;
}

/** Beyond the loopback a proxy listens on 127.0.0.1 too. The listeners of IPv6 count for every address. */
function socketsAt(host: string, port: number): readonly string[] {
  if (host === '0.0.0.0' || host === '::') return listenersOn(port);
  const addresses = [...(isIPv4(host) ? [host] : []), ...(host.startsWith('127.') ? [] : ['127.0.0.1'])];
  return addresses.flatMap((address) => listenersOn(port, `${address}:${port}`));
}

async function tryListening(host: string, port: number): Promise<NodeJS.ErrnoException | undefined> {
  const server = createServer((socket) => socket.destroy());
  try {
    await once(server.listen({ host, port }), 'listening');
    await once(server.close(), 'close');
    return undefined;
  } catch (error) {
    return error as NodeJS.ErrnoException;
  }
}
