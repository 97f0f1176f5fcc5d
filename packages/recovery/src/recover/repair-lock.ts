// Of the voters of one group, one at a time is taken from service by choice, on whichever host it is: two agents that look at
// the same healthy majority at the same moment would otherwise each take a member from it.
//
// A turn is a key in the store under a lease: it ends with the incident that it was taken for, or a while after its agent. Whoever
// has it looks at the others only then.
import type { Millis } from '@reknit/base';
import { type Clock, sleep } from '@reknit/runtime';
import type { CallOptions, LeaseId, StoreClient } from '../store-client.js';

/** As long as a dead agent's turn keeps others from theirs. */
const TURN_MS: Millis = 10_000;
const KEEP_EVERY_MS: Millis = 3000;
/** Whoever restarts one member after the other asks a moment before the turn of the one before is given back. */
const ASK_FOR_MS: Millis = 3000;
const ASK_EVERY_MS: Millis = 250;
/** Whoever has the turn has looked at the others by then, and begun. */
const BEGUN_WITHIN_MS: Millis = 10_000;

export interface RepairLockOptions {
  readonly clock: Clock;
  readonly store: StoreClient;
  readonly observer: string;
  readonly callTimeoutMs: Millis;
  /** Others look after members, too: what is agreed upon here alone is not enough. */
  readonly isShared: boolean;
  /** Nothing is being done about it. */
  readonly isAtRest: (subject: string) => boolean;
}

interface Turn {
  readonly subject: string;
  /** Why it was not given; undefined: it was. */
  readonly answer: Promise<string | undefined>;
  givenAt: Millis | undefined;
  lease: LeaseId | undefined;
}

export class RepairLock {
  readonly #options: RepairLockOptions;
  /** By group. */
  readonly #turns: Map<string, Turn> = new Map();

  constructor(options: RepairLockOptions) {
    this.#options = options;
  }

  /** Resolves with why it is not its turn; undefined: it is, until `review` finds it at rest. Never rejects. */
  async take(group: string, subject: string): Promise<string | undefined> {
    const { clock } = this.#options;
    const deadline = clock.now() + ASK_FOR_MS;
    for (;;) {
      const refusal = await this.#take(group, subject);
      if (refusal === undefined || clock.now() >= deadline) return refusal;
      await sleep(clock, ASK_EVERY_MS);
    }
  }

  /** The same without waiting: it may be given by the next look. */
  askFor(group: string, subject: string): void {
    if (!this.#turns.has(group)) void this.#take(group, subject);
  }

  /** Other agents look after members too, and it is not this subject's turn. */
  lacks(group: string, subject: string): boolean {
    const own = this.#turns.get(group);
    return this.#options.isShared && (own?.subject !== subject || own.givenAt === undefined);
  }

  /** Its turn is over if nothing is being done about it any more, or was not begun. */
  review(subject: string): void {
    if (this.#options.isAtRest(subject)) this.giveBack(subject);
  }

  giveBack(subject: string): void {
    for (const [group, turn] of this.#turns) if (turn.subject === subject) this.#drop(group, turn);
  }

  /** Of this agent: what it has under way goes on, and keeps its turn for a while. */
  end(): void {
    this.#turns.clear();
  }

  async #take(group: string, subject: string): Promise<string | undefined> {
    const own = this.#turns.get(group);
    if (own !== undefined) return own.subject === subject ? own.answer : `${own.subject} is in hand at this moment`;
    const turn: Turn = {
      subject,
      answer: Promise.resolve().then(() => this.#ask(group, turn)),
      givenAt: undefined,
      lease: undefined,
    };
    this.#turns.set(group, turn);
    const refusal = await turn.answer;
    if (refusal === undefined) turn.givenAt = this.#options.clock.now();
    // It may have been given back before it was given.
    if (refusal !== undefined || this.#turns.get(group) !== turn) this.#drop(group, turn);
    return refusal;
  }

  async #ask(group: string, turn: Turn): Promise<string | undefined> {
    const { store, observer, isShared } = this.#options;
    this.#keep(group, turn);
    if (!isShared) return undefined;
    const key = turnKey(group);
    try {
      const { id: lease } = await store.grantLease('_system', TURN_MS, this.#call());
      turn.lease = lease;
      const value = `${turn.subject} is in hand of the ${observer}`;
      const writes = [{ kind: 'put', key, value, lease }] as const;
      const { committed } = await store.transact('_system', { when: [{ key, createRevision: 0 }], writes }, this.#call());
      if (!committed) return (await store.get('_system', key, this.#call()))?.value ?? 'another one was in hand until now';
      return undefined;
    } catch (error) {
      return `no quorum says whether another one is in hand (${error instanceof Error ? error.message : String(error)})`;
    }
  }

  #keep(group: string, turn: Turn): void {
    const { clock, store } = this.#options;
    clock.after(KEEP_EVERY_MS, () => {
      if (this.#turns.get(group) !== turn) return;
      if (turn.givenAt !== undefined && clock.now() - turn.givenAt > BEGUN_WITHIN_MS) this.review(turn.subject);
      if (turn.lease !== undefined) void store.keepLease('_system', turn.lease, this.#call()).catch(() => undefined);
      this.#keep(group, turn);
    });
  }

  #drop(group: string, turn: Turn): void {
    if (this.#turns.get(group) === turn) this.#turns.delete(group);
    const { lease } = turn;
    turn.lease = undefined;
    // Where that fails it runs out.
    if (lease !== undefined) void this.#options.store.revokeLease('_system', lease, this.#call()).catch(() => undefined);
  }

  #call(): CallOptions {
    return { timeoutMs: this.#options.callTimeoutMs };
  }
}

const turnKey = (group: string): string => `reknit/turns/${group}`;
