// A server for which a proxy is set. Many machines set one for the internet and forget their own network in NO_PROXY, so both
// routes are tried. The second is taken only if the first gave no connection, and so no request is sent twice.
import { Agent, type IncomingMessage, request } from 'node:http';
import type { Socket } from 'node:net';
import type { Millis } from '@reknit/base';
import { connectDirectly, connectThrough, proxyAuthorization } from './connections.js';
import { NoRouteError, type OutboundRequest } from './outbound-request.js';
import type { ProxySetting } from './proxy-variables.js';
import { responseOf } from './response-of.js';

/** A firewall may drop the packets, and a page has ten seconds for both routes. */
const CONNECT_MS_MAX: Millis = 4000;
/** Many servers close an idle connection after five seconds. */
const IDLE_MS_MAX: Millis = 4000;
/** A proxy that has failed is passed over for this long, so that not every request waits for it. */
const BYPASS_MS: Millis = 60_000;

/** Its message is a code, because other texts may repeat the URL. */
class ConnectError extends Error {}

interface Route {
  readonly name: string;
  readonly agent: Agent;
  /** The proxy that reads the request, which it cannot in a tunnel. */
  readonly reader?: URL | undefined;
}

export class ProxiedServer {
  readonly #variable: string;
  /** The one that has worked last comes first. */
  #routes: readonly Route[];
  readonly #usualRoutes: readonly Route[];
  readonly #proxied: Route;
  #proxyFailure: { readonly code: string; readonly at: Millis } | undefined;

  constructor(server: URL, { variable, url: proxy }: ProxySetting) {
    const isPlain = server.protocol === 'http:';
    const direct: Route = { name: 'directly', agent: agentWith((signal) => connectDirectly(server, signal)) };
    const proxied: Route = {
      name: `through the proxy in ${variable}`,
      reader: isPlain ? proxy : undefined,
      agent: agentWith(async (signal) => {
        if (proxy === undefined) throw Object.assign(new Error(variable), { code: 'expected a URL such as http://proxy:3128' });
        return await connectThrough(proxy, server, signal);
      }),
    };
    this.#variable = variable;
    // Without TLS, a proxy's refusal looks like an answer of the server, and the direct route would never be tried.
    this.#routes = isPlain ? [direct, proxied] : [proxied, direct];
    this.#usualRoutes = this.#routes;
    this.#proxied = proxied;
  }

  async fetch(url: URL, outbound: OutboundRequest): Promise<Response> {
    const failures: string[] = [];
    this.#forgetOldFailure();
    for (const route of this.#routes) {
      try {
        const response = responseOf(await send(route, url, outbound));
        const others = this.#routes.filter((each) => each !== route);
        this.#routes = route.reader !== undefined && !response.ok ? [...others, route] : [route, ...others];
        this.#noteUse(route, outbound);
        return response;
      } catch (cause) {
        if (!(cause instanceof ConnectError)) throw new Error('the request failed', { cause });
        if (route === this.#proxied) this.#proxyFailure = { code: cause.message, at: performance.now() };
        failures.push(`${route.name} (${cause.message})`);
      }
    }
    const cure = /CERT|SIGNATURE/.test(failures.join())
      ? 'renew the certificate, or name its authority in NODE_EXTRA_CA_CERTS'
      : `check the address and the password in ${this.#variable}, and that the proxy allows this server`;
    throw new NoRouteError(`there is no connection ${failures.join(' or ')}; ${cure}`);
  }

  #forgetOldFailure(): void {
    if (this.#proxyFailure === undefined || performance.now() - this.#proxyFailure.at < BYPASS_MS) return;
    this.#proxyFailure = undefined;
    this.#routes = this.#usualRoutes;
  }

  #noteUse(route: Route, { onBypass }: OutboundRequest): void {
    if (route === this.#proxied) this.#proxyFailure = undefined;
    if (this.#proxyFailure === undefined) return;
    const cause = `the proxy in ${this.#variable} has failed (${this.#proxyFailure.code})`;
    onBypass?.(`it was reached directly, because ${cause}; check the proxy, or add the server to NO_PROXY`);
  }
}

function agentWith(open: (signal: AbortSignal) => Promise<Socket>): Agent {
  const createConnection = (_options: unknown, done: (error: Error | null, socket?: Socket) => void): void => {
    const signal = AbortSignal.timeout(CONNECT_MS_MAX);
    open(signal).then(
      (socket) => done(null, socket),
      ({ code = 'failed' }: NodeJS.ErrnoException) => done(new ConnectError(signal.aborted ? 'no answer' : code)),
    );
  };
  return Object.assign(new Agent({ keepAlive: true, timeout: IDLE_MS_MAX }), { createConnection });
}

function send({ agent, reader }: Route, url: URL, { method, body, signal, ...given }: OutboundRequest): Promise<IncomingMessage> {
  const path = `${reader === undefined ? '' : url.origin}${url.pathname}${url.search}`;
  const own = Object.fromEntries(new Headers(given.headers));
  const headers = { 'user-agent': 'node', ...own, host: url.host, ...(reader && proxyAuthorization(reader)) };
  const unlessDenied = (answer: IncomingMessage): IncomingMessage => {
    // Some proxies ask for their password with 401, which would be taken for the server's answer.
    if (
      reader === undefined ||
      !(answer.statusCode === 407 || (answer.statusCode === 401 && /proxy/i.test(`${answer.headers.server}`)))
    )
      return answer;
    answer.destroy();
    throw new ConnectError(`status ${answer.statusCode}`);
  };
  return new Promise<IncomingMessage>((resolve, reject) =>
    request({ agent, method, path, headers, signal }, resolve).on('error', reject).end(body),
  ).then(unlessDenied);
}
