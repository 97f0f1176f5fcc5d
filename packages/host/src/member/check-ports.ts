// Checks the ports before anything is written, so that a member which cannot listen leaves no half-made data directory behind.
import { createServer } from 'node:net';
import { StartError } from '@reknit/store';
import { splitUrl } from './flags/flag-values.js';
import type { MemberSettings } from './flags/settings.js';

/** Rejects with StartError for the first TCP address that cannot be bound. */
export async function checkPorts({ listeners, membership }: MemberSettings): Promise<void> {
  await checkBindable(listeners.clientUrls, 'clients', '--listen-client-urls');
  await checkBindable(listeners.httpUrls, 'HTTP clients', '--listen-client-http-urls');
  await checkBindable(listeners.metricsUrls, 'metrics', '--listen-metrics-urls');
  await checkBindable(Object.values(listeners.keyspaceUrls).flat(), 'a keyspace', '--listen-keyspace');
  await checkBindable(membership.listenPeerUrls, 'peers', '--listen-peer-urls');
}

async function checkBindable(urls: readonly string[], purpose: string, flag: string): Promise<void> {
  for (const { transport, address } of urls.map(splitUrl)) {
    const error = transport === 'tcp' ? await tryToBind(address) : undefined;
    if (error === undefined) continue;
    if (error.code === 'EACCES')
      throw new StartError(
        'address-in-use',
        `cannot listen for ${purpose} on ${address}: this user may not listen on that port`,
        `choose a port above 1023 with ${flag}, or grant Reknit CAP_NET_BIND_SERVICE`,
      );
    const inUse = error.code === 'EADDRINUSE';
    throw new StartError(
      'address-in-use',
      `cannot listen for ${purpose} on ${address}: ${inUse ? `${address} is already in use` : error.message}`,
      inUse ? `stop the process that uses it, or choose another with ${flag}` : `choose an address of this host with ${flag}`,
    );
  }
}

function tryToBind(address: string): Promise<NodeJS.ErrnoException | undefined> {
  const at = address.lastIndexOf(':');
  const host = address.slice(0, at).replace(/^\[(.*)\]$/, '$1');
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', resolve);
    server.listen({ host, port: Number(address.slice(at + 1)), exclusive: true }, () => server.close(() => resolve(undefined)));
  });
}
