// The limits that all shards of a member share. With limits of its own for each, 64 shards could take gigabytes of memory, and
// their flushes could occupy every thread while the log waits for one.
import type { Permit } from '../group/storage-maintenance.js';

/** Beyond this much unflushed state, the shards stop applying until a flush has ended. */
export const OVERLAY_BYTES_MAX: number = 64 * 1024 * 1024;
/** Beyond this much, the largest overlays are flushed without waiting for their turn. */
const OVERLAY_BYTES_HIGH = OVERLAY_BYTES_MAX / 2;
export const FLUSHES_MAX: number = 2;

/** One shard's access to the budget. */
export interface BudgetShare {
  readonly writes: { waitingBytes: number };
  readonly flush: Permit;
  readonly compaction: Permit;
  /** Tells whether applying must wait. The shard is then woken when it may go on. */
  mustPause(): boolean;
}

/** A shard, as far as the budget drives it. */
export interface Spender {
  unflushedBytes(): number;
  flushSoon(): void;
  wake(): void;
}

export class ShardBudget {
  readonly #writes = { waitingBytes: 0 };
  readonly #spenders = new Set<Spender>();
  readonly #flushing = new Set<Spender>();
  readonly #paused = new Set<Spender>();
  #compacting: Spender | undefined;
  /** The shards that should flush next. It is empty unless memory is short. */
  #largest: readonly Spender[] = [];
  #full = false;

  join(spender: Spender): BudgetShare {
    this.#spenders.add(spender);
    return {
      writes: this.#writes,
      flush: { take: () => this.#takeFlush(spender), release: () => this.#releaseFlush(spender) },
      compaction: {
        take: () => {
          this.#compacting ??= spender;
          return this.#compacting === spender;
        },
        release: () => {
          if (this.#compacting === spender) this.#compacting = undefined;
        },
      },
      mustPause: () => {
        // Without a running flush nothing would end the pause.
        const pauses = this.#full && this.#flushing.size > 0;
        if (pauses) this.#paused.add(spender);
        return pauses;
      },
    };
  }

  leave(spender: Spender): void {
    this.#spenders.delete(spender);
    this.#paused.delete(spender);
  }

  /** Call this about ten times a second. */
  tick(): void {
    const sizes = Array.from(this.#spenders, (spender) => ({ spender, bytes: spender.unflushedBytes() }));
    const total = sizes.reduce((sum, { bytes }) => sum + bytes, 0);
    this.#full = total >= OVERLAY_BYTES_MAX;
    const waiting = total < OVERLAY_BYTES_HIGH ? [] : sizes.filter(({ spender }) => !this.#flushing.has(spender));
    waiting.sort((left, right) => right.bytes - left.bytes);
    this.#largest = waiting.slice(0, FLUSHES_MAX).map(({ spender }) => spender);
    for (const spender of this.#largest) spender.flushSoon();
  }

  /** While memory is short, the last permit is kept for the largest overlays. */
  #takeFlush(spender: Spender): boolean {
    const limit = this.#largest.length === 0 || this.#largest.includes(spender) ? FLUSHES_MAX : FLUSHES_MAX - 1;
    if (this.#flushing.size >= limit) return false;
    this.#flushing.add(spender);
    return true;
  }

  #releaseFlush(spender: Spender): void {
    if (!this.#flushing.delete(spender)) return;
    for (const paused of this.#paused) paused.wake();
    this.#paused.clear();
  }
}
