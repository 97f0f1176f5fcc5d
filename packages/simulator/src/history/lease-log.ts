// This log holds what clients know of their leases, for `checkLeases`. A client counts the TTL from its request, never from the
// answer. The renewal cannot have happened earlier, so a lease that the client considers alive is alive.
import { assert, type Millis } from '@reknit/base';

export interface LeaseProof {
  readonly sent: Millis;
  readonly received: Millis;
}

export interface LeaseRecord {
  readonly id: bigint;
  /** The TTL that the server granted. */
  readonly ttl: Millis;
  /** The grant and every acknowledged keep-alive. */
  readonly proofs: readonly LeaseProof[];
  /** The time at which somebody first asked to revoke the lease. */
  readonly revokeSent: Millis | undefined;
  /** The time at which a client first learned that the lease, or one of its keys, is gone. */
  readonly seenGone: { readonly at: Millis; readonly how: string } | undefined;
}

type Recorded = { -readonly [Field in Exclude<keyof LeaseRecord, 'proofs'>]: LeaseRecord[Field] } & { proofs: LeaseProof[] };

export class LeaseLog {
  readonly #records: Map<bigint, Recorded> = new Map();

  get records(): Iterable<LeaseRecord> {
    return this.#records.values();
  }

  get size(): number {
    return this.#records.size;
  }

  granted(id: bigint, ttl: Millis, proof: LeaseProof): void {
    assert(!this.#records.has(id), 'a lease is granted once', () => id);
    this.#records.set(id, { id, ttl, proofs: [proof], revokeSent: undefined, seenGone: undefined });
  }

  renewed(id: bigint, proof: LeaseProof): void {
    this.#records.get(id)?.proofs.push(proof);
  }

  revoking(id: bigint, at: Millis): void {
    const record = this.#records.get(id);
    if (record !== undefined) record.revokeSent ??= at;
  }

  gone(id: bigint, at: Millis, how: string): void {
    const record = this.#records.get(id);
    if (record !== undefined) record.seenGone ??= { at, how };
  }

  /** Returns the time until which the client may rely on the lease, if no server's clock is faster than `fastestClock`. */
  provenUntil(id: bigint, fastestClock: number): Millis {
    const record = this.#records.get(id);
    return record === undefined ? Number.NEGATIVE_INFINITY : provenUntil(record, fastestClock);
  }
}

export const provenUntil = ({ ttl, proofs }: LeaseRecord, fastestClock: number): Millis =>
  proofs.reduce((latest, { sent }) => Math.max(latest, sent), Number.NEGATIVE_INFINITY) + ttl / fastestClock;
