// Serves the agent's `/metrics` on a port of its own. Healing matters more than metrics, so if the port is taken
// the agent uses another one.

import http from 'node:http';
import http2 from 'node:http2';
import net, { type AddressInfo } from 'node:net';
import { messageOf } from '@reknit/base';
import type { Tls } from '@reknit/runtime/node';
import type { MetricsText } from './agent-metrics.js';

export interface MetricsServer {
  /** The URL as `http://127.0.0.1:PORT/metrics`, or undefined if no port could be bound. */
  readonly url: string | undefined;
  close(): void;
}

export interface MetricsServerOptions {
  /** The `host:port` addresses in order of preference. If all are taken, any free port is used. */
  readonly wanted: readonly string[];
  readonly render: () => Promise<MetricsText>;
  /** With it the metrics are served over TLS. */
  readonly secure?: Tls['secure'] | undefined;
}

/** This is enough for the scrapers of one machine. */
const CONNECTIONS_MAX = 16;
/** A silent connection gives up its place after this. */
const IDLE_MS_MAX = 60_000;
const ANY_PORT = '127.0.0.1:0';

export async function startMetricsServer({ wanted, render, secure }: MetricsServerOptions): Promise<MetricsServer> {
  const web = http.createServer((request, response) => void answer(request, response, render));
  // TLS offers HTTP/2 as well, and Prometheus and curl choose it.
  const web2 = http2.createServer((request, response) => void answer(request, response, render));
  const sockets = new Set<net.Socket>();
  const server = net.createServer({ noDelay: true }, (socket) => {
    sockets.add(socket.once('close', () => sockets.delete(socket)));
    if (secure === undefined) web.emit('connection', socket);
    else secure(socket, (ready) => (ready.alpnProtocol === 'h2' ? web2 : web).emit('connection', ready));
  });
  web.setTimeout(IDLE_MS_MAX);
  web2.setTimeout(IDLE_MS_MAX);
  server.maxConnections = CONNECTIONS_MAX;
  server.unref();
  const close = (): void => {
    server.close();
    for (const socket of sockets) socket.destroy();
  };
  for (const address of [...wanted, ANY_PORT]) {
    if (await listens(server, address)) return { url: urlOf(server, secure === undefined ? 'http' : 'https'), close };
  }
  return { url: undefined, close };
}

function listens(server: net.Server, address: string): Promise<boolean> {
  const [, host = '', port] = /^(.*):(\d+)$/.exec(address) ?? [];
  return new Promise((resolve) => {
    const onError = (): void => resolve(false);
    server.once('error', onError);
    server.listen({ host: host.replace(/^\[|\]$/g, ''), port: Number(port), exclusive: true }, () => {
      server.off('error', onError);
      resolve(true);
    });
  });
}

function urlOf(server: net.Server, scheme: string): string {
  // A server that listens on TCP has such an address.
  const { address, port, family } = server.address() as AddressInfo;
  return `${scheme}://${family === 'IPv6' ? `[${address}]` : address}:${port}/metrics`;
}

async function answer(
  { method, url = '' }: http.IncomingMessage | http2.Http2ServerRequest,
  response: { writeHead(status: number, headers: Record<string, string>): { end(body: string): unknown } },
  render: () => Promise<MetricsText>,
): Promise<void> {
  const path = url.split('?')[0];
  if (path !== '/metrics' || (method !== 'GET' && method !== 'HEAD')) {
    response.writeHead(404, { 'content-type': 'text/plain' }).end('the agent serves GET /metrics\n');
    return;
  }
  try {
    const { contentType, text } = await render();
    response.writeHead(200, { 'content-type': contentType }).end(method === 'HEAD' ? '' : text);
  } catch (error) {
    response.writeHead(500, { 'content-type': 'text/plain' }).end(`${messageOf(error)}\n`);
  }
}
