// Serves a keyspace on URLs of its own, for etcd clients that cannot send metadata.
import type { ServerStatistics } from '@reknit/grpc';
import type { BoundGrpcServer } from '@reknit/grpc/node';
import { keyspaceServices, StartError } from '@reknit/store';
import { type ClientServerOptions, createClientServer } from './client-listeners.js';
import type { KeyspaceUrls } from './flags/settings.js';

/** Returns a server that listens, counts and closes for `main` and for each keyspace. */
export function withKeyspaceListeners(main: BoundGrpcServer, options: ClientServerOptions, urls: KeyspaceUrls): BoundGrpcServer {
  const servers = Object.entries(urls).map(([keyspace, clientUrls]) => ({
    keyspace,
    server: createClientServer({
      ...options,
      // With --listen-client-http-urls, the operator has asked for client URLs without the gateway.
      settings: { ...options.settings, clientUrls, httpUrls: [], metricsUrls: [], gateway: servesGateway(options) },
      services: keyspaceServices(options.services, keyspace),
      sharedCounters: main.methodCounters(),
    }),
  }));
  const all = [main, ...servers.map(({ server }) => server)];
  const sum = (field: keyof ServerStatistics): number => all.reduce((total, server) => total + server.statistics()[field], 0);
  return {
    get boundAddresses() {
      return main.boundAddresses;
    },
    async listen() {
      await main.listen();
      for (const { keyspace, server } of servers) {
        await server.listen().catch((cause: Error) => {
          const cure = 'end the process that holds it, or choose another with --listen-keyspace';
          throw new StartError('address-in-use', `cannot listen for keyspace ${keyspace}: ${cause.message}`, cure, { cause });
        });
      }
    },
    methodCounters: () => main.methodCounters(),
    statistics: () => ({
      connections: sum('connections'),
      openCalls: sum('openCalls'),
      receivedBytes: sum('receivedBytes'),
      sentBytes: sum('sentBytes'),
    }),
    close: async (graceMs) => void (await Promise.all(all.map((server) => server.close(graceMs)))),
  };
}

const servesGateway = ({ settings: { gateway = true, httpUrls = [] } }: ClientServerOptions): boolean =>
  gateway && httpUrls.length === 0;
