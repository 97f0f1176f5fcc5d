// Debian's nginx in front of an upstream file, and 50 requests a second for it.
import { get } from 'node:http';
import { atEnd } from './scratch.js';

const REQUEST_EVERY_MS = 20;
const REQUEST_TIMEOUT_MS = 5000;

/** It reads nginx.conf of its working directory. */
export const NGINX = ['/usr/sbin/nginx', '-e', 'stderr', '-p', '.', '-c', 'nginx.conf'] as const;

export const nginxConfig = (listen: string, upstreamFile: string, settings = ''): string => `
daemon off; pid nginx.pid; events {}
http {
  access_log off; ${['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((kind) => `${kind}_temp_path ${kind};`).join(' ')}
  upstream web { include ${upstreamFile}; }
  server { listen ${listen}; location / { proxy_pass http://web; ${settings} } }
}`;

/** Resolves with the failure, if it gets no 200 in time. */
const request = (url: string): Promise<string | undefined> =>
  new Promise((resolve) => {
    const fail = (cause: unknown): void => resolve(`${new Date().toISOString()} ${url}: ${cause}`);
    get(url, { agent: false, signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS) }, (response) => {
      response.toArray().then(() => (response.statusCode === 200 ? resolve(undefined) : fail(response.statusCode)), fail);
    }).on('error', fail);
  });

/** The URLs take turns. The rate is fixed, so that requests that hang do not slow it down. */
export function startLoad(urls: () => readonly string[]): { stop(): Promise<{ sent: number; failures: readonly string[] }> } {
  const requests: Promise<string | undefined>[] = [];
  const timer = setInterval(() => requests.push(request(urls()[requests.length % urls().length]!)), REQUEST_EVERY_MS);
  atEnd(() => clearInterval(timer));
  return {
    stop: async () => {
      clearInterval(timer);
      return { sent: requests.length, failures: (await Promise.all(requests)).filter((each) => each !== undefined) };
    },
  };
}
