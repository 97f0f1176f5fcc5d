// The time limit of one handshake. It runs only while we wait for the other side, and stands still while the handshake waits for us.
import type { Millis } from '@reknit/base';

export class HandshakeTimer {
  readonly #onExpired: () => void;
  #left: Millis;
  #state: { readonly timer: NodeJS.Timeout; readonly since: Millis } | 'held' | 'ended' = 'held';

  constructor(limit: Millis, onExpired: () => void) {
    this.#left = limit;
    this.#onExpired = onExpired;
    this.run();
  }

  run(): void {
    if (this.#state !== 'held') return;
    this.#state = { timer: setTimeout(this.#onExpired, Math.max(1, Math.ceil(this.#left))), since: performance.now() };
  }

  hold(): void {
    if (typeof this.#state === 'string') return;
    clearTimeout(this.#state.timer);
    this.#left -= performance.now() - this.#state.since;
    this.#state = 'held';
  }

  end(): void {
    this.hold();
    this.#state = 'ended';
  }
}
