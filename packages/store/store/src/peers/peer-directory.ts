// The facts that both ends of a session need to check each other.
import type { ClusterSecret } from '@reknit/base';
import type { NodeId } from '@reknit/consensus';
import type { ClusterId } from '../cluster/identity.js';
import { levelForPeers } from '../cluster/level.js';
import type { Membership, Objection } from '../cluster/membership.js';
import type { DataDirectory } from '../storage/data-directory.js';
import type { Introduction, News, RefusalReason } from './handshake.js';

export interface PeerDirectory {
  readonly clusterId: ClusterId;
  readonly self: NodeId;
  readonly incarnation: string;
  readonly bootId: string;
  readonly secret: ClusterSecret;
  /** The level that this member speaks. */
  readonly level: number;
  /** Returns the level that a peer must speak. */
  levelForPeers(): number;
  /** Tells whether the node is or was a member. Its session is judged once it has proved its identity. */
  knows(node: NodeId): boolean;
  /** Returns undefined if this incarnation may act as that member. */
  objection(from: NodeId, incarnation: string): Objection | undefined;
  /** Returns the membership to tell a peer that does not know this member, if there is any. */
  news(): News | undefined;
}

export const peerDirectoryOf = (
  membership: Membership,
  directory: Pick<DataDirectory, 'configuration'>,
  own: Pick<PeerDirectory, 'self' | 'incarnation' | 'bootId' | 'secret' | 'level'>,
): PeerDirectory => ({
  ...own,
  clusterId: membership.cluster.id,
  levelForPeers: () => levelForPeers(directory.configuration, own.level),
  knows: (node) => node !== own.self && membership.knows(node),
  objection: (from, theirs) => membership.objection(from, theirs),
  news: () => membership.news,
});

/**
 * Returns undefined if the introduction is acceptable. Its proof and its identity are checked separately. The dialer learns from
 * the proven answer whether it has reached the right member.
 */
export function judge(
  directory: PeerDirectory,
  introduction: Introduction,
): { reason: RefusalReason; detail: string } | undefined {
  if (introduction.clusterId !== directory.clusterId) {
    return {
      reason: 'cluster',
      detail: `this is cluster ${directory.clusterId.toString(16)}, not ${introduction.clusterId.toString(16)}`,
    };
  }
  return undefined;
}
