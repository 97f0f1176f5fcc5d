// What following a cluster delivers, and the error with which it ends.
import type { WatchEvent } from '@reknit/client';
import type { AlarmMember } from '@reknit/etcd-api';

export interface GrantedLease {
  readonly id: bigint;
  /** The granted TTL in seconds. */
  readonly ttl: number;
}

/** All changes of one transaction. */
export interface Revision {
  readonly revision: number;
  readonly events: readonly WatchEvent[];
  /** The wall time of its arrival, which is later than its commit while the follower catches up. */
  readonly seenAtMs: number;
}

export type Change =
  /** Consecutive revisions, and those leases of their puts that have not been announced yet. */
  | { readonly kind: 'revisions'; readonly revisions: readonly Revision[]; readonly leases: readonly GrantedLease[] }
  /** A revoked lease is announced after the deletion of its keys. */
  | { readonly kind: 'leases'; readonly granted: readonly GrantedLease[]; readonly revoked: readonly bigint[] }
  /** The first state, and each change. etcd 3.4 does not tell them. Password hashes can only be read from a snapshot. */
  | { readonly kind: 'auth'; readonly enabled: boolean; readonly authRevision: number }
  /** The first state, and each change. */
  | { readonly kind: 'alarms'; readonly alarms: readonly AlarmMember[] }
  /** Every revision that was acknowledged before the wall time `atMs` has been delivered. The last of them is `revision`. */
  | { readonly kind: 'caught-up'; readonly revision: number; readonly atMs: number; readonly clusterId: bigint };

export type FollowFailure =
  /** The next revision is gone. A restored cluster looks like this too, because its jump is marked as compacted. */
  | 'compacted'
  | 'other-cluster'
  /** The cluster's history no longer continues the one that was delivered. */
  | 'other-branch'
  | 'unreachable'
  /** The cluster has answered with an error that repeating will not cure, such as a wrong password. */
  | 'refused';

export class FollowError extends Error {
  override readonly name: string = 'FollowError';
  readonly reason: FollowFailure;

  constructor(reason: FollowFailure, message: string, options?: ErrorOptions) {
    super(message, options);
    this.reason = reason;
  }
}
