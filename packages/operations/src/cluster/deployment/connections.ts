// Connects a command to the members of a cluster, with the cluster's certificate if it uses TLS. The command proves the cluster's secret
// if it can read it, and otherwise logs in as the user in etcdctl's variables, if there is one.

import { attempt, type ClusterSecret } from '@reknit/base';
import { type Client, type ClientOptions, createClient, optionsFromEnvironment } from '@reknit/client';
import { AgentError, followSecretFile, judgeCertificateFiles, openClusterTls, readSecret } from '@reknit/host/agent';
import {
  type ClusterTls,
  createNodePlatform,
  type HttpOutcome,
  type NodePlatform,
  provingPlatform,
  type TlsFiles,
} from '@reknit/members';
import { TlsError } from '@reknit/runtime/node';
import { invalidError } from '../../common/operation-error.js';
import { givenPlatform, transportOption } from '../../common/platform.js';
import { warnings } from '../../common/progress.js';

export interface ClusterAccess {
  /** Each has the form `http://host:port` or `https://host:port`. */
  readonly endpoints: readonly string[];
  readonly tls?: TlsFiles | undefined;
  readonly secretFile?: string | undefined;
}

/** @throws OperationError if the files cannot be used */
export function openTls({ tls }: Pick<ClusterAccess, 'tls'>): ClusterTls | undefined {
  if (tls === undefined) return undefined;
  try {
    const opened = openClusterTls(tls, { log: () => undefined });
    warnOfDefects(tls);
    return opened;
  } catch (error) {
    if (!(error instanceof TlsError)) throw error;
    throw invalidError(`the certificate files cannot be used: ${error.problem}`, error.hint);
  }
}

const judged = new Set<string>();

/** Members that refuse this command look as if they were down, so the cause is named once. The command goes on with what else it has. */
function warnOfDefects({ ca, cert, key }: TlsFiles): void {
  if (ca === undefined || cert === undefined || key === undefined || judged.has(cert)) return;
  judged.add(cert);
  // A client certificate from the environment need neither serve nor come from the servers' authority.
  const { problems } = judgeCertificateFiles({ ca, cert, key }, [], Date.now());
  const isOfMember = !problems.some(({ detail }) => detail === 'serverAuth');
  const defect = problems.find(({ kind, detail }) => detail !== 'serverAuth' && (kind !== 'untrusted' || isOfMember));
  if (defect !== undefined)
    warnings.publish(`reknit: warning: members refuse this command, because ${defect.problem}; ${defect.cure}`);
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
  // Without a password etcdctl would ask for one. This command goes on without a user.
  return attempt(() => optionsFromEnvironment({ ETCDCTL_USER, ETCDCTL_PASSWORD }).auth);
}

/** Returns the options that every client of this cluster needs. @throws OperationError */
export function connectionOptions(access: ClusterAccess): Pick<ClientOptions, 'tls' | 'secret' | 'auth' | 'transport'> {
  const secret = secretOf(access);
  return {
    tls: openTls(access)?.files,
    secret,
    auth: secret === undefined ? userOf(process.env) : undefined,
    ...transportOption(),
  };
}

/** @throws OperationError */
export const connectTo = (access: ClusterAccess, options: Partial<ClientOptions> = {}): Client =>
  createClient({ endpoints: access.endpoints, ...connectionOptions(access), ...options });

/** Returns the means to ask a member's HTTP routes. @throws OperationError */
export function httpTo(access: ClusterAccess): Pick<NodePlatform, 'get' | 'ask'> {
  const [platform, secret] = [givenPlatform()?.nodes ?? createNodePlatform(openTls(access)), secretOf(access)];
  return secret === undefined ? platform : provingPlatform(platform, secret);
}

export const getFrom = (access: ClusterAccess, url: string, timeoutMs: number): Promise<HttpOutcome> =>
  httpTo(access).get(url, timeoutMs);
