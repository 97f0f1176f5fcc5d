// Caches the compatibility level that the agents of one store use. The level only rises, so a stale value is never too
// high.
import { FIRST_RELEASED_LEVEL, type Millis, newestLevel } from '@reknit/base';
import type { Clock } from '@reknit/runtime';
import type { CallOptions, StoreClient } from '../model/store-client.js';

/** An upgrade takes minutes, so new formats can wait for this long. */
const LOOK_EVERY_MS: Millis = 10_000;

export class AgentsLevel {
  readonly #clock: Clock;
  readonly #store: StoreClient;
  readonly #onRisen: ((level: number) => void) | undefined;
  #inUse = FIRST_RELEASED_LEVEL;
  #lookAt: Millis = Number.POSITIVE_INFINITY;

  constructor(clock: Clock, store: StoreClient, onRisen?: (level: number) => void) {
    this.#onRisen = onRisen;
    this.#clock = clock;
    this.#store = store;
  }

  readonly inUse = (): number => this.#inUse;

  /** Says why this agent must leave shared work to others, if it must. */
  get objection(): string | undefined {
    if (this.#inUse <= newestLevel()) return undefined;
    return `the other agents use level ${this.#inUse} of Reknit's formats, this version knows up to ${newestLevel()}: use the version that they use`;
  }

  /** Rejects when the store does not answer. */
  async look(options: CallOptions): Promise<void> {
    this.#lookAt = this.#clock.now() + LOOK_EVERY_MS;
    const level = await this.#store.level?.(options);
    if (level === undefined || level <= this.#inUse) return;
    this.#inUse = level;
    this.#onRisen?.(level);
  }

  /** A store that does not answer is asked again the next time. */
  lookIfDue(options: CallOptions): void {
    if (this.#clock.now() >= this.#lookAt) void this.look(options).catch(() => undefined);
  }
}
