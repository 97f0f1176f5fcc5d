// Connects a command to the members of a cluster, with the cluster's certificate if it uses TLS. The command proves the cluster's secret
// if it can read it, and otherwise logs in as the user in etcdctl's variables, if there is one.

import type { ClusterSecret } from '@reknit/base';
import { type Client, type ClientOptions, createClient, optionsFromEnvironment } from '@reknit/client';
import {
  type ClusterTls,
  createNodePlatform,
  type HttpOutcome,
  type NodePlatform,
  provingPlatform,
  type TlsFiles,
} from '@reknit/drivers';
import { AgentError, followSecretFile, openClusterTls, readSecret } from '@reknit/host/agent';
import { TlsError } from '@reknit/runtime/node';
import { CliError } from '../cli-error.js';
import { EXIT } from '../exit-codes.js';

export interface ClusterAccess {
  /** Each has the form `http://host:port` or `https://host:port`. */
  readonly endpoints: readonly string[];
  readonly tls?: TlsFiles | undefined;
  readonly secretFile?: string | undefined;
}

/** @throws CliError if the files cannot be used */
export function openTls({ tls }: Pick<ClusterAccess, 'tls'>): ClusterTls | undefined {
  try {
    return tls === undefined ? undefined : openClusterTls(tls, { log: () => undefined });
  } catch (error) {
    throw error instanceof TlsError ? new CliError(error.problem, error.hint, EXIT.usage) : error;
  }
}

function secretOf({ secretFile }: ClusterAccess): ClusterSecret | undefined {
  try {
    return secretFile === undefined ? undefined : followSecretFile(secretFile, readSecret(secretFile));
  } catch (error) {
    if (error instanceof AgentError) return undefined;
    throw error;
  }
}

function userOf({ ETCDCTL_USER, ETCDCTL_PASSWORD }: NodeJS.ProcessEnv): ClientOptions['auth'] {
  try {
    return optionsFromEnvironment({ ETCDCTL_USER, ETCDCTL_PASSWORD }).auth;
  } catch {
    // Without a password etcdctl would ask for one. This command goes on without a user.
    return undefined;
  }
}

/** Returns the options that every client of this cluster needs. @throws CliError */
export function connectionOptions(access: ClusterAccess): Pick<ClientOptions, 'tls' | 'secret' | 'auth'> {
  const secret = secretOf(access);
  return { tls: openTls(access)?.files, secret, auth: secret === undefined ? userOf(process.env) : undefined };
}

/** @throws CliError */
export const connectTo = (access: ClusterAccess, options: Partial<ClientOptions> = {}): Client =>
  createClient({ endpoints: access.endpoints, ...connectionOptions(access), ...options });

/** Returns the means to ask a member's HTTP routes. @throws CliError */
export function httpTo(access: ClusterAccess): Pick<NodePlatform, 'get' | 'ask'> {
  const [platform, secret] = [createNodePlatform(openTls(access)), secretOf(access)];
  return secret === undefined ? platform : provingPlatform(platform, secret);
}

export const getFrom = (access: ClusterAccess, url: string, timeoutMs: number): Promise<HttpOutcome> =>
  httpTo(access).get(url, timeoutMs);
