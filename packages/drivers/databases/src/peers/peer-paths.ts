// How a database instance reaches the instances of other hosts: directly, or in a fleet with `tls` through its host's tunnel.

import { type Endpoint, isSameEndpoint } from '@reknit/linux';
import type { Call, Inspection, Peer } from '@reknit/model';

export interface PeerPaths {
  /** Returns where to connect. Every connection to a peer asks this. */
  open(peer: Peer): Endpoint;
  /** Returns the address on the loopback that stands for the peer, whether or not it is in use. */
  entranceOf(peer: Peer): Endpoint;
  isEncrypted(): boolean;
  /** Says why replication is not encrypted, or why the tunnel does not work. */
  notes(call: Call): readonly string[];
}

export interface Database {
  readonly component: string;
  readonly driver: string;
  readonly self: Peer;
  readonly peers: readonly Peer[];
}

/** What runs on this host. */
export interface Hosted {
  databases(): readonly Database[];
  isRunning(database: Database): boolean;
  /** Returns the component that has declared this port. */
  ownerOf(port: number): string | undefined;
}

/** Only a host of a fleet with `tls` has one. */
export interface PeerEncryption {
  /** @param hosted it is asked again and again from now on */
  pathsOf(database: Database, hosted: Hosted): PeerPaths;
  /** It is called whenever the level of the fleet has risen. */
  noteLevel(level: number): void;
  /** The tunnel runs on for as long as a database does. */
  close(hosted: Hosted): void;
}

export interface Reaching {
  readonly peers: readonly Peer[];
  readonly paths?: PeerPaths | undefined;
}

export const pathTo = ({ paths }: Reaching, peer: Peer): Endpoint => paths?.open(peer) ?? peer;

export const notesOn = ({ paths }: Reaching, call: Call): Pick<Inspection, 'notes'> =>
  paths ? { notes: paths.notes(call) } : {};

/** Returns every address by which a replica may be following the peer. */
export const endpointsOf = ({ paths }: Reaching, peer: Peer): readonly Endpoint[] =>
  paths === undefined ? [peer] : [peer, paths.entranceOf(peer)];

export const peerBehind = (instance: Reaching, endpoint: Endpoint): Peer | undefined =>
  instance.peers.find((peer) => endpointsOf(instance, peer).some((each) => isSameEndpoint(each, endpoint)));

/** A replica with such a stream does not count as streaming, so it is told to follow again. */
export const bypassesTunnel = ({ peers, paths }: Reaching, upstream: Endpoint): boolean =>
  paths?.isEncrypted() === true && peers.some((peer) => isSameEndpoint(peer, upstream));
