// How to get into an existing etcd, and what to tell an operator when it refuses. The password stays in its file until a client is
// created, so no configuration, argument or message holds it.

import { readFileSync } from 'node:fs';
import { shellWord } from '@reknit/base';
import { type MessageCode, means, textOf, type Wording } from '@reknit/base/codes';
import { type Client, type ClientOptions, createClient } from '@reknit/client';
import { WHITE_SPACE_HINT } from '@reknit/linux';
import type { TlsFiles } from '../node/cluster-tls.js';

export interface ExistingEtcd {
  /** The endpoints, each as `http://host:port` or `https://host:port`. */
  readonly endpoints: readonly string[];
  /** The prefix of every key, for example `reknit-of-shop/`. Agents that share it share one controller. */
  readonly prefix: string;
  /** The default is the certificates of the fleet. */
  readonly tls?: TlsFiles | undefined;
  readonly user?: string | undefined;
  readonly passwordFile?: string | undefined;
  /** An agent that finds no records under the prefix begins them at its own level, so there is no upgrade to finish. */
  readonly mayFound?: boolean | undefined;
}

/** Reads the files anew. The cluster's secret is never proven to an etcd. Throws an error that `explainRefusal` knows. */
export function connectToEtcd(etcd: ExistingEtcd, options: Pick<ClientOptions, 'timeoutMs' | 'transport'> = {}): Client {
  const { endpoints, tls, user, passwordFile } = etcd;
  try {
    const auth = user === undefined || passwordFile === undefined ? undefined : { user, password: readPassword(passwordFile) };
    return createClient({ ...options, endpoints, auth, tls: tls && { ca: tls.ca, cert: tls.cert, key: tls.key } });
  } catch (cause) {
    const error = new Error(`a file for etcd cannot be used: ${(cause as Error).message}`, { cause });
    throw Object.assign(error, { detailCode: 'error.unusable-file' satisfies MessageCode });
  }
}

/** The line break that an editor or `echo` adds is no part of the password. */
export function readPassword(file: string): string {
  const password = readFileSync(file, 'utf8').replace(/\r?\n$/, '');
  if (password === '') throw new Error(`${file} is empty`);
  return password;
}

/** Returns the cause and its cure if the failure will not pass by itself, as an outage would. etcd's texts are stable, and its codes are not. */
export function explainRefusal({ user, passwordFile, prefix, tls }: ExistingEtcd, wording: Wording): string | undefined {
  const failure = textOf(wording);
  if (means(wording, 'error.unusable-file')) return `${failure}; correct the file, or its path under fleet.store`;
  if (failure.includes('authentication failed'))
    return `etcd refuses the password of user ${user} ${WHITE_SPACE_HINT}, or has no such user; write the right password into ${passwordFile}`;
  if (failure.includes('user name is empty')) return 'etcd requires a user; set user and passwordFile under fleet.store';
  if (failure.includes('permission denied')) {
    const who = user === undefined ? "the user in this host's certificate" : `user ${user}`;
    return `${who} has no permission to read and write the prefix ${prefix} in etcd; grant it to a role of that user with  etcdctl role grant-permission ROLE --prefix=true readwrite ${shellWord(prefix)}`;
  }
  if (failure.includes('database space exceeded'))
    return 'etcd has exceeded its quota and refuses writes; compact and defragment it, and then disarm its alarm';
  // The client's own cure names its options, so only OpenSSL's words are kept.
  const reason = /TLS handshake failed: ([^;]*)/.exec(failure)?.[1] ?? failure;
  if (means(wording, 'error.tls-authority'))
    return `etcd's certificate is not signed by ${tls?.ca ?? 'an authority that Node.js trusts'} (${reason}); set fleet.store.tls.ca to the authority that has signed it`;
  if (means(wording, 'error.tls-client-certificate')) {
    const what = tls?.cert === undefined ? 'requires a client certificate' : `refuses the client certificate ${tls.cert}`;
    return `etcd ${what} (${reason}); set fleet.store.tls.cert and key to a valid one that etcd trusts`;
  }
  if (means(wording, 'error.tls-name'))
    return `etcd's certificate does not name its endpoint (${reason}); write a name from the certificate under fleet.store.endpoints`;
  // A member that exits also resets a handshake, so the other failures prove no wrong setting.
  return means(wording, 'error.tls-expired')
    ? `etcd's certificate is not valid now (${reason}); renew it, or correct this host's clock`
    : undefined;
}

/** Returns an etcdctl command that connects as the agent does. It asks for the password. */
export function etcdctlCheck({ endpoints, tls, user }: ExistingEtcd): string {
  const isSecure = endpoints.some((url) => url.startsWith('https:'));
  const flags = { endpoints: endpoints.join(','), ...(isSecure && { cacert: tls?.ca, cert: tls?.cert, key: tls?.key }), user };
  const words = Object.entries(flags).flatMap(([name, value]) => (value === undefined ? [] : [`--${name}`, shellWord(value)]));
  return `etcdctl ${words.join(' ')} endpoint health`;
}
