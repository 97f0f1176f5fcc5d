// The file through which an agent tells the tunnel of its host what to serve.

import { type CertificateFiles, isWildcard } from '@reknit/config';
import { type Endpoint, textOfEndpoint } from '@reknit/databases/peers';

/** A database on this host. Connections from other hosts leave the tunnel there. */
export interface Exit extends Endpoint {
  readonly wire: string;
}

/** An address on the loopback that stands for a database on another host. */
export interface Entrance extends Endpoint {
  readonly wire: string;
  /** The tunnel of that host. */
  readonly via: Endpoint;
  readonly serverPort: number;
}

export interface TunnelSettings {
  /** The process that was started with this word serves them. Any other only finishes its open connections. */
  readonly holder: string;
  readonly tls: CertificateFiles;
  /** Where the other hosts reach it. */
  readonly listen: Endpoint;
  /** The address that it binds instead, as behind NAT. */
  readonly listenHost?: string | undefined;
  /** The other side's certificate must name one of these, which are the addresses of the fleet's hosts. */
  readonly hosts: readonly string[];
  readonly exits: readonly Exit[];
  readonly entrances: readonly Entrance[];
}

/** The entrances have the tunnel's port, so a listener on every address serves them too, and leaves no room for another. */
export function listenersOf({
  listen,
  listenHost = listen.address,
  entrances,
}: Pick<TunnelSettings, 'listen' | 'listenHost' | 'entrances'>): readonly Endpoint[] {
  const own = { address: listenHost, port: listen.port };
  return isWildcard(textOfEndpoint(own)) ? [own] : [own, ...entrances];
}
