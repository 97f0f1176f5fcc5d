// Finds out whether the store serves, as a client would: by a linearizable read through any member, and by one through each member of
// this host. It changes nothing.
import type { Millis } from '@reknit/base';
import { type Said, saidBy } from '@reknit/base/codes';
import type { StoreReport } from '@reknit/health';
import { NO_STORE } from '@reknit/model';
import type { HostContext } from '../host-context.js';
import type { ExternalStore } from './options.js';

const READ_EVERY_MS: Millis = 2000;
/** This is longer than an election. */
const TIMEOUT_MS: Millis = 2000;
/** A trial write costs etcd an entry in its log, so it is rarer than a read. */
const TRY_WRITE_EVERY_MS: Millis = 6000;
const KEY = 'reknit/canary';
/** No subject has this name. */
const ANY_MEMBER = '';

export interface ReadOutcome {
  /** Both times are monotonic. */
  readonly sentAt: Millis;
  readonly endedAt: Millis;
  readonly failure: string | undefined;
  readonly code: string | undefined;
  /** The member's boot that was asked. */
  readonly bootId: string | undefined;
}

export class StoreProbe {
  readonly #host: HostContext;
  readonly #external: ExternalStore | undefined;
  readonly #beganAt: Millis;
  /** The newest outcome for each member, and for `ANY_MEMBER`. */
  readonly #outcomes: Map<string, ReadOutcome> = new Map();
  /** The time at which each was last asked. */
  readonly #askedAt: Map<string, Millis> = new Map();
  #hasServed = false;
  #tryWriteAt: Millis = Number.NEGATIVE_INFINITY;

  constructor(host: HostContext, external: ExternalStore | undefined) {
    this.#host = host;
    this.#external = external;
    this.#beganAt = host.runtime.clock.now();
  }

  /** Sends the reads that are due. What has not succeeded yet is read twice as often. */
  readIfDue(): void {
    const now = this.#host.runtime.clock.now();
    for (const [name, bootId] of this.#targets()) {
      const last = this.#outcomes.get(name);
      const isWell = last !== undefined && last.failure === undefined && last.bootId === bootId;
      const dueAt = (this.#askedAt.get(name) ?? Number.NEGATIVE_INFINITY) + (isWell ? READ_EVERY_MS : READ_EVERY_MS / 2);
      if (now >= dueAt) void this.#read(name, bootId);
    }
  }

  /** Never rejects. */
  async readNow(): Promise<void> {
    await Promise.all(this.#targets().map(([name, bootId]) => this.#read(name, bootId)));
  }

  /** Returns undefined until a read through this boot of the member has ended. */
  ofMember(subject: string, bootId: string): ReadOutcome | undefined {
    const outcome = this.#outcomes.get(subject);
    return outcome?.bootId === bootId ? outcome : undefined;
  }

  haveMembersServedSince(time: Millis): boolean {
    return this.#targets().every(([name, bootId]) => {
      const outcome = bootId === undefined ? undefined : this.ofMember(name, bootId);
      return name === ANY_MEMBER || (outcome !== undefined && outcome.failure === undefined && outcome.sentAt >= time);
    });
  }

  /** Returns undefined if the agent uses no store. */
  report(): StoreReport | undefined {
    const { store, runtime, settings } = this.#host;
    if (store === NO_STORE) return undefined;
    const now = runtime.clock.now();
    // The read through any member may have hung at one that has failed, while a member of this host has served.
    const asked = this.#external === undefined ? this.#targets().map(([name]) => name) : [ANY_MEMBER];
    const outcomes = asked.flatMap((name) => this.#outcomes.get(name) ?? []);
    const recent = outcomes.filter(({ endedAt }) => now - endedAt <= READ_EVERY_MS + TIMEOUT_MS);
    const best = recent.find(({ failure }) => failure === undefined) ?? outcomes[0];
    const explained = best?.failure === undefined ? undefined : this.#external?.explain?.(best.failure, best.code);
    const mayBeStarting = !this.#hasServed && explained?.refusal === undefined;
    return {
      ageMs: best === undefined ? undefined : Math.round(now - best.endedAt),
      failure: best?.failure,
      isStarting: mayBeStarting && now - this.#beganAt < settings.readyTimeoutMs ? true : undefined,
      external: this.#external?.endpoints(),
      ...explained,
    };
  }

  #targets(): readonly (readonly [name: string, bootId: string | undefined])[] {
    const host = this.#host;
    if (host.store === NO_STORE) return [];
    const members = [...host.supervisors.values()].flatMap(({ subject, state }) =>
      state.kind === 'living' && host.role(subject).servesStore ? [[subject, state.boot.bootId] as const] : [],
    );
    return [[ANY_MEMBER, undefined], ...members];
  }

  async #read(name: string, bootId: string | undefined): Promise<void> {
    const { store, driver, runtime } = this.#host;
    const sentAt = runtime.clock.now();
    this.#askedAt.set(name, sentAt);
    const options = { timeoutMs: TIMEOUT_MS, ...(name === ANY_MEMBER ? {} : { endpoint: driver.endpoint(name) }) };
    const failure = await store
      .get('default', KEY, options)
      .then(() => (name === ANY_MEMBER ? this.#tryWrite() : undefined), saidBy);
    if (failure === undefined && (name === ANY_MEMBER || this.#external === undefined)) this.#hasServed = true;
    // A read that has hung for long must not replace the outcome of a later one.
    if (sentAt >= (this.#outcomes.get(name)?.sentAt ?? sentAt))
      this.#outcomes.set(name, { sentAt, endedAt: runtime.clock.now(), failure: failure?.text, code: failure?.code, bootId });
  }

  /**
   * An existing etcd may allow reads and refuse writes. It checks the permission and the quota before the condition, which is never true.
   * @returns the refusal
   */
  async #tryWrite(): Promise<Said | undefined> {
    const { store, runtime } = this.#host;
    if (this.#external?.explain === undefined || runtime.clock.now() < this.#tryWriteAt) return undefined;
    const when = [0, 1].map((createRevision) => ({ key: KEY, createRevision }));
    const failure = await store
      .transact('default', { when, writes: [{ kind: 'put', key: KEY, value: '' }] }, { timeoutMs: TIMEOUT_MS / 2 })
      .then(() => undefined, saidBy);
    if (failure === undefined) this.#tryWriteAt = runtime.clock.now() + TRY_WRITE_EVERY_MS;
    return failure !== undefined && this.#external.explain(failure.text, failure.code).refusal !== undefined
      ? failure
      : undefined;
  }
}
