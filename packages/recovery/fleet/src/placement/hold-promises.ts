// Exchanges the promises that keep the holds of hosts through a stall of the store (see ../promises.ts). This agent asks for its own
// hold, and is a guarantor of the others: it removes the record of a lost host, which lets the controller move its instances.
import type { Millis } from '@reknit/base';
import type { HoldReport, HostEvidence, SubjectReport } from '@reknit/health';
import { type ReportedState, stateIn } from '@reknit/health';
import type { KeyValue } from '@reknit/model';
import { AGENT_KILLS_AT, type Ask, sameAsk } from '@reknit/model';
import type { Timer } from '@reknit/runtime';
import { HOLD_MS, type HostHold, type HostHoldOptions } from './host-hold.js';
import { decodeHost, hostKey, leaseKey } from './place.js';
import type { Records } from './read-records.js';

/** A request and its answer each wait for up to this time, and have almost seven seconds together. */
const EXCHANGE_EVERY_MS: Millis = 500;
/** An instance that is starting or failing may have a process too, or get one at any moment. */
const MAY_RUN: readonly ReportedState[] = ['running', 'degraded', 'starting', 'down', 'unknown'];

export interface HoldPromisesOptions extends HostHoldOptions {
  /** The gossip between the agents. */
  readonly fleet?: { hosts(): readonly HostEvidence[]; announce(): void } | undefined;
}

interface HoldPromisesCallbacks {
  readonly onExtended: () => void;
  readonly tell: (subject: undefined, text: string) => void;
}

export class HoldPromises {
  readonly #options: HoldPromisesOptions;
  readonly #hold: HostHold;
  readonly #callbacks: HoldPromisesCallbacks;
  /** The promises that have not run out, by the host that got them. */
  readonly #given: Map<string, { readonly ask: Ask; readonly until: Millis }> = new Map();
  /** When this agent first read each record of a host. It may have promised just before, or may not have been asked yet. */
  #readAt: WeakMap<KeyValue, Millis> = new WeakMap();
  #lookedAt: Millis = Number.NEGATIVE_INFINITY;
  #hasTold = false;
  #timer: Timer | undefined;

  constructor(options: HoldPromisesOptions, hold: HostHold, callbacks: HoldPromisesCallbacks) {
    this.#options = options;
    this.#hold = hold;
    this.#callbacks = callbacks;
  }

  begin(): void {
    const { clock, fleet } = this.#options;
    if (fleet === undefined) return;
    this.#timer = clock.after(EXCHANGE_EVERY_MS, () => {
      this.begin();
      const reports = fleet.hosts().flatMap(({ report, ageMs = 0 }) => (ageMs < HOLD_MS ? (report?.hold ?? []) : []));
      const [hasAsked, hasPromised] = [this.#ask(reports), this.#promise(reports)];
      if (hasAsked || hasPromised) fleet.announce();
    });
  }

  end(): void {
    this.#timer?.cancel();
  }

  /** Returns undefined while all hosts reach the store. */
  report(): HoldReport | undefined {
    const { ask } = this.#hold;
    const promised = [...this.#given.values()].map((given) => given.ask);
    return ask === undefined && promised.length === 0 ? undefined : { host: this.#options.host, ask, promised };
  }

  /** A store that was restored may place an instance here, while another host still runs it on this agent's promise. */
  objectionTo(subject: string): string | undefined {
    if (this.#given.size === 0) return undefined;
    const runsIt = (each: SubjectReport): boolean =>
      each.subject === subject && MAY_RUN.includes(stateIn(each)) && each.isUnconfirmed !== true;
    const holder = this.#options.fleet
      ?.hosts()
      .find(({ name, report }) => this.#given.has(name) && report?.subjects.some(runsIt));
    return holder && `it still runs on ${holder.name}, which does not reach the store`;
  }

  /** Returns whether there is a new request to send. */
  #ask(reports: readonly HoldReport[]): boolean {
    const hold = this.#hold;
    const { ask, endsAt } = hold;
    hold.collectPromises((guarantor) => reports.flatMap(({ host, promised }) => (host === guarantor ? promised : [])));
    if (hold.ask === undefined) this.#hasTold = false;
    if (hold.endsAt > endsAt) {
      this.#callbacks.onExtended();
      const text = 'the store does not answer: the instances here keep running while all other hosts promise not to replace them';
      if (!this.#hasTold) this.#callbacks.tell(undefined, text);
      this.#hasTold = true;
    }
    return hold.ask !== undefined && hold.ask !== ask;
  }

  /** Returns whether there is a new promise to send. */
  #promise(reports: readonly HoldReport[]): boolean {
    const now = this.#options.clock.now();
    for (const [host, { until }] of this.#given) if (until <= now) this.#given.delete(host);
    // The agent that holds this host's name would not keep the promise.
    if (this.#hold.namesake !== undefined) return false;
    let hasPromised = false;
    for (const { host, ask } of reports) {
      if (ask === undefined || sameAsk(ask, this.#given.get(host)?.ask)) continue;
      this.#given.set(host, { ask, until: now + ask.forMs });
      hasPromised = true;
    }
    return hasPromised;
  }

  /** Removes the record of each host whose lease is gone and that has no promise from here. Rejects when the store does not answer. */
  async expire(records: Records): Promise<void> {
    const { clock, host: here } = this.#options;
    // After an outage of the store the others get the time of a lease to find it again.
    if (clock.now() - this.#lookedAt > AGENT_KILLS_AT * HOLD_MS) this.#readAt = new WeakMap();
    this.#lookedAt = clock.now();
    for (const [key, record] of records) {
      if (!key.startsWith(hostKey(''))) continue;
      const host = key.slice(hostKey('').length);
      const readAt = this.#readAt.get(record) ?? clock.now();
      this.#readAt.set(record, readAt);
      if (records.has(leaseKey(host)) || clock.now() < readAt + HOLD_MS) continue;
      if (guarantorsIn(record).includes(here) && !this.#given.has(host)) await this.#remove(host, record);
    }
  }

  /** Removes the record on an operator's word that the host is gone. */
  async abandon(host: string, records: Records): Promise<void> {
    const record = records.get(hostKey(host));
    if (record !== undefined && !this.#given.has(host)) await this.#remove(host, record);
  }

  /** A host that takes a new lease rewrites its record, so this has no effect if it arrives late. */
  async #remove(host: string, { modRevision }: KeyValue): Promise<void> {
    const { store, callTimeoutMs } = this.#options;
    const key = hostKey(host);
    const when = [
      { key, modRevision },
      { key: leaseKey(host), createRevision: 0 },
    ];
    await store.transact('_system', { when, writes: [{ kind: 'delete', key }] }, { timeoutMs: callTimeoutMs });
  }
}

const guarantorsIn = (record: KeyValue | undefined): readonly string[] => decodeHost(record?.value ?? '')?.guarantors ?? [];

/** True if only promises can still keep the host's hold. It does not reach the store then, and so takes no order. */
export const hasLostLease = (host: string, records: Records): boolean =>
  !records.has(leaseKey(host)) && guarantorsIn(records.get(hostKey(host))).length > 0;

/** True if the host has lost its lease, and neither it nor any of its guarantors is declared any longer. No agent ends its hold then. */
export const isOrphaned = (host: string, records: Records, declared: readonly string[]): boolean =>
  hasLostLease(host, records) && ![host, ...guarantorsIn(records.get(hostKey(host)))].some((each) => declared.includes(each));
