// Revokes leases in the background when the store was unavailable at their release. The store does not count the time of an outage,
// so the next holder of a lock would otherwise wait for up to a whole TTL after it.
//
// Nobody awaits this work, so it must not keep the process alive. All leases are tried in one round, with one attempt each, and a
// process that has nothing else to do exits in the pause between two rounds.
import { backOffMs } from '@reknit/base';
import { isOutage, RETRY_BACK_OFF_MS } from '../errors.js';
import type { Timer, Transport } from '../transport.js';

interface Revocation {
  /** After this time the lease is left to expire. */
  readonly until: number;
  attempt(): Promise<void>;
}

export class LateRevocations {
  readonly #transport: Transport;
  readonly #pending: Map<object, Revocation> = new Map();
  /** It is set from the first pause to the end of the last round. */
  #timer: Timer | undefined;

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  /** A lease that is added again replaces its earlier entry. */
  add(lease: object, revocation: Revocation): void {
    this.#pending.set(lease, revocation);
    if (this.#timer === undefined) this.#pause(0);
  }

  close(): void {
    this.#pending.clear();
    this.#timer?.cancel();
  }

  #pause(rounds: number): void {
    this.#timer = this.#transport.after(backOffMs(RETRY_BACK_OFF_MS, rounds), () => void this.#tryAll(rounds));
    this.#timer.unref?.();
  }

  async #tryAll(rounds: number): Promise<void> {
    await Promise.all(
      [...this.#pending].map(async ([lease, { until, attempt }]) => {
        const mayPass = await attempt().then(() => false, isOutage);
        if (!mayPass || this.#transport.now() >= until) this.#pending.delete(lease);
      }),
    );
    if (this.#pending.size > 0) this.#pause(rounds + 1);
    else this.#timer = undefined;
  }
}
