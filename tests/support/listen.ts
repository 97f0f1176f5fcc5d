import { once } from 'node:events';
import type { AddressInfo, Server } from 'node:net';
import { atEnd } from './scratch.js';

/** Resolves to the port that the kernel has chosen. `atEnd` closes the server. */
export async function listenOnLoopback(server: Server & { closeAllConnections?(): void }): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  atEnd(() => {
    // An HTTP/2 server does not return itself from `close`.
    server.close();
    server.closeAllConnections?.();
  });
  return (server.address() as AddressInfo).port;
}
