// The flags of `reknit import` and `reknit export`, and the clients that they describe.
import { type Client, type ClientOptions, type Credentials, createClient } from '@reknit/client';
import { type ClusterAccess, connectionOptions, findCluster, parseEndpoints } from '@reknit/operations/cluster';
import { invalidError } from '@reknit/operations/common';
import type { RestoreOptions } from '@reknit/operations/restore';

export type Direction = 'import' | 'export';

interface AccessFlags {
  readonly cacert?: string | undefined;
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
  readonly insecureSkipTlsVerify?: boolean | undefined;
  readonly user?: string | undefined;
  readonly password?: string | undefined;
}

type Prefixed<Prefix extends string> = {
  readonly [Name in keyof AccessFlags as `${Prefix}${Capitalize<Name>}`]: AccessFlags[Name];
};

export type LocalFlags = Pick<RestoreOptions, 'data' | 'file' | 'nodes' | 'protocol' | 'clientPort' | 'portStep' | 'force'>;

export interface MoveFlags extends AccessFlags, Prefixed<'from'>, Prefixed<'to'>, LocalFlags {
  readonly from?: string;
  readonly to?: string;
  readonly endpoints?: string;
  readonly switchOver?: boolean;
  readonly onlyDefault?: boolean;
  readonly quietFor?: number;
  readonly workDir?: string;
  readonly wait?: number;
  readonly json?: boolean;
}

export interface Connection extends Pick<ClientOptions, 'tls' | 'secret' | 'auth'> {
  readonly endpoints: readonly string[];
  /** What stands between `--` and the name in the flags of this side. */
  readonly prefix: string;
}

/** A page of a comparison or the deletion of a range may take a busy member several seconds. */
const TIMEOUT_MS = 10_000;

/** The side named by --from or --to. It gets no credentials but those of its own flags. */
export function otherSide(side: 'from' | 'to', flags: MoveFlags): Connection {
  const access: AccessFlags = {
    cacert: flags[`${side}Cacert`],
    cert: flags[`${side}Cert`],
    key: flags[`${side}Key`],
    insecureSkipTlsVerify: flags[`${side}InsecureSkipTlsVerify`],
    user: flags[`${side}User`],
    password: flags[`${side}Password`],
  };
  const list = flags[side];
  if (list === undefined) {
    const cause = flags.switchOver === true ? 'no move runs in this directory' : `--${side} is missing`;
    throw invalidError(cause, `name the other cluster, as in  --${side} https://etcd:2379`);
  }
  const prefix = `${side}-`;
  return {
    endpoints: parseEndpoints(withScheme(list, access), `--${side}`),
    tls: tlsOf(access),
    auth: authOf(access, prefix),
    prefix,
  };
}

/** The cluster of --endpoints, found as by every other command. */
export const namedCluster = (flags: MoveFlags): ClusterAccess =>
  findCluster(flags.endpoints && withScheme(flags.endpoints, flags));

/** The flags win over the cluster's own certificate and secret. */
export function ownSide(cluster: ClusterAccess, flags: MoveFlags): Connection {
  const { tls, secret, auth } = connectionOptions(cluster);
  const user = authOf(flags, '');
  return { endpoints: cluster.endpoints, tls: tlsOf(flags) ?? tls, ...(user ? { auth: user } : { secret, auth }), prefix: '' };
}

export function connect({ prefix, ...options }: Connection): Client {
  try {
    return createClient({ ...options, balance: 'sticky', timeoutMs: TIMEOUT_MS });
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    throw invalidError(withFlagNames(error.message, prefix), 'name files in PEM that can be read');
  }
}

/** The client's messages name its options. */
export const withFlagNames = (message: string, prefix: string): string =>
  message
    .replace(/, or set tls\.servername/, '')
    .replace(/\btls\.(ca|cert|key)\b/g, (_, name) => `--${prefix}${name === 'ca' ? 'cacert' : name}`);

/** As with etcdctl, HOST:PORT means TLS if a flag for TLS is given. */
const withScheme = (list: string, access: AccessFlags): string =>
  tlsOf(access) === undefined ? list : list.replace(/(^|,)\s*(?!\s*https?:\/\/)/g, '$1https://');

function tlsOf({ cacert: ca, cert, key, insecureSkipTlsVerify: insecureSkipVerify }: AccessFlags): ClientOptions['tls'] {
  return (ca ?? cert ?? key ?? insecureSkipVerify) === undefined ? undefined : { ca, cert, key, insecureSkipVerify };
}

function authOf({ user, password }: AccessFlags, prefix: string): Credentials | undefined {
  if (user === undefined) return undefined;
  const colon = user.indexOf(':');
  if (password === undefined && colon > 0) return { user: user.slice(0, colon), password: user.slice(colon + 1) };
  const variable = prefix === '' ? 'ETCDCTL_PASSWORD' : `REKNIT_${prefix.slice(0, -1).toUpperCase()}_PASSWORD`;
  const given = password ?? process.env[variable];
  if (given !== undefined && user !== '') return { user, password: given };
  throw invalidError(`--${prefix}user needs a name and a password`, `write NAME:PASSWORD, or set ${variable}`);
}
