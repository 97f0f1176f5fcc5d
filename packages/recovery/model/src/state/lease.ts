// A lease in `_system`, as its holder sees it, and the loop that keeps one.
//
// The holder counts its time from before the grant or keep-alive was *sent*, on its own monotonic clock. The store counts from
// its receipt, so the lease never expires there first.
import type { Millis } from '@reknit/base';
import type { Clock, Timer } from '@reknit/runtime';
import type { CallOptions, LeaseId, StoreClient } from '../store-client.js';

/** A holder relies on this share of the lease's time. The rest allows for clocks that run at different speeds. */
const RELIABLE_SHARE = 0.9;

export interface LeaseContext {
  readonly clock: Clock;
  readonly store: StoreClient;
}

export class Lease {
  readonly id: LeaseId;
  readonly #context: LeaseContext;
  readonly #call: CallOptions;
  #term: { readonly sentAt: Millis; readonly ttlMs: Millis };

  private constructor(context: LeaseContext, call: CallOptions, granted: { id: LeaseId; sentAt: Millis; ttlMs: Millis }) {
    this.id = granted.id;
    this.#context = context;
    this.#call = call;
    this.#term = granted;
  }

  /** Rejects when the store does not answer. */
  static async grant(context: LeaseContext, ttlMs: Millis, call: CallOptions): Promise<Lease> {
    const sentAt = context.clock.now();
    return new Lease(context, call, { ...(await context.store.grantLease('_system', ttlMs, call)), sentAt });
  }

  /** How much longer the holder may rely on it without hearing from the store. */
  get remainingMs(): Millis {
    return Math.max(0, this.timeAt(RELIABLE_SHARE) - this.#context.clock.now());
  }

  /** The monotonic time at which this share of its time to live is over. */
  timeAt(share: number): Millis {
    return this.#term.sentAt + this.#term.ttlMs * share;
  }

  /** Rejects when the store does not answer. The lease then lasts as long as before. */
  async renew(): Promise<'renewed' | 'expired'> {
    const sentAt = this.#context.clock.now();
    const ttlMs = await this.#context.store.keepLease('_system', this.id, this.#call);
    if (ttlMs === undefined) return 'expired';
    this.#term = { sentAt, ttlMs };
    return 'renewed';
  }

  /** Spares the others the wait for its expiry. Never rejects: a lease that nobody renews expires anyway. */
  revoke(): Promise<void> {
    return this.#context.store.revokeLease('_system', this.id, this.#call).catch(() => undefined);
  }
}

/**
 * Runs a round now, and the next one `pauseMs` after each has ended, also if it has failed.
 * @param afterRound runs after each round unless the loop was cancelled; an error in it is a bug, and is not caught
 */
export function repeatRounds(
  clock: Clock,
  pauseMs: Millis | (() => Millis),
  round: () => Promise<void>,
  afterRound?: (hasSucceeded: boolean) => void,
): Timer {
  let isCancelled = false;
  let timer: Timer | undefined;
  const run = async (): Promise<void> => {
    const hasSucceeded = await round().then(
      () => true,
      () => false,
    );
    if (!isCancelled) afterRound?.(hasSucceeded);
    if (!isCancelled) timer = clock.after(typeof pauseMs === 'number' ? pauseMs : pauseMs(), () => void run());
  };
  void run();
  return {
    cancel: () => {
      isCancelled = true;
      timer?.cancel();
    },
  };
}
