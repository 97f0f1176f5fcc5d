// Connects a command to the members of a cluster, with the cluster's certificate if it uses TLS.
import { type Client, type ClientOptions, createClient } from '@reknit/client';
import { type ClusterTls, type HttpOutcome, httpGet, openClusterTls, type TlsFiles } from '@reknit/drivers';
import { TlsError } from '@reknit/runtime/node';
import { CliError } from '../cli-error.js';
import { EXIT } from '../exit-codes.js';

export interface ClusterAccess {
  /** Each has the form `http://host:port` or `https://host:port`. */
  readonly endpoints: readonly string[];
  readonly tls?: TlsFiles | undefined;
}

/** @throws CliError if the files cannot be used */
export function openTls({ tls }: Pick<ClusterAccess, 'tls'>): ClusterTls | undefined {
  try {
    return tls === undefined ? undefined : openClusterTls(tls, { log: () => undefined });
  } catch (error) {
    throw error instanceof TlsError ? new CliError(error.problem, error.hint, EXIT.usage) : error;
  }
}

/** Returns the options that every client of this cluster needs. @throws CliError */
export const connectionOptions = (access: ClusterAccess): Pick<ClientOptions, 'tls'> =>
  access.tls === undefined ? {} : { tls: openTls(access)!.files };

/** @throws CliError */
export const connectTo = (access: ClusterAccess, options: Partial<ClientOptions> = {}): Client =>
  createClient({ endpoints: access.endpoints, ...connectionOptions(access), ...options });

export const getFrom = (access: ClusterAccess, url: string, timeoutMs: number): Promise<HttpOutcome> =>
  httpGet(url, timeoutMs, openTls(access));
