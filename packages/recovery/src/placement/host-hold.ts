// A host may run singletons only while it has its hold: a lease in the store that its agent keeps alive. Another host may
// start them as soon as the lease's key is gone, so they must have ended before. Counted from the last answer of a
// quorum:
//
// - At 0.7 of the lease's time the agent ends them.
// - At 0.85 the fencing watchdog does, if the agent cannot.
// - At 1 another host may start them.
import type { Millis } from '@reknit/base';
import type { Clock } from '@reknit/runtime';
import { Lease } from '../lease.js';
import type { CallOptions, Committed, LeaseId, StoreClient } from '../store-client.js';
import { type Declaration, decodeHost, type HostRecord, hostKey } from './place.js';

/** This is longer than all members of a store take to come back. The instances of a lost host are down for as long. */
export const HOLD_MS: Millis = 15_000;
const AGENT_ENDS_AT = 0.7;
const WATCHDOG_FENCES_AT = 0.85;

export interface HostHoldOptions {
  readonly clock: Clock;
  readonly store: StoreClient;
  readonly host: string;
  readonly agentId: string;
  readonly observer: string;
  readonly callTimeoutMs: Millis;
}

interface Session {
  readonly lease: Lease;
  /** The revision of the host's key. A transaction that compares it knows that this session has not ended. */
  readonly modRevision: number;
  /** The key's value, or undefined after a write whose outcome is unknown. */
  readonly value: string | undefined;
}

export class HostHold {
  readonly #options: HostHoldOptions;
  readonly #call: CallOptions;
  #session: Session | undefined;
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
    return this.#session?.lease.id;
  }

  get modRevision(): number {
    return this.#session?.modRevision ?? -1;
  }

  /** The monotonic time at which the agent ends the singletons. */
  get endsAt(): Millis {
    return this.#after(AGENT_ENDS_AT);
  }

  /** The monotonic time at which the fencing watchdog ends them if the agent cannot. */
  get watchdogFencesAt(): Millis {
    return this.#after(WATCHDOG_FENCES_AT);
  }

  /** @deprecated Use `watchdogFencesAt`. */
  get leashEndsAt(): Millis {
    return this.watchdogFencesAt;
  }

  get isValid(): boolean {
    return this.#options.clock.now() < this.endsAt;
  }

  /** Rejects when the store does not answer. */
  async renew(): Promise<void> {
    const session = this.#session;
    if (session === undefined) return this.#open();
    const outcome = await session.lease.renew();
    if (this.#session !== session) return;
    if (outcome === 'expired') this.#session = undefined;
    else if (session.value !== this.#value()) await this.#restate(session);
  }

  /** Rewrites the host's record under the same lease, so that the hold never lapses. */
  async #restate(before: Session): Promise<void> {
    const value = this.#value();
    const session = { ...before, value: undefined };
    this.#session = session;
    const modRevision = await this.#revisionOf(before);
    if (this.#session !== session) return;
    const outcome = await this.#put(modRevision, { value, lease: session.lease.id });
    if (outcome.committed && this.#session === session) this.#session = { ...session, modRevision: outcome.revision, value };
  }

  /** A write whose answer was lost may have changed it. */
  async #revisionOf({ value, modRevision }: Session): Promise<number> {
    if (value !== undefined) return modRevision;
    const { store, host, agentId } = this.#options;
    const found = await store.get('_system', hostKey(host), this.#call);
    const holder = found === undefined ? undefined : decodeHost(found.value);
    return found !== undefined && holder?.agentId === agentId && holder.left === undefined ? found.modRevision : modRevision;
  }

  #value(left?: readonly string[]): string {
    const { agentId, observer } = this.#options;
    const { declares } = this;
    const record: HostRecord = { agentId, observer, ...(declares && { declares }), ...(left && { left }) };
    return JSON.stringify(record);
  }

  /** Returns true if the instances stay here and no other host takes them. The next agent of this host then adopts them. */
  async leave(living: readonly string[]): Promise<boolean> {
    const session = this.#session;
    this.#session = undefined;
    if (session === undefined) return false;
    const value = this.#value(living);
    const { committed } = await this.#put(await this.#revisionOf(session), { value });
    if (committed) void session.lease.revoke();
    return committed;
  }

  async #open(): Promise<void> {
    const { store, host, agentId } = this.#options;
    const found = await store.get('_system', hostKey(host), this.#call);
    const holder = found === undefined ? undefined : decodeHost(found.value);
    this.namesake = holder === undefined || holder.agentId === agentId || holder.left !== undefined ? undefined : holder.observer;
    if (this.namesake !== undefined) return;
    const lease = await Lease.grant(this.#options, HOLD_MS, this.#call);
    const value = this.#value();
    const outcome = await this.#put(found?.modRevision ?? 0, { value, lease: lease.id });
    if (outcome.committed) this.#session = { lease, modRevision: outcome.revision, value };
  }

  /** Writes the host's record, unless it has changed since that revision. */
  #put(modRevision: number, record: { readonly value: string; readonly lease?: LeaseId }): Promise<Committed> {
    const { store, host } = this.#options;
    const key = hostKey(host);
    return store.transact('_system', { when: [{ key, modRevision }], writes: [{ kind: 'put', key, ...record }] }, this.#call);
  }

  #after(share: number): Millis {
    return this.#session?.lease.timeAt(share) ?? Number.NEGATIVE_INFINITY;
  }
}
