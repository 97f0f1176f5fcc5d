// Applies the entries that grant and end leases. The id, the TTL and which grant of an id is meant are fixed before the proposal,
// so that every replica does the same. An entry that no version of Reknit proposes changes nothing.
import { ByteReader, ByteWriter, MalformedBytesError } from '@reknit/base';
import { decodeLeaseGrantRequest, decodeLeaseRevokeRequest } from '@reknit/etcd-api';
import type { Job, KeySpace, Outcome } from '@reknit/mvcc';

/** This is etcd's bound in seconds, about 285 years. It keeps times within safe integers. */
export const LEASE_TTL_MAX = 9_000_000_000;

/** The position at which an entry was decided. */
export interface DecidedAt {
  readonly epoch: number;
  readonly round: number;
  readonly index: number;
}

export interface LeaseResult {
  readonly kind: 'lease';
  readonly change: 'granted' | 'revoked' | 'expired';
  readonly id: bigint;
  readonly outcome: Outcome<undefined>;
}

/** A lease may have many keys, so it ends in slices. */
export interface LeaseEnd extends Pick<LeaseResult, 'change' | 'id'> {
  readonly job: Job<Outcome<undefined>>;
}

/** A leader's proposal to end one grant of a lease id, because its time is over. */
export interface Expiry {
  /** The epoch and round of the proposing leader. The entry is void if it is decided in another. */
  readonly epoch: number;
  readonly round: number;
  readonly id: bigint;
  readonly granted: number;
}

export function applyGrant(space: KeySpace, request: Uint8Array, { index }: DecidedAt): LeaseResult {
  const { ID: id, TTL: ttl } = decodeLeaseGrantRequest(request);
  if (id === 0n || ttl < 1 || ttl > LEASE_TTL_MAX) throw new MalformedBytesError(`a grant of lease ${id} for ${ttl} s`);
  return { kind: 'lease', change: 'granted', id, outcome: space.grantLease({ id, ttl, index }) };
}

/** A client's revocation is valid under any leader. */
export function revocation(space: KeySpace, request: Uint8Array): LeaseEnd {
  const { ID: id } = decodeLeaseRevokeRequest(request);
  return { change: 'revoked', id, job: space.revocationJob(id) };
}

export function expiry(space: KeySpace, request: Uint8Array, at: DecidedAt): LeaseEnd {
  const claim = read(new ByteReader(request));
  return { change: 'expired', id: claim.id, job: holds(space, claim, at) ? space.revocationJob(claim.id) : VOID };
}

const VOID: Job<Outcome<undefined>> = { step: () => ({ ok: false, error: 'lease-not-found' }), cancel: () => undefined };

/** A leader that is deposed when this is decided may not know of a keep-alive that its successor has answered. */
function holds(space: KeySpace, claim: Expiry, at: DecidedAt): boolean {
  if (claim.epoch !== at.epoch || claim.round !== at.round) return false;
  return space.leases.get(claim.id)?.granted === claim.granted;
}

export const encodeExpiry = ({ epoch, round, id, granted }: Expiry): Uint8Array =>
  new ByteWriter().u32(epoch).u64(round).bigU64(id).u64(granted).view();

const read = (from: ByteReader): Expiry => ({
  epoch: from.u32(),
  round: from.u64(),
  id: BigInt.asIntN(64, from.bigU64()),
  granted: from.u64(),
});
