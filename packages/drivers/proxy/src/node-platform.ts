// The platform of a proxy that runs as a process.
import { once } from 'node:events';
import { type FSWatcher, watch } from 'node:fs';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import { basename, dirname } from 'node:path';
import { join } from './join.js';
import type { ProxyPlatform } from './platform.js';
import type { Address } from './route-protocol.js';
import { askRoute, connectionUntil } from './route-watch.js';

/** Keep-alive packets end the connections of a peer that has vanished. */
const SOCKET_OPTIONS = { allowHalfOpen: true, noDelay: true, keepAlive: true, keepAliveInitialDelay: 30_000 } as const;

export const NODE_PLATFORM: ProxyPlatform = {
  clock: {
    now: () => performance.now(),
    wall: () => Date.now(),
    after: (delayMs, callback) => {
      const timer = setTimeout(callback, delayMs);
      return { cancel: () => clearTimeout(timer) };
    },
  },
  listen,
  connect: ({ address, port }) => connect({ host: address, port, ...SOCKET_OPTIONS }),
  join,
  openRoute: (route, until) => {
    const agent = connectionUntil(until);
    return (known) => askRoute(route, known, agent);
  },
  watchFile,
};

function watchFile(path: string, onChange: () => void): FSWatcher | undefined {
  try {
    return watch(dirname(path), (_, name) => name === basename(path) && onChange()).on('error', () => undefined);
  } catch {
    return undefined;
  }
}

async function listen(
  { address, port }: Address,
  accept: (client: Socket) => void,
  log: (line: string) => void,
): Promise<readonly Server[]> {
  const listenOn = async (host: string): Promise<Server> => {
    const server = createServer({ ...SOCKET_OPTIONS, pauseOnConnect: true }, accept);
    await once(server.listen({ host, port, backlog: 4096 }), 'listening');
    log(`listening on ${host} port ${port}`);
    return server.on('error', ({ message }) => log(`cannot accept a connection: ${message}`));
  };
  const own = await listenOn(address);
  // Several hosts that share a machine have an address of the loopback each.
  if (/^(127\.|(::1?|0\.0\.0\.0)$)/.test((own.address() as AddressInfo).address)) return [own];
  try {
    return [own, await listenOn('127.0.0.1')];
  } catch (error) {
    own.close();
    throw error;
  }
}
