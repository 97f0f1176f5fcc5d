// TLS for an agent whose configuration has `tls`: its gossip, and its look at the members of other agents.
import type { ClusterTls, TlsFiles } from '@reknit/members';
import type { Logger, Network } from '@reknit/runtime';
import { createNodeNetwork, createTls, type Tls, TlsError } from '@reknit/runtime/node';
import type { AgentConfig } from './agent-config.js';
import { AgentError } from './agent-error.js';
import { ownHosts } from './certificate-check.js';

export interface AgentTls extends ClusterTls {
  readonly endpoint: Tls;
}

/** @throws TlsError if the files cannot be used */
export const openClusterTls = (files: TlsFiles, log: Logger, hosts?: readonly string[], crlFile?: string): AgentTls => ({
  files: clientFiles(files),
  endpoint: createTls(
    { trustedCaFile: files.ca, certFile: files.cert, keyFile: files.key, crlFile },
    { log, endpoint: 'agent', hosts },
  ),
});

/** Leaves out the revocation list, which the client library does not take. */
export const clientFiles = <Files extends TlsFiles>({ ca, cert, key }: Files): Pick<Files, keyof TlsFiles> => ({ ca, cert, key });

/** @throws AgentError if the files cannot be used */
export function openAgentTls(config: AgentConfig, log: Logger): AgentTls | undefined {
  const { tls } = config;
  try {
    return tls === undefined ? undefined : openClusterTls(tls, log, ownHosts(config, tls), tls.crl);
  } catch (error) {
    throw error instanceof TlsError ? new AgentError('bad-config', `tls: ${error.message}`) : error;
  }
}

/** Returns a network that uses TLS at every address, so that gossip can keep naming agents by `host:port`. */
export function secureNetwork({ endpoint }: AgentTls, log: Logger): Network {
  const network = createNodeNetwork({ tls: endpoint, log });
  return {
    listen: (address, accept, ready) => network.listen(`tls:${address}`, accept, ready),
    connect: (address, handlers) => network.connect(`tls:${address}`, handlers),
  };
}
