// Serves `GET /primary/NAME` for load balancers and proxies: 200 only while an instance of this agent is the serving primary.
// `GET /replica/NAME` answers 200 while one is a replica that can serve reads, and with `?lag=SIZE` only within that lag.
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { backOffMs, type Millis } from '@reknit/base';
import { say } from '@reknit/base/codes';
import { parseBytes, subjectsOf } from '@reknit/config';
import type { ReadableReplica } from '@reknit/engine';
import type { Notice } from '@reknit/health';
import type { ProcessComponent } from '@reknit/kinds';
import { type PrimaryAddress, ROUTE_WAIT_MS, waitValueOf } from '@reknit/proxy';
import type { Clock, Timer } from '@reknit/runtime';

export interface Primaries {
  primaryOf(component: string): PrimaryAddress | undefined;
  replicasOf(component: string): readonly ReadableReplica[];
  /** @returns a function that ends the watch */
  watchPrimaries(listener: () => void): () => void;
}

export interface RouteOptions {
  readonly primaries: Primaries;
  readonly clock: Pick<Clock, 'after'>;
  readonly report: (notice: Notice) => void;
}

interface Place {
  readonly component: string;
  readonly subject: string;
  readonly address: string;
  readonly port: number;
}

/** Each proxy keeps one connection, and each sentinel two. The limit protects the agent's file descriptors. */
const CONNECTIONS_MAX = 256;
const IDLE_MS_MAX: Millis = 10_000;
const RETRY_MS = { first: 100, max: 10_000 };
/** The previous agent may still be exiting, so the first failures are not reported. */
const REPORT_AT_FAILURE = 4;

export class PrimaryRoutes {
  readonly #options: RouteOptions;
  readonly #routes: Map<string, Route> = new Map();

  constructor(options: RouteOptions) {
    this.#options = options;
  }

  /** Routes that stay the same keep their connections. */
  declare(components: readonly ProcessComponent[]): void {
    const wanted = new Map(components.flatMap(placeOf).map((place) => [JSON.stringify(place), place]));
    for (const [key, route] of this.#routes) {
      if (wanted.has(key)) continue;
      route.close();
      this.#routes.delete(key);
    }
    for (const [key, place] of wanted) if (!this.#routes.has(key)) this.#routes.set(key, new Route(place, this.#options));
  }

  close(): void {
    this.declare([]);
  }
}

function placeOf(component: ProcessComponent): readonly Place[] {
  const { routePort: port, peers = [] } = component.replication ?? {};
  const own = peers.find(({ subject }) => subjectsOf(component).includes(subject));
  if (port === undefined || own === undefined) return [];
  return [{ component: component.name, subject: own.subject, address: own.address, port }];
}

class Route {
  readonly #place: Place;
  readonly #options: RouteOptions;
  readonly #server: Server = createServer({ noDelay: true }, (request, response) => this.#serve(request, response));
  /** Each is called when the primary may have changed. */
  readonly #waiting: Set<() => void> = new Set();
  readonly #unwatch: () => void;
  #failures = 0;
  #retry: Timer | undefined;

  constructor(place: Place, options: RouteOptions) {
    this.#place = place;
    this.#options = options;
    this.#server.maxConnections = CONNECTIONS_MAX;
    this.#server.setTimeout(IDLE_MS_MAX).unref();
    this.#server.on('error', (error) => this.#listenLater(error));
    this.#unwatch = options.primaries.watchPrimaries(() => {
      for (const check of this.#waiting) check();
    });
    this.#listen();
  }

  close(): void {
    this.#unwatch();
    this.#retry?.cancel();
    this.#server.removeAllListeners('error').on('error', () => undefined);
    // It may still be resolving its address.
    this.#server.once('listening', () => this.#server.close());
    this.#server.close().closeAllConnections();
  }

  #listen(): void {
    this.#server.listen({ host: this.#place.address, port: this.#place.port, exclusive: true });
  }

  #listenLater({ code, message }: NodeJS.ErrnoException): void {
    if (this.#server.listening) return;
    const { component, subject, address, port } = this.#place;
    const delayMs = backOffMs(RETRY_MS, this.#failures);
    this.#retry = this.#options.clock.after(delayMs, () => this.#listen());
    if (++this.#failures !== REPORT_AT_FAILURE) return;
    this.#options.report({
      subject,
      key: `route/${port}`,
      ...say('page.notice', {
        reason: say('page.with-step', {
          finding: `the route of ${component} cannot listen on ${address} port ${port} (${code ?? message}), so proxies and load balancers cannot find a primary here`,
          step: 'free that port, or change  replication.route',
        }),
      }),
      next: `ss -ltnp sport = :${port}`,
    });
  }

  #serve({ method = '', url = '' }: IncomingMessage, response: ServerResponse): void {
    const { component } = this.#place;
    const [path, query] = url.split('?');
    const [primaryPath, replicaPath] = [`/primary/${component}`, `/replica/${component}`];
    if (path !== primaryPath && path !== replicaPath)
      return send(response, 404, { error: `this port serves ${primaryPath} and ${replicaPath}` });
    if (!['GET', 'HEAD', 'OPTIONS'].includes(method))
      return send(response.setHeader('allow', 'GET, HEAD, OPTIONS'), 405, { error: 'use GET, HEAD or OPTIONS' });
    if (path === replicaPath) return this.#answerForReplicas(response, new URLSearchParams(query));
    const known = new URLSearchParams(query).get('wait');
    const isKnown = (): boolean => waitValueOf(this.#options.primaries.primaryOf(component)) === known;
    if (!isKnown()) return this.#answer(response);
    const stopWaiting = (): void => {
      timer.cancel();
      this.#waiting.delete(check);
    };
    const answer = (): void => {
      stopWaiting();
      this.#answer(response);
    };
    const check = (): void => (isKnown() ? undefined : answer());
    const timer = this.#options.clock.after(ROUTE_WAIT_MS, answer);
    this.#waiting.add(check);
    response.once('close', stopWaiting);
  }

  #answerForReplicas(response: ServerResponse, query: URLSearchParams): void {
    const { component } = this.#place;
    const lag = query.get('lag');
    const bytesMax = lag === null ? Number.POSITIVE_INFINITY : parseBytes(lag);
    // A mistyped limit must not admit every replica.
    if (bytesMax === undefined || [...query.keys()].some((name) => name !== 'lag'))
      return send(response, 400, { error: 'expected no parameter, or a size such as ?lag=16MB' });
    const all = this.#options.primaries.replicasOf(component);
    const replicas = all.filter(({ lagBytes = Number.POSITIVE_INFINITY }) => lagBytes <= bytesMax);
    if (replicas.length > 0) return send(response, 200, { replicas });
    const wanted = all.length === 0 ? 'can serve reads' : `is known to be within ${bytesMax} bytes of the primary`;
    send(response, 503, { error: `this host has no replica of ${component} that ${wanted}` });
  }

  #answer(response: ServerResponse): void {
    const { component } = this.#place;
    const primary = this.#options.primaries.primaryOf(component);
    if (primary === undefined) send(response, 503, { error: `this host has no serving primary of ${component}` });
    else send(response, 200, { epoch: primary.epoch, address: primary.address, port: primary.port });
  }
}

function send(response: ServerResponse, status: number, body: object): void {
  const text = `${JSON.stringify(body)}\n`;
  const headers = { 'content-type': 'application/json', 'content-length': Buffer.byteLength(text), 'cache-control': 'no-store' };
  response.writeHead(status, headers).end(text);
}
