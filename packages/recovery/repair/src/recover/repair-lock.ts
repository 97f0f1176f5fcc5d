// Only one voter of a group at a time is taken out of service voluntarily, on whichever host it runs. Otherwise two
// agents that see the same healthy majority at the same moment would each take a member from it.
//
// The lock is a key in the store under a lease. It ends with the incident that it was taken for, or a while after its
// agent. Its holder checks the other voters only after it has got the lock.
import { type Millis, messageOf } from '@reknit/base';
import type { CallOptions, StoreClient } from '@reknit/model';
import { Lease, repeatRounds } from '@reknit/model';
import { type Clock, sleep, type Timer } from '@reknit/runtime';

/** A dead agent's lock blocks the others for this long. */
const LOCK_TTL_MS: Millis = 10_000;
const KEEP_EVERY_MS: Millis = 3000;
/** A rolling restart asks for the lock a moment before the previous member's lock is released, so it retries for this long. */
const ASK_FOR_MS: Millis = 3000;
const ASK_EVERY_MS: Millis = 250;
/** The holder has checked the other voters and begun its repair within this time. */
const BEGUN_WITHIN_MS: Millis = 10_000;

export interface RepairLockOptions {
  readonly clock: Clock;
  readonly store: StoreClient;
  readonly observer: string;
  readonly callTimeoutMs: Millis;
  /** True if other agents supervise members too, so that a local lock is not enough. */
  readonly isShared: () => boolean;
  /** Tells whether no work on the subject is under way. */
  readonly isAtRest: (subject: string) => boolean;
}

interface Lock {
  readonly subject: string;
  /** Resolves with the reason for a refusal, or with undefined if the lock was granted. */
  readonly answer: Promise<string | undefined>;
  givenAt?: Millis;
  lease?: Lease | undefined;
  renewals?: Timer;
}

export class RepairLock {
  readonly #options: RepairLockOptions;
  readonly #call: CallOptions;
  /** The locks by group. */
  readonly #locks: Map<string, Lock> = new Map();

  constructor(options: RepairLockOptions) {
    this.#options = options;
    this.#call = { timeoutMs: options.callTimeoutMs };
  }

  /**
   * Resolves with the reason for a refusal, or with undefined once the lock is held. It is held until `review` finds the
   * subject idle. Never rejects.
   */
  async take(group: string, subject: string): Promise<string | undefined> {
    const { clock } = this.#options;
    const deadline = clock.now() + ASK_FOR_MS;
    for (;;) {
      const refusal = await this.#take(group, subject);
      if (refusal === undefined || clock.now() >= deadline) return refusal;
      await sleep(clock, ASK_EVERY_MS);
    }
  }

  /** Requests the lock without waiting. It may have been granted by the next check. */
  askFor(group: string, subject: string): void {
    if (!this.#locks.has(group)) void this.#take(group, subject);
  }

  /** True if other agents supervise members too and this subject does not hold the lock. */
  lacks(group: string, subject: string): boolean {
    const own = this.#locks.get(group);
    return this.#options.isShared() && (own?.subject !== subject || own.givenAt === undefined);
  }

  /** Releases the lock if the work on the subject is over or was never begun. */
  review(subject: string): void {
    if (this.#options.isAtRest(subject)) this.giveBack(subject);
  }

  giveBack(subject: string): void {
    for (const [group, lock] of this.#locks) if (lock.subject === subject) this.#drop(group, lock);
  }

  /** Called when the agent ends. Work that is under way goes on and keeps its lock until the lease expires. */
  end(): void {
    for (const { renewals } of this.#locks.values()) renewals?.cancel();
    this.#locks.clear();
  }

  async #take(group: string, subject: string): Promise<string | undefined> {
    const own = this.#locks.get(group);
    if (own !== undefined) return own.subject === subject ? own.answer : `${own.subject} is being repaired`;
    const lock: Lock = { subject, answer: Promise.resolve().then(() => this.#ask(group, lock)) };
    this.#locks.set(group, lock);
    lock.renewals = repeatRounds(this.#options.clock, KEEP_EVERY_MS, async () => this.#renew(lock));
    const refusal = await lock.answer;
    if (refusal === undefined) lock.givenAt = this.#options.clock.now();
    // The lock may have been released before it was granted.
    if (refusal !== undefined || this.#locks.get(group) !== lock) this.#drop(group, lock);
    return refusal;
  }

  async #ask(group: string, lock: Lock): Promise<string | undefined> {
    const { store, observer, isShared } = this.#options;
    if (!isShared()) return undefined;
    const key = turnKey(group);
    try {
      lock.lease = await Lease.grant(this.#options, LOCK_TTL_MS, this.#call);
      const value = `${lock.subject} is being repaired by the ${observer}`;
      const writes = [{ kind: 'put', key, value, lease: lock.lease.id }] as const;
      const { committed } = await store.transact('_system', { when: [{ key, createRevision: 0 }], writes }, this.#call);
      if (!committed) return (await store.get('_system', key, this.#call))?.value ?? 'another repair has only just finished';
      return undefined;
    } catch (error) {
      return `no quorum answers, so another repair may be running (${messageOf(error)})`;
    }
  }

  #renew(lock: Lock): void {
    if (lock.givenAt !== undefined && this.#options.clock.now() - lock.givenAt > BEGUN_WITHIN_MS) this.review(lock.subject);
    // It does not wait for the answer, so that a slow store cannot delay the next keep-alive.
    void lock.lease?.renew().catch(() => undefined);
  }

  #drop(group: string, lock: Lock): void {
    if (this.#locks.get(group) === lock) this.#locks.delete(group);
    lock.renewals?.cancel();
    void lock.lease?.revoke();
    lock.lease = undefined;
  }
}

const turnKey = (group: string): string => `reknit/turns/${group}`;
