// Sends a request to a service that may lie outside the own network. Probes and peers do not use this, and stay direct.
import type { OutboundRequest } from './outbound-request.js';
import type { ProxiedServer } from './proxied-server.js';
import { type Environment, proxyFor } from './proxy-variables.js';

/** Redirects can lead to any number of servers. */
const SERVERS_MAX = 100;
const servers: Map<string, ProxiedServer> = new Map();

const mayFetchUseProxy = (): boolean =>
  ['http_proxy', 'HTTP_PROXY', 'https_proxy', 'HTTPS_PROXY'].some((name) => process.env[name]);

/** Works like `fetch`, but obeys the proxy variables and follows no redirect. @throws NoRouteError, or as `fetch` does */
export async function fetchOutbound(
  url: URL,
  request: OutboundRequest,
  environment: Environment = process.env,
): Promise<Response> {
  const proxy = proxyFor(url, environment);
  if (proxy === undefined && mayFetchUseProxy()) return await (await import('./fetch-directly.js')).fetchDirectly(url, request);
  if (proxy === undefined) return await fetch(url, { ...request, body: request.body ?? null, redirect: 'manual' });
  const { ProxiedServer } = await import('./proxied-server.js');
  const key = JSON.stringify([url.origin, proxy]);
  const server = servers.get(key) ?? new ProxiedServer(url, proxy);
  if (servers.size >= SERVERS_MAX) servers.clear();
  servers.set(key, server);
  return await server.fetch(url, request);
}
