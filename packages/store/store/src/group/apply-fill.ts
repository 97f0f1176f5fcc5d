// Applies the entries that fill a new shard from elsewhere. Keys keep their revisions. The last entry jumps to the shard's opening
// revision, after which no such entry changes anything. Each entry may be applied twice.
//
// `u64 opening revision | FillRequest`
import { ByteReader, ByteWriter, concatBytes, MalformedBytesError } from '@reknit/base';
import { decodeFillRequest, type FillRequest } from '@reknit/etcd-api';
import type { KeySpace } from '@reknit/mvcc';
import { type DecidedAt, LEASE_TTL_MAX } from './apply-lease.js';

/** So many revisions before the opening one are kept for keys that need a new one. They are a tenth of the smallest jump. */
const SPARE_REVISIONS = 100_000_000;

export interface FillResult {
  readonly kind: 'fill';
}

const FILLED: FillResult = { kind: 'fill' };

export const encodeFillEntry = (opensAt: number, request: Uint8Array): Uint8Array =>
  concatBytes([new ByteWriter().u64(opensAt).view(), request]);

/** Returns why the request cannot be applied, if it cannot. */
export function whyUnfit({ leases, keys }: FillRequest, opensAt: number): string | undefined {
  if (leases.some(({ id, ttl }) => id === 0n || ttl < 1 || ttl > LEASE_TTL_MAX)) return 'a lease has no id, or no valid TTL';
  for (const { key, revision, createRevision, version } of keys) {
    if (key.length === 0 || version < 1 || createRevision < 1 || createRevision > revision)
      return 'a key is empty, or has no valid version or create revision';
    if (revision >= opensAt - SPARE_REVISIONS) return `revision ${revision} is higher than the shard was created for`;
  }
  return undefined;
}

/** Throws MalformedBytesError. */
export function applyFill(space: KeySpace, entry: Uint8Array, { index }: DecidedAt): FillResult {
  const reader = new ByteReader(entry);
  const opensAt = reader.u64();
  const request = decodeFillRequest(reader.rawView(reader.remaining));
  const cause = whyUnfit(request, opensAt);
  if (cause !== undefined) throw new MalformedBytesError(cause);
  if (space.revision >= opensAt) return FILLED;
  for (const lease of request.leases) space.grantLease({ ...lease, index });
  space.importKeys(request.keys, opensAt - SPARE_REVISIONS);
  if (request.last) space.leap(Math.max(opensAt, space.revision + 1));
  return FILLED;
}
