// The file through which an agent tells the tunnel of its host what to serve.
import type { CertificateFiles } from '@reknit/config';
import type { Endpoint } from '../endpoint.js';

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
  readonly listen: Endpoint;
  /** The other side's certificate must name one of these, which are the addresses of the fleet's hosts. */
  readonly hosts: readonly string[];
  readonly exits: readonly Exit[];
  readonly entrances: readonly Entrance[];
}

/** It begins each error that says that the way between two tunnels is closed. */
export const NO_TUNNEL = 'no tunnel to';
