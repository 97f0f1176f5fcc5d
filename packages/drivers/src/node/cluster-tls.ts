// The certificate with which an agent or a command connects to the members of a cluster that uses TLS.
import type { Logger } from '@reknit/runtime';
import { createTls, type Tls } from '@reknit/runtime/node';

/** The paths of PEM files. Without `ca` the usual public authorities are trusted. */
export interface TlsFiles {
  readonly ca?: string | undefined;
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
}

export interface ClusterTls {
  readonly files: TlsFiles;
  /** It reloads the files when they change. */
  readonly endpoint: Tls;
}

/** Throws TlsError if the files cannot be used. */
export const openClusterTls = (files: TlsFiles, log: Logger): ClusterTls => ({
  files,
  endpoint: createTls({ trustedCaFile: files.ca, certFile: files.cert, keyFile: files.key }, { log, endpoint: 'agent' }),
});
