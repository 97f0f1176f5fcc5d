// The certificate with which an agent or a command connects to the members of a cluster that uses TLS.
import type { SecureContext } from 'node:tls';

/** The paths of PEM files. Without `ca` the usual public authorities are trusted. */
export interface TlsFiles {
  readonly ca?: string | undefined;
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
}

export interface ClusterTls {
  readonly files: TlsFiles;
  /** It reloads the files when they change. */
  readonly endpoint: { dialContext(): SecureContext };
}
