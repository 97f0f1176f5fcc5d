// Sends a request past any proxy. With NODE_USE_ENV_PROXY, `fetch` and the global agents obey the proxy variables by rules of their
// own, which know neither subnets nor the loopback.
import http from 'node:http';
import https from 'node:https';
import type { OutboundRequest } from './outbound-request.js';
import { responseOf } from './response-of.js';

/** Many servers close an idle connection after five seconds. */
const POOL: http.AgentOptions = { keepAlive: true, timeout: 4000 };
const PLAIN: http.Agent = new http.Agent(POOL);
const SECURE: https.Agent = new https.Agent(POOL);

export function fetchDirectly(url: URL, { method, body, signal, ...given }: OutboundRequest): Promise<Response> {
  const [{ request }, agent] = url.protocol === 'https:' ? [https, SECURE] : [http, PLAIN];
  const headers = { 'user-agent': 'node', ...Object.fromEntries(new Headers(given.headers)) };
  return new Promise<http.IncomingMessage>((resolve, reject) =>
    request(url, { agent, method, headers, signal }, resolve)
      .on('error', (cause) => reject(new Error('the request failed', { cause })))
      .end(body),
  ).then(responseOf);
}
