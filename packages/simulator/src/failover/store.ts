// A linearizable store with leases. A call can be lost, can be late, and can take effect after its caller has given up.
import type { Millis } from '@reknit/base';
import { type CallOptions, type KeyValue, type StoreClient, StoreError, type Transaction } from '@reknit/model';
import { type FailoverWorld, STORE } from './world.js';

type Entry = KeyValue & { readonly lease?: string | undefined };

/** The host on whose behalf a client calls. */
export interface Caller {
  readonly name: string;
  /** Runs the action in the agent, once that runs. */
  deliver(action: () => void): void;
  onEffect(): void;
}

export class SimulatedStore {
  isUp = true;
  readonly #world: FailoverWorld;
  #keys: Map<string, Entry> = new Map();
  readonly #leases: Map<string, { readonly ttlMs: Millis; endsAt: Millis }> = new Map();
  #revision = 1;
  #electedAt: Millis = 0;

  constructor(world: FailoverWorld) {
    this.#world = world;
  }

  valueOf(key: string): string | undefined {
    return this.#keys.get(key)?.value;
  }

  get hasLease(): boolean {
    this.#expireLeases();
    return [...this.#keys.values()].some(({ lease }) => lease !== undefined);
  }

  /** Its leader is lost. The calls that arrive fail once there is a new one. */
  elect(forMs: Millis): void {
    this.isUp = false;
    this.#electedAt = this.#world.now + forMs;
    this.#world.after(forMs, () => this.resume('extended'));
  }

  /** A new leader gives every lease its whole time again, but a store that only stood still does not. */
  resume(leases: 'extended' | 'as they were'): void {
    this.isUp = true;
    if (leases === 'extended') for (const lease of this.#leases.values()) lease.endsAt = this.#world.now + lease.ttlMs;
  }

  /** Returns the function that restores this state, with later revisions and without leases. */
  backUp(content: 'all' | 'nothing' = 'all'): () => void {
    const saved = [...this.#keys].filter(([, { lease }]) => lease === undefined && content === 'all');
    return () => {
      this.#keys = new Map(saved);
      this.#leases.clear();
      this.#revision += 1000;
    };
  }

  clientOf(caller: Caller): StoreClient {
    const call = <Result>(options: CallOptions, serve: () => Result): Promise<Result> => this.#call(caller, options, serve);
    const unused = (): Promise<never> => Promise.reject(new StoreError('other', 'roles do not use this call'));
    return {
      get: (_, key, options) => call(options, () => this.#keys.get(key)),
      listKeys: (_, prefix, options) =>
        call(options, () =>
          [...this.#keys].flatMap(([key, { modRevision }]) => (key.startsWith(prefix) ? [{ key, modRevision }] : [])),
        ),
      transact: (_, transaction, options) => {
        const outcome = call(options, () => this.#transact(transaction));
        caller.onEffect();
        return outcome;
      },
      grantLease: (_, ttlMs, options) =>
        call(options, () => {
          const id = `${++this.#revision}`;
          this.#leases.set(id, { ttlMs, endsAt: this.#world.now + ttlMs });
          return { id, ttlMs };
        }),
      keepLease: (_, id, options) =>
        call(options, () => {
          const lease = this.#leases.get(id);
          if (lease !== undefined) lease.endsAt = this.#world.now + lease.ttlMs;
          return lease?.ttlMs;
        }),
      ...{ put: unused, putIf: unused, revokeLease: unused, status: unused, hashKV: unused },
    };
  }

  #call<Result>(caller: Caller, { timeoutMs }: CallOptions, serve: () => Result): Promise<Result> {
    const world = this.#world;
    return new Promise((resolve, reject) => {
      let isSettled = false;
      const fail = (): unknown =>
        isSettled || caller.deliver(() => reject(new StoreError('unknown-outcome', 'no answer in time')));
      world.after(timeoutMs, fail);
      world.send(caller.name, STORE, () => {
        if (!this.isUp) return world.now < this.#electedAt ? world.after(this.#electedAt - world.now, fail) : undefined;
        this.#expireLeases();
        const result = serve();
        world.send(STORE, caller.name, () => {
          isSettled = true;
          caller.deliver(() => resolve(result));
        });
      });
    });
  }

  #expireLeases(): void {
    for (const [id, { endsAt }] of this.#leases) if (endsAt <= this.#world.now) this.#leases.delete(id);
    for (const [key, { lease }] of this.#keys) if (lease !== undefined && !this.#leases.has(lease)) this.#keys.delete(key);
  }

  #transact({ when, writes }: Transaction): Awaited<ReturnType<StoreClient['transact']>> {
    const holds = when.every(({ key, modRevision, createRevision }) => {
      const { modRevision: changed = 0, createRevision: created = 0 } = this.#keys.get(key) ?? {};
      return (modRevision ?? changed) === changed && (createRevision ?? created) === created;
    });
    const hasLeases = writes.every(
      (write) => write.kind === 'delete' || write.lease === undefined || this.#leases.has(write.lease),
    );
    if (!holds || !hasLeases) return { committed: false };
    const revision = ++this.#revision;
    for (const write of writes) {
      const { createRevision = revision } = this.#keys.get(write.key) ?? {};
      if (write.kind === 'delete') this.#keys.delete(write.key);
      else this.#keys.set(write.key, { value: write.value, lease: write.lease, modRevision: revision, createRevision });
    }
    return { committed: true, revision };
  }
}
