// Knows which leases have been announced. No watch shows grants and revocations, so they are found by listing the leases.
import type { Client } from '@reknit/client';
import { callForEach, readGrantedTtl, readLeaseIds } from './calls.js';
import type { Change, GrantedLease, Revision } from './changes.js';

/** A lease that is gone before it can be asked gets this TTL in seconds. The deletion of its keys follows in the same history. */
export const UNKNOWN_TTL = 60;

export interface LeaseSurvey {
  readonly granted: readonly GrantedLease[];
  readonly gone: readonly bigint[];
}

export class LeaseTracker {
  readonly #client: Client;
  readonly #announced: Set<bigint>;
  /** The leases of the puts that were delivered since the last survey. */
  readonly #used: Set<bigint> = new Set();

  constructor(client: Client, known: Iterable<bigint>) {
    this.#client = client;
    this.#announced = new Set(known);
  }

  /** Returns the leases that must be announced with these revisions. Without an answer from the cluster nothing changes. */
  async neededBy(revisions: readonly Revision[], ttls: 'ask' | 'assume'): Promise<readonly GrantedLease[]> {
    const used = new Set<bigint>();
    for (const { events } of revisions) for (const { kv } of events) if (kv.lease !== 0n) used.add(kv.lease);
    const needed = await callForEach(
      [...used].filter((id) => !this.#announced.has(id)),
      async (id) => ({ id, ttl: (ttls === 'ask' ? await readGrantedTtl(this.#client, id) : undefined) ?? UNKNOWN_TTL }),
    );
    for (const id of used) {
      this.#announced.add(id);
      this.#used.add(id);
    }
    return needed;
  }

  /** The list comes from one member, which may lag, so each difference is confirmed by a call that the leader answers. */
  async survey(): Promise<LeaseSurvey> {
    this.#used.clear();
    const listed = await readLeaseIds(this.#client);
    const differing = [...listed]
      .filter((id) => !this.#announced.has(id))
      .concat([...this.#announced].filter((id) => !listed.has(id)));
    const answers = await callForEach(differing, async (id) => ({ id, ttl: await readGrantedTtl(this.#client, id) }));
    return {
      granted: answers.flatMap(({ id, ttl }) => (ttl === undefined ? [] : [{ id, ttl }])),
      gone: answers.filter(({ ttl }) => ttl === undefined).map(({ id }) => id),
    };
  }

  /** Call this once the revisions that existed at the end of the survey are delivered. */
  announce(survey: LeaseSurvey): readonly Change[] {
    const granted = survey.granted.filter(({ id }) => !this.#announced.has(id));
    // A lease that was used meanwhile may have been granted again under the same id. The next survey decides.
    const revoked = survey.gone.filter((id) => this.#announced.has(id) && !this.#used.has(id));
    for (const { id } of granted) this.#announced.add(id);
    for (const id of revoked) this.#announced.delete(id);
    return granted.length + revoked.length === 0 ? [] : [{ kind: 'leases', granted, revoked }];
  }
}
