// Lets one agent at a time do a duty that only some agents can do, such as the backup. The controller's election does not serve for
// that, because the controller may be an agent whose file does not declare the duty.
//
// The holder has a key in `_system` under a lease, and keeps a report for the other agents in it. The key is written only when the
// report changes, because each write adds to the history of an external etcd, which Reknit never compacts. The holder ends its term
// before the store does.
import { type Millis, parseJson } from '@reknit/base';
import type { CallOptions, KeyValue, StoreClient } from '@reknit/model';
import { Lease, repeatRounds } from '@reknit/model';
import type { Clock, Timer } from '@reknit/runtime';

/** A dead holder is replaced after this time. It outlasts several elections of the store's leader. */
const LEASE_MS: Millis = 10_000;
const ROUND_EVERY_MS: Millis = 1000;
const CALL: CallOptions = { timeoutMs: 2000 };
/** An agent that has resigned does not compete for this long. The others try every second. */
const STAND_BACK_MS: Millis = 5000;

export interface DutyHolder<Report> {
  readonly agentId: string;
  readonly report: Report;
}

export interface DutyLeaseOptions<Report> {
  readonly clock: Clock;
  readonly store: StoreClient;
  readonly key: string;
  /** It stays the same across restarts, so that an agent takes over from its predecessor at once. */
  readonly agentId: string;
  /** Returns what the other agents should know. It is asked once in each round. */
  readonly report: () => Report;
}

interface Session {
  readonly lease: Lease;
  holdsKey: boolean;
}

export class DutyLease<Report> {
  readonly #options: DutyLeaseOptions<Report>;
  #session: Session | undefined;
  #other: { readonly holder: DutyHolder<Report>; readonly seenAt: Millis } | undefined;
  #standsBackUntil: Millis = Number.NEGATIVE_INFINITY;
  readonly #rounds: Timer;
  #ended = false;

  constructor(options: DutyLeaseOptions<Report>) {
    this.#options = options;
    this.#rounds = repeatRounds(options.clock, ROUND_EVERY_MS, () => this.#step());
  }

  /** How much longer this agent may do the duty without hearing from the store. It is 0 unless it is the holder. */
  heldForMs(): Millis {
    return this.#session?.holdsKey === true ? this.#session.lease.remainingMs : 0;
  }

  /** Returns the other agent that does the duty, if the store has named one lately. */
  other(): DutyHolder<Report> | undefined {
    return this.#other !== undefined && this.#options.clock.now() - this.#other.seenAt < LEASE_MS
      ? this.#other.holder
      : undefined;
  }

  /** The longest time that may have passed since the other agent last renewed its lease, and so stood by its report. */
  otherSilentForMsMax(): Millis {
    return LEASE_MS + this.#options.clock.now() - (this.#other?.seenAt ?? Number.NEGATIVE_INFINITY);
  }

  /** Leaves the duty to another agent. If none takes it, this one does again. */
  resign(): void {
    this.#standsBackUntil = this.#options.clock.now() + STAND_BACK_MS;
    void this.#release();
  }

  /** Gives up the lease, so that nobody has to wait for it to expire. Never rejects. */
  end(): Promise<void> {
    this.#ended = true;
    this.#rounds.cancel();
    return this.#release();
  }

  async #release(): Promise<void> {
    const session = this.#session;
    this.#session = undefined;
    await session?.lease.revoke();
  }

  /** Throws if the store does not answer. The term then lasts until its deadline. */
  async #step(): Promise<void> {
    const { clock, store, key, agentId } = this.#options;
    const [found] = await Promise.all([store.get('_system', key, CALL), this.#renew()]);
    const holder = found === undefined ? undefined : parseHolder<Report>(found.value);
    this.#other = holder === undefined || holder.agentId === agentId ? undefined : { holder, seenAt: clock.now() };
    const isTaken = found !== undefined && holder?.agentId !== agentId;
    if (isTaken || this.#ended || clock.now() < this.#standsBackUntil) return await this.#release();
    await this.#write(this.#session ?? (await this.#grant()), found);
  }

  async #renew(): Promise<void> {
    if ((await this.#session?.lease.renew()) === 'expired') this.#session = undefined;
  }

  async #grant(): Promise<Session> {
    this.#session = { lease: await Lease.grant(this.#options, LEASE_MS, CALL), holdsKey: false };
    return this.#session;
  }

  async #write(session: Session, found: KeyValue | undefined): Promise<void> {
    if (this.#ended) return await this.#release();
    const { store, key, agentId, report } = this.#options;
    const lease = session.lease.id;
    const value = JSON.stringify({ format: 1, agentId, lease, report: report() });
    if (found === undefined) session.holdsKey = false;
    const when = [{ key, modRevision: found?.modRevision ?? 0 }];
    const isWritten =
      value === found?.value ||
      (await store.transact('_system', { when, writes: [{ kind: 'put', key, value, lease }] }, CALL)).committed;
    // A write that lost against an earlier one of this agent leaves the key in its hands.
    if (isWritten) session.holdsKey = true;
  }
}

/** Returns undefined for the record of a later version, which still counts as taken. */
function parseHolder<Report>(text: string): DutyHolder<Report> | undefined {
  const { format, agentId, report } = Object(parseJson(text));
  return format === 1 && typeof agentId === 'string' && typeof report === 'object' ? { agentId, report } : undefined;
}
