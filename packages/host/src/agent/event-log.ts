// Passes events to their subscribers, and keeps the latest ones for subscribers that come a little late.
import type { EngineEvent } from '@reknit/engine';

/** A whole recovery is about twenty events, so this holds several that happen at once during start-up. */
const KEPT_MAX = 256;

export class EventLog {
  readonly #kept: EngineEvent[] = [];
  readonly #followers: Set<(event: EngineEvent) => void> = new Set();

  add(event: EngineEvent): void {
    this.#kept.push(event);
    if (this.#kept.length > KEPT_MAX) this.#kept.shift();
    for (const follower of this.#followers) follower(event);
  }

  /** Delivers the kept events after this sequence at once, and then each new one. The returned function unsubscribes. */
  follow(after: number, follower: (event: EngineEvent) => void): () => void {
    for (const event of this.#kept) if (event.sequence > after) follower(event);
    this.#followers.add(follower);
    return () => void this.#followers.delete(follower);
  }
}
