// Serves a site from memory on loopback. No request reaches the file system.
import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { extname } from 'node:path';
import type { Site } from './site.js';

const TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.svg': 'image/svg+xml',
};

const HEADERS = {
  'Content-Security-Policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  'X-Content-Type-Options': 'nosniff',
  'Referrer-Policy': 'no-referrer',
  'Cache-Control': 'no-cache',
  Allow: 'GET, HEAD',
};

/** Any port is accepted, because a tunnel may forward another one. */
const LOOPBACK = /^(127\.0\.0\.1|localhost|\[::1\])(:\d{1,5})?$/i;

export interface LabServer {
  readonly url: string;
  close(): Promise<void>;
}

export async function serveSite(site: Site, port: number): Promise<LabServer> {
  const server = createServer((request, response) => {
    const { status, body, type = 'text/plain; charset=utf-8' } = answer(site, request);
    response.writeHead(status, { ...HEADERS, 'Content-Type': type, 'Content-Length': Buffer.byteLength(body) }).end(body);
  });
  await once(server.listen(port, '127.0.0.1'), 'listening');
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/`,
    async close() {
      server.close().closeAllConnections();
      await once(server, 'close');
    },
  };
}

interface Answer {
  readonly status: number;
  readonly body: Buffer | string;
  readonly type?: string;
}

function answer(site: Site, { method, url = '', headers: { host = '', origin } }: IncomingMessage): Answer {
  if (!LOOPBACK.test(host) || (origin !== undefined && origin !== `http://${host}`))
    return { status: 403, body: 'The lab answers only at 127.0.0.1 and localhost. To publish it, use  reknit lab --out DIR\n' };
  if (method !== 'GET' && method !== 'HEAD') return { status: 405, body: 'The lab answers only GET and HEAD.\n' };
  const name = url.split('?')[0]!.slice(1) || 'index.html';
  const body = site.get(name);
  if (body === undefined) return { status: 404, body: 'The lab has no such file.\n' };
  return { status: 200, body, type: TYPES[extname(name)] ?? 'application/octet-stream' };
}
