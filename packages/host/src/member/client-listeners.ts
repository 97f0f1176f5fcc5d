// This file builds the server on which a member meets its clients. It decides what each listen URL serves, and applies etcd's
// rules for HTTP: CORS, the whitelist of hosts, and the paths of the JSON gateway.
import type { Millis } from '@reknit/base';
import { gatewayMethods } from '@reknit/etcd-api';
import type { HttpHandler, HttpHead, HttpResponse, HttpRoute, HttpRouter, Services } from '@reknit/grpc';
import {
  type BoundGrpcServer,
  createFramedServer,
  type FramedServerOptions,
  type KeepAlive,
  type Listener,
  type SecureSocket,
} from '@reknit/grpc/node';
import { KEYSPACE_METADATA } from '@reknit/store';
import { memoryShare } from './memory-share.js';

/** A URL is `http://host:port`, `https://host:port`, `unix://PATH` or `unixs://PATH`. */
export interface ClientListenerSettings {
  readonly clientUrls: readonly string[];
  /** If there are any, they serve HTTP, and `clientUrls` serve only gRPC and the routes of Reknit's own tools. */
  readonly httpUrls?: readonly string[] | undefined;
  /** These serve only metrics and health. */
  readonly metricsUrls?: readonly string[] | undefined;
  /** The origins whose pages may read responses. By default all may. */
  readonly cors?: readonly string[] | undefined;
  /** The names under which plain HTTP may be asked for. By default all are allowed. */
  readonly hostWhitelist?: readonly string[] | undefined;
  /** Whether the JSON gateway is served. The default is true. */
  readonly gateway?: boolean | undefined;
  readonly streamsMax?: number | undefined;
  readonly keepAlive?: KeepAlive | undefined;
  readonly measureHandling?: boolean | undefined;
}

export interface ClientServerOptions extends Pick<FramedServerOptions, 'sharedCounters'> {
  readonly settings: ClientListenerSettings;
  readonly services: Services;
  readonly http: HttpHandler;
  readonly receiveBytesMax: number;
  /** It is required for `https` and `unixs` URLs. */
  readonly secure?: SecureSocket | undefined;
  /** Whether the common name of a client's certificate makes a user at present. */
  readonly usersByCertificate?: () => boolean;
}

/** These are etcd's defaults. */
const PING_INTERVAL: Millis = 2 * 60 * 60 * 1000;
const PING_TIMEOUT: Millis = 20_000;

const GATEWAY_METADATA: readonly string[] = ['authorization', 'token', 'hasleader', 'client-api-version', KEYSPACE_METADATA];

/** `_system` holds the records that agents act on, and a web page can reach the gateway. No other keyspace begins with an underscore. */
const namesSystem = ({ headers }: HttpHead): boolean =>
  [KEYSPACE_METADATA, `grpc-metadata-${KEYSPACE_METADATA}`].some((name) => headers[name]?.startsWith('_'));

type Headers = HttpResponse['headers'];

const CORS_HEADERS: Headers = {
  'Access-Control-Allow-Methods': 'POST, GET, OPTIONS, PUT, DELETE',
  'Access-Control-Allow-Headers': 'accept, content-type, authorization',
};
const NO_HEADERS: Headers = {};
const TO_HANDLER: HttpRoute = { to: 'handler', headers: NO_HEADERS };

const answer = (status: number, body: string, headers: Headers = NO_HEADERS): HttpRoute => ({
  to: 'response',
  response: { status, headers: { ...headers, 'Content-Type': 'text/plain; charset=utf-8' }, body },
});

const NOT_FOUND = answer(404, '404 page not found\n');

export function createClientServer(options: ClientServerOptions): BoundGrpcServer {
  const { settings, services, http, receiveBytesMax } = options;
  const { clientUrls, httpUrls = [], metricsUrls = [], keepAlive = {} } = settings;
  const routeHttp = httpRouter(options);
  const listeners = (urls: readonly string[], serves: Pick<Listener, 'grpc' | 'route'>): readonly Listener[] =>
    urls.map((url) => ({ ...listenerOf(url, options.secure), ...serves }));
  return createFramedServer({
    addresses: [],
    listeners: [
      ...listeners(clientUrls, { route: httpUrls.length === 0 ? routeHttp : routeOwnTools }),
      ...listeners(httpUrls, { grpc: false, route: routeHttp }),
      ...listeners(metricsUrls, { grpc: false, route: routeMetrics }),
    ],
    services,
    http,
    receiveBytesMax,
    memoryShare: memoryShare(),
    // If the plain header were ignored, a write that names a keyspace would land in `default`.
    gateway: { methods: gatewayMethods(), metadata: GATEWAY_METADATA, unprefixed: [KEYSPACE_METADATA] },
    streamsMax: settings.streamsMax,
    keepAlive: { ...keepAlive, interval: keepAlive.interval ?? PING_INTERVAL, timeout: keepAlive.timeout ?? PING_TIMEOUT },
    measureHandling: settings.measureHandling,
    sharedCounters: options.sharedCounters,
  });
}

function listenerOf(url: string, secure: SecureSocket | undefined): Listener {
  const [, scheme, tls, rest] = /^(http|unix)(s?):(?:\/\/)?(.+?)\/?$/.exec(url) ?? [];
  if (rest === undefined) throw new Error(`cannot listen on ${url}: the scheme must be http, https, unix or unixs`);
  if (tls === 's' && secure === undefined)
    throw new Error(`cannot listen on ${url} without a certificate: give --cert-file and --key-file, or --auto-tls`);
  return { address: scheme === 'unix' ? `unix:${rest}` : rest, secure: tls === 's' ? secure : undefined };
}

function pathOf({ path }: HttpHead): string {
  const query = path.indexOf('?');
  return query < 0 ? path : path.slice(0, query);
}

const routeMetrics: HttpRouter = (head) =>
  /^\/(metrics$|health$|(livez|readyz)(\/|$))/.test(pathOf(head)) ? TO_HANDLER : NOT_FOUND;

/** Agents and the `reknit` command know a member only by its client URL. */
const routeOwnTools: HttpRouter = (head) => (/^\/(reknit\/|version$|metrics$)/.test(pathOf(head)) ? TO_HANDLER : NOT_FOUND);

function httpRouter({ settings, usersByCertificate }: ClientServerOptions): HttpRouter {
  const origins = settings.cors ?? [];
  const corsHeaders = corsPolicy(origins);
  const hosts = settings.hostWhitelist ?? [];
  const allowsAllHosts = hosts.length === 0 || hosts.includes('*');
  return (head) => {
    // These routes are for agents, which a whitelist must not lock out. They get no CORS headers, so no web page can read them.
    if (head.path.startsWith('/reknit/')) return TO_HANDLER;
    if (!allowsAllHosts && !head.secure && !hosts.includes(hostNameOf(head))) return unknownHost(hostNameOf(head));
    const headers = corsHeaders(head.headers.origin);
    if (head.method === 'OPTIONS') return answer(200, '', headers);
    const path = pathOf(head).replace(/^\/v3beta\//, '/v3/');
    if (settings.gateway === false || !path.startsWith('/v3/')) return { to: 'handler', headers };
    // Browsers name the page's origin in every POST and WebSocket. Any page could otherwise write to a member on the user's machine.
    const { origin } = head.headers;
    if (origin !== undefined && !origins.includes('*') && !origins.includes(origin)) return FOREIGN_ORIGIN;
    if (namesSystem(head)) return SYSTEM_REFUSED;
    return head.commonName !== undefined && usersByCertificate?.() ? COMMON_NAME_IGNORED : { to: 'gateway', path, headers };
  };
}

function corsPolicy(origins: readonly string[]): (origin: string | undefined) => Headers {
  const allowing = (origin: string): Headers => ({ ...CORS_HEADERS, 'Access-Control-Allow-Origin': origin });
  if (origins.length === 0 || origins.includes('*')) {
    const everybody = allowing('*');
    return () => everybody;
  }
  const listed = new Map(origins.map((origin) => [origin, allowing(origin)]));
  return (origin) => listed.get(origin ?? '') ?? NO_HEADERS;
}

const hostNameOf = ({ headers }: HttpHead): string => (headers.host ?? '').replace(/:\d*$/, '').replace(/^\[|\]$/g, '');

const SYSTEM_REFUSED: HttpRoute = answer(403, 'the JSON gateway does not serve the keyspace _system: use a gRPC client\n');

const FOREIGN_ORIGIN: HttpRoute = answer(
  403,
  'requests from web pages are refused: add the origin to --cors, or pass --cors=*\n',
);

const unknownHost = (host: string): HttpRoute =>
  answer(
    421,
    `the host name ${JSON.stringify(host)} is not in --host-whitelist, which guards against DNS rebinding: add it there, or use TLS\n`,
  );

/** The client would expect to act as the user of its certificate. Scripts match etcd's text. */
const COMMON_NAME_IGNORED = answer(
  400,
  'CommonName of client sending a request against gateway will be ignored and not used as expected\n',
);
