// Keeps the target's leases alive. Their holders refresh them at the source, so only the source decides when one ends.
import { type Client, Code, EtcdError } from '@reknit/client';
import { callForEach, readLeaseIds } from '../follow/calls.js';
import type { GrantedLease } from '../follow/changes.js';
import { type BackupClock, pause } from '../time.js';
import { ask } from './move-error.js';
import type { Clusters } from './types.js';

/** The shortest TTL is one second, and a lease is due after a third of its TTL. */
const TICK_MS = 200;

interface Kept {
  ttl: number;
  dueAt: number;
}

export class TargetLeases {
  /** Whether a lease has expired at the target since `reload`. */
  hasLost: boolean = false;
  readonly #target: Client;
  readonly #clock: BackupClock;
  #kept: Map<bigint, Kept> = new Map();

  constructor({ target, clock }: Clusters) {
    this.#clock = clock;
    this.#target = target;
  }

  /** The granted TTLs by id. */
  ttls(): ReadonlyMap<bigint, number> {
    return new Map([...this.#kept].map(([id, { ttl }]) => [id, ttl]));
  }

  /** Takes on the leases that the target has now. */
  async reload(): Promise<void> {
    const ids = await ask(this.#clock, 'target', () => readLeaseIds(this.#target));
    this.#kept = new Map([...ids].map((id) => [id, { ttl: 0, dueAt: 0 }]));
    await this.refreshAll();
    this.hasLost = false;
  }

  async refreshAll(): Promise<void> {
    await callForEach(this.#kept, (entry) => ask(this.#clock, 'target', () => this.#refresh(entry)));
  }

  /** Runs until the signal is aborted. A refresh that fails stays due, and the move itself reports a target that stays away. */
  async keepAlive(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const now = this.#clock.now();
      const due = [...this.#kept].filter(([, { dueAt }]) => dueAt <= now).sort(([, a], [, b]) => a.ttl - b.ttl);
      await callForEach(due, (entry) => this.#refresh(entry)).catch(() => undefined);
      await pause(this.#clock, TICK_MS, signal);
    }
  }

  async grant(leases: readonly GrantedLease[]): Promise<void> {
    await callForEach(leases, async ({ id, ttl }) => {
      await ask(this.#clock, 'target', () =>
        this.#target.leases.grant({ id, ttl }).catch(unless(Code.failedPrecondition, 'already exists')),
      );
      this.#kept.set(id, { ttl, dueAt: dueAfter(this.#clock, ttl) });
    });
  }

  async revoke(ids: readonly bigint[]): Promise<void> {
    for (const id of ids) this.#kept.delete(id);
    await callForEach(ids, (id) =>
      ask(this.#clock, 'target', () => this.#target.leases.revoke(id).catch(unless(Code.notFound, 'not found'))),
    );
  }

  async #refresh([id, kept]: readonly [bigint, Kept]): Promise<void> {
    const { TTL } = await this.#target.leases.keepAliveOnce(id);
    if (this.#kept.get(id) !== kept) return;
    if (TTL > 0) return void Object.assign(kept, { ttl: TTL, dueAt: dueAfter(this.#clock, TTL) });
    this.#kept.delete(id);
    this.hasLost = true;
  }
}

const dueAfter = (clock: BackupClock, ttl: number): number => clock.now() + (ttl * 1000) / 3;

const unless =
  (code: number, text: string): ((error: unknown) => void) =>
  (error) => {
    if (!(error instanceof EtcdError && error.code === code && error.message.includes(text))) throw error;
  };
