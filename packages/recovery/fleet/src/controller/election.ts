// One agent's part in the election of the controller, using only the etcd API. A session is a lease with a key of the
// agent's own, and the controller is the agent whose session holds the election key. The **controller epoch** is the
// create revision of that key. It only rises, and every write of the controller is a transaction that compares it, so the
// pending writes of a deposed controller change nothing.
//
// The controller ends its own term before the store does (see `Lease`), so two agents never both believe that they are the
// controller.
import { type Millis, newestLevel, parseJson } from '@reknit/base';
import type {
  CallOptions,
  Committed,
  Condition,
  ControllerRecord,
  KeyValue,
  KnownController,
  LeaseId,
  StoreClient,
  Write,
} from '@reknit/model';
import { AgentsLevel, agentKey, CONTROLLER_KEY, FLEET_KEY, Lease, NO_STORE, repeatRounds } from '@reknit/model';
import type { Clock, Timer } from '@reknit/runtime';

/** A dead controller is replaced after this time. It is longer than an election of the store's own leader. */
const SESSION_MS: Millis = 5000;
/** Four keep-alives may be lost. */
const ROUND_EVERY_MS: Millis = 1000;
/** This is shorter than a round, so that one lost call does not cost two rounds. */
const CALL: CallOptions = { timeoutMs: 900 };
/** An agent that has resigned does not run for this long. The others try every second. */
const STAND_BACK_MS: Millis = 10_000;

export type Role =
  /** The agent has no session, because the store cannot be reached or has not been yet. */
  | { readonly kind: 'none' }
  | { readonly kind: 'candidate'; readonly session: LeaseId; readonly controller: KnownController | undefined }
  | { readonly kind: 'controller'; readonly session: LeaseId; readonly controllerEpoch: number };

export interface ControllerElectionCallbacks {
  readonly onElected: (controllerEpoch: number) => void;
  /** Gets the controller epoch that has ended. No work of that epoch may go on. */
  readonly onDeposed: (controllerEpoch: number, reason: string) => void;
  /** Called at each attempt while the agent is too old to get a session, and so is no candidate. */
  readonly onOutdated?: (reason: string) => void;
}

export interface ControllerElectionOptions {
  readonly clock: Clock;
  readonly store: StoreClient;
  readonly agentId: string;
  readonly observer: string;
  readonly subjects: readonly string[];
  /** The name of this machine, if it is one of several. */
  readonly host?: string | undefined;
  /** By default the election creates its own. */
  readonly level?: AgentsLevel;
}

export class ControllerElection {
  readonly #options: ControllerElectionOptions;
  readonly #callbacks: ControllerElectionCallbacks;
  readonly #level: AgentsLevel;
  #role: Role = { kind: 'none' };
  /** The lease of the role's session. */
  #lease: Lease | undefined;
  #standsBackUntil: Millis = Number.NEGATIVE_INFINITY;
  #timer: Timer | undefined;
  #ended = false;

  constructor(options: ControllerElectionOptions, callbacks: ControllerElectionCallbacks) {
    this.#options = options;
    this.#callbacks = callbacks;
    this.#level = options.level ?? new AgentsLevel(options.clock, options.store);
  }

  /** Does nothing without a store, because there is no election then. */
  begin(): void {
    if (this.#options.store !== NO_STORE)
      this.#timer = repeatRounds(this.#options.clock, ROUND_EVERY_MS, () => this.#step().finally(() => this.#dropOverdue()));
  }

  /** Gives up the session, so that nobody has to wait for it to expire. Never rejects. */
  async end(): Promise<void> {
    this.#ended = true;
    this.#timer?.cancel();
    const lease = this.#lease;
    this.#role = { kind: 'none' };
    this.#lease = undefined;
    await lease?.revoke();
  }

  /** Steps down because the controller's work makes no progress here. Another agent may do better, and so may this one later. */
  resign(controllerEpoch: number): void {
    const [role, lease] = [this.#role, this.#lease];
    if (role.kind !== 'controller' || role.controllerEpoch !== controllerEpoch) return;
    this.#standsBackUntil = this.#options.clock.now() + STAND_BACK_MS;
    this.#lose('it has made no progress for too long, and resigns as controller');
    void lease?.revoke();
  }

  /** Returns the controller epoch if this agent is the controller at this very moment. */
  epoch(): number | undefined {
    return this.#role.kind === 'controller' && (this.#lease?.remainingMs ?? 0) > 0 ? this.#role.controllerEpoch : undefined;
  }

  /** Returns the controller, as far as this agent knows. */
  known(): (KnownController & { readonly mine: boolean }) | undefined {
    const role = this.#role;
    const { agentId, observer } = this.#options;
    if (role.kind === 'controller') {
      const controllerEpoch = this.epoch();
      return controllerEpoch === undefined
        ? undefined
        : { agentId, observer, session: role.session, epoch: controllerEpoch, mine: true };
    }
    return role.kind === 'candidate' && role.controller !== undefined ? { ...role.controller, mine: false } : undefined;
  }

  /**
   * Commits a write of the controller. It has no effect if the controller epoch is over, even if this agent does not know
   * that yet.
   */
  async commit(controllerEpoch: number, when: readonly Condition[], writes: readonly Write[]): Promise<Committed> {
    if (this.epoch() !== controllerEpoch) return { committed: false };
    const guard: Condition = { key: CONTROLLER_KEY, createRevision: controllerEpoch };
    return this.#options.store.transact('_system', { when: [guard, ...when], writes }, CALL);
  }

  /** Throws if the store does not answer. The session then lasts until its deadline. */
  async #step(): Promise<void> {
    this.#level.lookIfDue(CALL);
    const session = this.#current();
    if (session.kind === 'none') await this.#openSession();
    // Both calls need a majority. Sent together, they share one quorum round.
    const [holder] = await Promise.all([
      this.#options.store.get('_system', CONTROLLER_KEY, CALL),
      session.kind === 'none' ? undefined : this.#keepSession(),
    ]);
    const role = this.#current();
    if (role.kind === 'none') return;
    if (holder === undefined) await this.#campaign(role.session);
    else this.#meet(role, holder);
  }

  /** Reads the role again, since it may have changed during a wait. After `end` there is none. */
  #current(): Role {
    return this.#ended ? { kind: 'none' } : this.#role;
  }

  async #openSession(): Promise<void> {
    const { store, agentId, observer, subjects, host } = this.#options;
    await this.#level.look(CALL);
    const { objection } = this.#level;
    if (objection !== undefined) return this.#callbacks.onOutdated?.(objection);
    const lease = await Lease.grant(this.#options, SESSION_MS, CALL);
    if (this.#ended) return void lease.revoke();
    const value = JSON.stringify({ agentId, observer, subjects, session: lease.id, level: newestLevel(), host });
    const write: Write = { kind: 'put', key: agentKey(agentId), value, lease: lease.id };
    const ofFleet: readonly Write[] = host === undefined ? [] : [{ kind: 'put', key: FLEET_KEY, value: '{}' }];
    await store.transact('_system', { when: [], writes: [write, ...ofFleet] }, CALL);
    this.#lease = lease;
    this.#role = { kind: 'candidate', session: lease.id, controller: undefined };
  }

  async #keepSession(): Promise<void> {
    if ((await this.#lease?.renew()) === 'expired') this.#lose('its lease has expired in the store');
  }

  async #campaign(session: LeaseId): Promise<void> {
    const { clock, store, agentId, observer } = this.#options;
    const record: ControllerRecord = { agentId, observer, session };
    if (this.#role.kind === 'controller') this.#depose('its election key is gone');
    if (clock.now() < this.#standsBackUntil) return;
    const outcome = await store.transact(
      '_system',
      {
        when: [{ key: CONTROLLER_KEY, createRevision: 0 }],
        writes: [{ kind: 'put', key: CONTROLLER_KEY, value: JSON.stringify(record), lease: session }],
      },
      CALL,
    );
    if (outcome.committed && !this.#ended) this.#elected(session, outcome.revision);
  }

  #meet(role: Exclude<Role, { kind: 'none' }>, { value, createRevision }: KeyValue): void {
    const record = parseRecord(value);
    if (record?.session === role.session) {
      if (role.kind === 'controller' && role.controllerEpoch === createRevision) return;
      return this.#elected(role.session, createRevision);
    }
    if (role.kind === 'controller') this.#depose(`${record?.observer ?? 'another agent'} has been elected`);
    const controller = record === undefined ? undefined : { ...record, epoch: createRevision };
    this.#role = { kind: 'candidate', session: role.session, controller };
  }

  #elected(session: LeaseId, controllerEpoch: number): void {
    this.#role = { kind: 'controller', session, controllerEpoch };
    this.#callbacks.onElected(controllerEpoch);
  }

  #depose(reason: string): void {
    const role = this.#role;
    if (role.kind !== 'controller') return;
    this.#role = { kind: 'candidate', session: role.session, controller: undefined };
    this.#callbacks.onDeposed(role.controllerEpoch, reason);
  }

  #lose(reason: string): void {
    this.#depose(reason);
    this.#role = { kind: 'none' };
    this.#lease = undefined;
  }

  #dropOverdue(): void {
    if (!this.#ended && this.#lease?.remainingMs === 0) this.#lose('its lease could not be kept alive');
  }
}

function parseRecord(text: string): ControllerRecord | undefined {
  const { agentId, observer, session }: Record<string, unknown> = Object(parseJson(text));
  const isWhole = typeof agentId === 'string' && typeof observer === 'string' && typeof session === 'string';
  return isWhole ? { agentId, observer, session } : undefined;
}
