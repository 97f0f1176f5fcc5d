// Finds leaked locks. All etcd clients build locks and elections alike: each competitor has a key under one prefix that
// ends in the id of its lease, and the oldest key holds the lock. The API shows only whether a holder renews its lease. A
// holder that used to renew and has not done so for half of the lease's time counts as gone. One that never renewed is
// unknown, because it may have taken the lock for exactly that time.
//
// Most locks are never inspected twice: a short lease expires before anybody could decide about it.
import { type Millis, utf8Decode } from '@reknit/base';
import type { Client } from '@reknit/client';
import type { ContendedLock, Foresight } from '@reknit/model';

export interface LockWatchOptions {
  readonly now: () => Millis;
  /** Lends a client of the watched keyspace for the duration of `use`. */
  readonly withClient: <Result>(use: (client: LockClient) => Promise<Result>) => Promise<Result>;
}

export interface LockClient {
  readonly leases: Pick<Client['leases'], 'list' | 'timeToLive' | 'revoke'>;
  readonly kv: Pick<Client['kv'], 'range'>;
}

const LOOK_EVERY_MS: Millis = 15_000;
const CALL_TIMEOUT_MS: Millis = 2000;
const LONG_TTL_S = 60;
/** One poll asks at most this many questions. The rest waits for the next polls. */
const ASKED_MAX = 64;
/** The waiters of one lock are counted up to this number. */
const WAITERS_MAX = 100;
/** The API reports whole seconds, so smaller differences are ignored. */
const RESOLUTION_S = 1.5;

interface LongLease {
  readonly firstSeen: Millis;
  readonly seen: Millis;
  readonly grantedS: number;
  readonly leftS: number;
  /** The time at which it was last seen to be renewed. */
  readonly renewed: Millis | undefined;
  /** The keys whose last segment is the id of this lease, as a competitor's key is. */
  readonly competitorKeys: readonly string[];
}

interface SeenLock {
  readonly lease: bigint;
  /** This value is copied into incident records unchanged. */
  readonly lock: ContendedLock;
}

export class LockWatch {
  readonly #options: LockWatchOptions;
  /** A lease maps to undefined if it is too short to be of interest. */
  readonly #leases: Map<bigint, LongLease | undefined> = new Map();
  #locks: readonly SeenLock[] = [];
  #lookAt: Millis = 0;

  constructor(options: LockWatchOptions) {
    this.#options = options;
  }

  /** The locks that had waiters at the last poll. */
  get contended(): readonly ContendedLock[] {
    return this.#locks.map(({ lock }) => lock);
  }

  /** Polls if it is time. Errors are ignored, because other detectors report a store that does not answer. */
  lookIfDue(): void {
    const now = this.#options.now();
    if (now < this.#lookAt) return;
    this.#lookAt = now + LOOK_EVERY_MS;
    void this.look().catch(() => undefined);
  }

  async look(): Promise<void> {
    await this.#options.withClient(async (client) => {
      const { leases } = await client.leases.list({ timeoutMs: CALL_TIMEOUT_MS });
      const ids = new Set(leases.map(({ ID }) => ID));
      for (const id of this.#leases.keys()) if (!ids.has(id)) this.#leases.delete(id);
      const asked = [...ids].filter((id) => !this.#leases.has(id) || this.#leases.get(id) !== undefined).slice(0, ASKED_MAX);
      for (const id of asked) await this.#ask(client, id);
      const held = [...this.#leases].flatMap(([id, lease]) =>
        lease === undefined ? [] : lease.competitorKeys.map((key) => ({ id, lease, key })),
      );
      const locks = await Promise.all(held.map(({ id, lease, key }) => this.#lockOf(client, id, lease, key)));
      this.#locks = locks.filter((lock) => lock !== undefined);
    });
  }

  /** Polls now and predicts the effect of revoking the leaked locks. */
  async foresee(): Promise<Foresight> {
    await this.look();
    const leaked = this.#locks.filter(isLeaked);
    if (leaked.length === 0) return { kind: 'refused', reason: 'no lock has a holder that is gone' };
    return {
      kind: 'possible',
      blastRadius: leaked
        .map(({ lock: { key, holder, waiters } }) => `${key} goes from ${holder} to the next of ${waiters}`)
        .join('; '),
      expectedLoss: 'no data; but if its holder resumes, two may work at once, unless they check the fencing token',
      grounds: leaked.map(nameOf).join(),
    };
  }

  /**
   * Polls once more and revokes the locks whose holders are still gone.
   * @param grounds the grounds that `foresee` returned
   * @returns the revoked locks
   */
  async revoke(grounds: string): Promise<readonly string[]> {
    await this.look();
    const approved = new Set(grounds.split(','));
    const leaked = this.#locks.filter((seen) => isLeaked(seen) && approved.has(nameOf(seen)));
    await this.#options.withClient(async (client) => {
      for (const { lease } of leaked) await client.leases.revoke(lease, { timeoutMs: CALL_TIMEOUT_MS });
    });
    this.#locks = this.#locks.filter((seen) => !leaked.includes(seen));
    return leaked.map(({ lock: { key, holder } }) => `${key} from ${holder}`);
  }

  async #ask(client: LockClient, id: bigint): Promise<void> {
    const { TTL, grantedTTL, keys } = await client.leases.timeToLive(id, { keys: true, timeoutMs: CALL_TIMEOUT_MS });
    if (grantedTTL < LONG_TTL_S) return void this.#leases.set(id, undefined);
    const now = this.#options.now();
    const before = this.#leases.get(id);
    const expectedS = before === undefined ? TTL : before.leftS - (now - before.seen) / 1000;
    const suffix = `/${id.toString(16)}`;
    this.#leases.set(id, {
      firstSeen: before?.firstSeen ?? now,
      seen: now,
      grantedS: grantedTTL,
      leftS: TTL,
      renewed: TTL > expectedS + RESOLUTION_S ? now - (grantedTTL - TTL) * 1000 : before?.renewed,
      competitorKeys: keys.map((key) => utf8Decode(key)).filter((key) => key.endsWith(suffix)),
    });
  }

  /** Returns undefined if this lease does not hold the lock, or if nobody waits for it. */
  async #lockOf(client: LockClient, lease: bigint, known: LongLease, key: string): Promise<SeenLock | undefined> {
    const prefix = key.slice(0, key.lastIndexOf('/') + 1);
    const query = { key: prefix, prefix: true, keysOnly: true, limit: WAITERS_MAX } as const;
    const { kvs } = await client.kv.range(query, { timeoutMs: CALL_TIMEOUT_MS });
    const queue = kvs
      .filter((each) => /^[0-9a-f]+$/.test(utf8Decode(each.key).slice(prefix.length)))
      .sort((a, b) => a.createRevision - b.createRevision);
    const [holder] = queue;
    if (holder === undefined || utf8Decode(holder.key) !== key || queue.length === 1) return undefined;
    const now = this.#options.now();
    const lock: ContendedLock = {
      key: prefix.slice(0, -1),
      holder: `lease ${lease.toString(16)}`,
      holderState: stateOf(known, now),
      epoch: holder.createRevision,
      waiters: queue.length - 1,
      heldMs: Math.round(now - known.firstSeen),
    };
    return { lease, lock };
  }
}

const isLeaked = ({ lock }: SeenLock): boolean => lock.holderState === 'gone';
/** The name stays the same as long as the same lease holds the same lock. */
const nameOf = ({ lease, lock }: SeenLock): string => `${lease.toString(16)}@${lock.epoch}`;

function stateOf({ renewed, grantedS }: LongLease, now: Millis): ContendedLock['holderState'] {
  if (renewed === undefined) return 'unknown';
  return now - renewed > (grantedS * 1000) / 2 ? 'gone' : 'busy';
}
