// A host may run singletons only while it has its hold: a record in the store, and a lease that its agent keeps alive. Another host may
// start them as soon as the record is gone, so they must have ended before. Counted from the last answer of a quorum, or the last
// complete round of promises:
//
// - At 0.7 of the lease's time the agent ends them.
// - At 0.85 the fencing watchdog does, if the agent cannot.
// - At 1 another host may start them.
//
// A record with guarantors outlives its lease until one of them removes it (hold-promises.ts). So the promises also bind a controller
// that has given none, such as that of a new host.
import type { Millis } from '@reknit/base';
import type { CallOptions, Committed, LeaseId, StoreClient, Write } from '@reknit/model';
import { AGENT_KILLS_AT, type Ask, Lease, nextAsk, promisedByAllAt, STORE_LOST_AT, WATCHDOG_KILLS_AT } from '@reknit/model';
import type { Clock } from '@reknit/runtime';
import { type Declaration, decodeHost, type HostRecord, hostKey, leaseKey } from './place.js';

/** This is longer than all members of a store take to come back. The instances of a lost host are down for as long. */
export const HOLD_MS: Millis = 15_000;

export interface HostHoldOptions {
  readonly clock: Clock;
  readonly store: StoreClient;
  readonly host: string;
  readonly agentId: string;
  readonly observer: string;
  readonly callTimeoutMs: Millis;
}

interface Session {
  /** This is the id of its first lease. It lasts for as long as the record stays in the store. */
  readonly id: LeaseId;
  readonly lease: Lease;
  readonly needsLease?: true;
  /** All hosts that may remove the record. There are none if it may go with the lease. */
  readonly guarantors: readonly string[];
  /** The revision of the host's key. A transaction that compares it knows that this session has not ended. */
  readonly modRevision: number;
  /** The key's value, or undefined after a write whose outcome is unknown. */
  readonly value: string | undefined;
}

interface Written {
  readonly value: string;
  readonly guarantors: readonly string[];
}

/** Until a write is known to have committed, the store may hold the old record or the new one. */
function whileWriting(session: Session, { guarantors }: Written): Session {
  const areBothGuaranteed = session.guarantors.length > 0 && guarantors.length > 0;
  return {
    ...session,
    value: undefined,
    guarantors: areBothGuaranteed ? [...new Set([...session.guarantors, ...guarantors])] : [],
  };
}

export class HostHold {
  readonly #options: HostHoldOptions;
  readonly #call: CallOptions;
  #session: Session | undefined;
  #ask: Ask | undefined;
  #promisedAt: Millis = Number.NEGATIVE_INFINITY;
  #silent: readonly string[] = [];
  /** The hosts that may run one of this host's instances. They become its guarantors with the next `renew`. */
  peers: readonly string[] = [];
  /** Another agent that claims this host's name. */
  namesake: string | undefined;
  /** This is written to the host's record with the next `renew`. */
  declares: Declaration | undefined;

  constructor(options: HostHoldOptions) {
    this.#options = options;
    this.#call = { timeoutMs: options.callTimeoutMs };
  }

  /** Identifies the session. Anything that was read under another session has to be read again. */
  get session(): LeaseId | undefined {
    return this.#session?.id;
  }

  get modRevision(): number {
    return this.#session?.modRevision ?? -1;
  }

  /** The monotonic time at which the agent ends the singletons. */
  get endsAt(): Millis {
    return this.#after(AGENT_KILLS_AT);
  }

  /** The monotonic time at which the fencing watchdog ends them if the agent cannot. */
  get watchdogFencesAt(): Millis {
    return this.#after(WATCHDOG_KILLS_AT);
  }

  get isValid(): boolean {
    return this.#options.clock.now() < this.endsAt;
  }

  /** Unlike `isValid`, this is false while only promises keep the hold. */
  get reachesStore(): boolean {
    return this.#options.clock.now() < (this.#session?.lease.timeAt(AGENT_KILLS_AT) ?? Number.NEGATIVE_INFINITY);
  }

  /** The request for promises, while the store does not renew the hold. */
  get ask(): Ask | undefined {
    return this.#ask;
  }

  /** Says why singletons have to end, once the hold is not valid. */
  get whyLapsed(): string {
    const unpromised = `${this.#silent.join(', ')} did not promise not to replace it`;
    return `no quorum of the store confirms that it may run here, and ${this.#silent.length > 0 ? unpromised : 'another host may start it'}`;
  }

  collectPromises(promisesOf: (guarantor: string) => readonly Ask[]): void {
    const [session, now] = [this.#session, this.#options.clock.now()];
    const mayAsk = session !== undefined && session.guarantors.length > 0 && this.isValid;
    if (!mayAsk || now < session.lease.timeAt(STORE_LOST_AT)) {
      this.#ask = undefined;
      if (this.isValid) this.#silent = [];
      return;
    }
    const ask = nextAsk(this.#ask, { term: `${this.#options.host}/${session.id}`, at: now, forMs: HOLD_MS });
    const answers = session.guarantors.map((host) => promisesOf(host).find(({ term }) => term === ask.term));
    this.#ask = ask;
    this.#promisedAt = Math.max(this.#promisedAt, promisedByAllAt(ask, answers));
    this.#silent = session.guarantors.filter((_, index) => promisedByAllAt(ask, [answers[index]]) <= this.#after(0));
  }

  /** Rejects when the store does not answer. */
  async renew(): Promise<void> {
    const session = this.#session;
    if (session === undefined || session.needsLease) return this.#open();
    const outcome = await session.lease.renew();
    if (this.#session !== session) return;
    if (outcome === 'renewed') return session.value === this.#record(session.id).value ? undefined : this.#restate(session);
    this.#session = session.guarantors.length > 0 ? { ...session, needsLease: true } : undefined;
    if (this.#session !== undefined) await this.#open();
  }

  /** Rewrites the host's record under the same lease, so that the hold never lapses. */
  async #restate(before: Session): Promise<void> {
    const record = this.#record(before.id);
    const session = whileWriting(before, record);
    this.#session = session;
    const modRevision = await this.#revisionOf(before);
    if (this.#session !== session) return;
    const outcome = await this.#put(modRevision, { ...record, lease: session.lease.id });
    if (outcome.committed && this.#session === session) this.#session = { ...session, ...record, modRevision: outcome.revision };
  }

  #record(session: LeaseId): Written {
    const { host } = this.#options;
    const guarantors = [...new Set(this.peers)].filter((peer) => peer !== host).sort();
    return { guarantors, value: this.#value(guarantors.length > 0 ? { guarantors, session } : {}) };
  }

  /** A write whose answer was lost may have changed it. */
  async #revisionOf({ value, modRevision }: Session): Promise<number> {
    if (value !== undefined) return modRevision;
    const { store, host, agentId } = this.#options;
    const found = await store.get('_system', hostKey(host), this.#call);
    const holder = found === undefined ? undefined : decodeHost(found.value);
    return found !== undefined && holder?.agentId === agentId && holder.left === undefined ? found.modRevision : modRevision;
  }

  #value(more: Partial<HostRecord>): string {
    const { agentId, observer } = this.#options;
    const { declares } = this;
    const record: HostRecord = { agentId, observer, ...(declares && { declares }), ...more };
    return JSON.stringify(record);
  }

  /** Returns true if the instances stay here and no other host takes them. The next agent of this host then adopts them. */
  async leave(living: readonly string[]): Promise<boolean> {
    const session = this.#session;
    this.#session = undefined;
    if (session === undefined) return false;
    const value = this.#value({ left: living });
    const { committed } = await this.#put(await this.#revisionOf(session), { value });
    if (committed) void session.lease.revoke();
    return committed;
  }

  async #open(): Promise<void> {
    const { store, host, agentId } = this.#options;
    const found = await store.get('_system', hostKey(host), this.#call);
    const holder = found === undefined ? undefined : decodeHost(found.value);
    this.namesake = holder === undefined || holder.agentId === agentId || holder.left !== undefined ? undefined : holder.observer;
    // As long as the record of this session has stayed, no instance was taken from here.
    if (holder?.session !== this.session) this.#session = undefined;
    if (this.namesake !== undefined) return;
    const lease = await Lease.grant(this.#options, HOLD_MS, this.#call);
    const id = this.session ?? lease.id;
    const record = this.#record(id);
    this.#session &&= whileWriting(this.#session, record);
    const outcome = await this.#put(found?.modRevision ?? 0, { ...record, lease: lease.id }).catch((error: unknown) => {
      // The write may have put a deadline on the instances that the last agent left running.
      if (holder?.left !== undefined && holder.agentId === agentId)
        this.#session = { id, lease, needsLease: true, guarantors: [], modRevision: -1, value: undefined };
      throw error;
    });
    if (outcome.committed) this.#session = { ...record, id, lease, modRevision: outcome.revision };
  }

  /** Writes the host's record, unless it has changed since that revision. */
  #put(
    modRevision: number,
    { value, guarantors = [], ...leased }: Partial<Written> & { readonly value: string; readonly lease?: LeaseId },
  ): Promise<Committed> {
    const { store, host } = this.#options;
    const key = hostKey(host);
    const put: Write = { kind: 'put', key, value };
    const writes =
      guarantors.length > 0 ? [put, { ...put, key: leaseKey(host), value: '{}', ...leased }] : [{ ...put, ...leased }];
    return store.transact('_system', { when: [{ key, modRevision }], writes }, this.#call);
  }

  #after(share: number): Millis {
    if (this.#session === undefined) return Number.NEGATIVE_INFINITY;
    return Math.max(this.#session.lease.timeAt(share), this.#promisedAt + share * HOLD_MS);
  }
}
