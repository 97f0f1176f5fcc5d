// The options of a client: what they mean, how they are checked, and what the environment adds.
import { type ClusterSecret, checkOptions, isUint8Array, type OptionRule, type OptionRules, optionRule } from '@reknit/base';
import type { Credentials } from './auth-token.js';
import type { Balance } from './endpoints.js';
import { isMetadataValue, type MetadataHook } from './metadata.js';
import type { TlsOptions } from './node/tls.js';
import type { Transport } from './transport.js';

export interface ClientOptions {
  /**
   * A list, or one string with commas. Each is `host:port`, `http://host:port`, `https://host:port`, `unix://path` or `unixs://path`.
   * Without this option the client reads `ETCDCTL_ENDPOINTS`, and with it `ETCDCTL_CACERT`, `_CERT`, `_KEY`, `_USER` and `_PASSWORD`.
   */
  readonly endpoints?: string | readonly string[] | undefined;
  /** Applies to `https://`, `unixs://` and bare `host:port` endpoints. `http://` and `unix://` never use TLS. */
  readonly tls?: TlsOptions | undefined;
  /** The client logs in as this user, and again whenever its token has expired. */
  readonly auth?: Credentials | undefined;
  /** The cluster's secret, for tools that act as the cluster itself. Its proof opens everything, and a change of `_system` needs it. It is never sent. */
  readonly secret?: ClusterSecret | undefined;
  /** Returns gRPC metadata to add. It is called for each attempt of a call, and for each stream. */
  readonly metadata?: MetadataHook | undefined;
  /** The default is the server's keyspace `default`. */
  readonly keyspace?: string;
  /** The time for all attempts of one call together. The default is 5000. */
  readonly timeoutMs?: number;
  /** The default is `reads`. With `none`, each call is attempted once. */
  readonly retry?: 'reads' | 'none';
  /**
   * The default is `round-robin`, with which calls for a sharded keyspace go to their shard's leader. With `sticky`, the client
   * stays with an endpoint until it fails.
   */
  readonly balance?: Balance;
  /** The default is HTTP/2 on Node.js. */
  readonly transport?: Transport;
}

export type ResolvedOptions = ClientOptions & { readonly endpoints: readonly string[] };

type Environment = Readonly<Record<string, string | undefined>>;

const RULES: OptionRules<ClientOptions> = {
  endpoints: {
    expected: "a string such as 'host:2379', or an array of them",
    accepts: (value) => [value].flat().every((endpoint) => typeof endpoint === 'string'),
  },
  tls: optionRule.object,
  auth: optionRule.object,
  secret: {
    expected: 'the bytes of the secret file',
    accepts: (value) => isUint8Array(value) || isUint8Array(Object(value).current),
    secret: true,
  },
  metadata: optionRule.function,
  keyspace: { expected: 'a name in printable ASCII', accepts: isMetadataValue },
  timeoutMs: optionRule.milliseconds,
  retry: optionRule.oneOf(['reads', 'none']),
  balance: optionRule.oneOf(['round-robin', 'sticky']),
  transport: optionRule.withMethods('a Transport', ['call', 'now', 'after', 'close']),
};

const PEM: OptionRule = {
  expected: 'PEM as text or bytes, or the path of a file',
  accepts: (value) => optionRule.text.accepts(value) || isUint8Array(value),
  secret: true,
};

const TLS_RULES: OptionRules<TlsOptions> = {
  ca: PEM,
  cert: PEM,
  key: PEM,
  servername: optionRule.text,
  insecureSkipVerify: optionRule.boolean,
};

const AUTH_RULES: OptionRules<Credentials> = {
  user: { ...optionRule.text, required: true },
  password: { expected: 'a string', accepts: (value) => typeof value === 'string', required: true, secret: true },
};

/** Throws a TypeError that names the wrong option. */
export function resolveOptions(given: ClientOptions, environment: Environment): ResolvedOptions {
  checkOptions('createClient', given, RULES);
  // The environment's credentials belong to the environment's endpoints, and are never sent to others.
  const inherited = given.endpoints === undefined ? optionsFromEnvironment(environment) : {};
  const listed = given.endpoints ?? inherited.endpoints ?? [];
  const endpoints = typeof listed === 'string' ? splitEndpoints(listed) : listed;
  if (endpoints.length === 0) {
    throw new TypeError("createClient: endpoints: name at least one, as in { endpoints: 'host:2379' }, or set ETCDCTL_ENDPOINTS");
  }
  const tls = given.tls ?? inherited.tls;
  const auth = given.auth ?? inherited.auth;
  if (tls !== undefined) checkOptions('createClient: tls', tls, TLS_RULES);
  if (auth !== undefined) checkOptions('createClient: auth', auth, AUTH_RULES);
  if (tls !== undefined && given.transport !== undefined) {
    throw new TypeError('createClient: tls has no effect beside transport; pass it to createNodeTransport instead');
  }
  return { ...given, endpoints, tls, auth };
}

/** Reads the variables of `etcdctl`. As there, `ETCDCTL_USER` may be `name:password`, and an empty variable is not set. */
export function optionsFromEnvironment(environment: Environment): Pick<ClientOptions, 'endpoints' | 'tls' | 'auth'> {
  const [endpoints, ca, cert, key, user, password] = ['ENDPOINTS', 'CACERT', 'CERT', 'KEY', 'USER', 'PASSWORD'].map(
    (name) => environment[`ETCDCTL_${name}`] || undefined,
  );
  return {
    endpoints: endpoints === undefined ? undefined : splitEndpoints(endpoints),
    tls: (ca ?? cert ?? key) === undefined ? undefined : { ca, cert, key },
    auth: user === undefined ? undefined : credentialsOf(user, password),
  };
}

function credentialsOf(user: string, password: string | undefined): Credentials {
  if (password !== undefined) return { user, password };
  const colon = user.indexOf(':');
  if (colon < 0) throw new TypeError('ETCDCTL_USER has no password; set ETCDCTL_PASSWORD, or write name:password');
  return { user: user.slice(0, colon), password: user.slice(colon + 1) };
}

const splitEndpoints = (text: string): readonly string[] =>
  text
    .split(',')
    .map((endpoint) => endpoint.trim())
    .filter((endpoint) => endpoint !== '');
