// Caches the compatibility level that the agents of one store use. The level only rises, so a stale value is never too
// high.
import { FLOOR_LEVEL, type Millis, newestLevel } from '@reknit/base';
import type { Clock } from '@reknit/runtime';
import { type CallOptions, type StoreClient, StoreError } from '../store-client.js';

/** An upgrade takes minutes, so new formats can wait for this long. */
const LOOK_EVERY_MS: Millis = 10_000;

export class AgentsLevel {
  readonly #clock: Clock;
  readonly #store: StoreClient;
  readonly #onRisen: ((level: number) => void) | undefined;
  /** It is undefined until the store has answered. */
  #stored: number | undefined;
  #lookAt: Millis = Number.POSITIVE_INFINITY;

  constructor(clock: Clock, store: StoreClient, onRisen?: (level: number) => void) {
    this.#onRisen = onRisen;
    this.#clock = clock;
    this.#store = store;
    if (store.level === undefined) this.#stored = FLOOR_LEVEL;
  }

  readonly inUse = (): number => Math.max(FLOOR_LEVEL, this.#stored ?? 0);

  /** Tells whether the store is known to have the floor or a higher level. */
  get hasReachedFloor(): boolean {
    return (this.#stored ?? 0) >= FLOOR_LEVEL;
  }

  /** Says why this agent must leave shared work to others, if it must. */
  get objection(): string | undefined {
    const level = this.#stored ?? FLOOR_LEVEL;
    if (level < FLOOR_LEVEL)
      return `the store has level ${level} of Reknit's formats, and this version works beside older agents and members only from level ${FLOOR_LEVEL}: start this version on every host, or go back to the older one here`;
    if (level <= newestLevel()) return undefined;
    return `the other agents use level ${level} of Reknit's formats, this version knows up to ${newestLevel()}: use the version that they use`;
  }

  /** Rejects when the store does not answer. */
  async look(options: CallOptions): Promise<void> {
    this.#lookAt = this.#clock.now() + LOOK_EVERY_MS;
    const level = await this.#store.level?.(options);
    if (level === undefined || level <= (this.#stored ?? 0)) return;
    this.#stored = level;
    this.#onRisen?.(level);
  }

  /** Rejects with StoreError while the store is below the floor, or does not answer. */
  async requireFloor(options: CallOptions): Promise<void> {
    if (!this.hasReachedFloor) await this.look(options);
    if (!this.hasReachedFloor) throw new StoreError('unavailable', this.objection ?? 'the store names no level');
  }

  /** A store that does not answer is asked again the next time. */
  lookIfDue(options: CallOptions): void {
    if (this.#clock.now() >= this.#lookAt) void this.look(options).catch(() => undefined);
  }
}
