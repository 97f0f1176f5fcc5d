// The limits that all shards of a member share. With limits of its own for each, 64 shards could take gigabytes of memory, and
// their flushes could occupy every thread while the log waits for one.
import type { Permit } from '../group/storage-maintenance.js';

/** Beyond this much unflushed state, the shards stop applying until a flush has ended. */
const OVERLAY_BYTES_MAX = 64 * 1024 * 1024;
/** Beyond this share of that, the largest overlay is flushed next. */
const HIGH_SHARE = 0.5;
const FLUSHES_MAX = 2;
/** These two limits hold for each shard. With 64 shards they come to 64 MiB and 48 MiB. */
export const RETAINED_BYTES_MAX: number = 1024 * 1024;
export const CACHED_KEYS_MAX: number = 2 ** 16;

/** One shard's access to the budget. */
export interface BudgetShare {
  readonly writes: { waitingBytes: number };
  readonly flush: Permit;
  readonly compaction: Permit;
  readonly counting: Permit;
  /** Tells whether applying must wait. The shard is then woken when it may go on. */
  mustPause(): boolean;
}

/** A shard, as far as the budget drives it. */
export interface Spender {
  unflushedBytes(): number;
  /** Asks for the permit at once, if there is anything that may be flushed now. */
  flush(): void;
  wake(): void;
}

/** One shard at a time does each of these. */
type SoleWork = 'compaction' | 'counting';

export class ShardBudget {
  readonly #writes = { waitingBytes: 0 };
  readonly #spenders = new Set<Spender>();
  readonly #flushing = new Set<Spender>();
  readonly #paused = new Set<Spender>();
  readonly #holders: Record<SoleWork, Spender | undefined> = { compaction: undefined, counting: undefined };
  /** The shards that were refused a flush, in the order in which they get it. Otherwise busy ones would take every permit. */
  #waiting = new Set<Spender>();
  #full = false;
  readonly #overlayBytesMax: number;

  constructor(memoryShare: number = 1) {
    this.#overlayBytesMax = OVERLAY_BYTES_MAX * memoryShare;
  }

  join(spender: Spender): BudgetShare {
    this.#spenders.add(spender);
    return {
      writes: this.#writes,
      flush: { take: () => this.#takeFlush(spender), release: () => this.#releaseFlush(spender) },
      compaction: this.#solePermit('compaction', spender),
      counting: this.#solePermit('counting', spender),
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
    this.#waiting.delete(spender);
  }

  /** Call this about ten times a second. */
  tick(): void {
    this.#measure();
    this.#grant();
  }

  #solePermit(work: SoleWork, spender: Spender): Permit {
    return {
      take: () => {
        this.#holders[work] ??= spender;
        return this.#holders[work] === spender;
      },
      release: () => {
        if (this.#holders[work] === spender) this.#holders[work] = undefined;
      },
    };
  }

  #measure(): void {
    const sizes = Array.from(this.#spenders, (spender) => ({ spender, bytes: spender.unflushedBytes() }));
    const total = sizes.reduce((sum, { bytes }) => sum + bytes, 0);
    this.#full = total >= this.#overlayBytesMax;
    if (total < this.#overlayBytesMax * HIGH_SHARE) return;
    const [largest] = sizes.filter(({ spender }) => !this.#flushing.has(spender)).sort((left, right) => right.bytes - left.bytes);
    if (largest !== undefined) this.#waiting = new Set([largest.spender, ...this.#waiting]);
  }

  #grant(): void {
    for (const spender of [...this.#waiting]) {
      if (this.#flushing.size >= FLUSHES_MAX) return;
      this.#waiting.delete(spender);
      spender.flush();
    }
  }

  #takeFlush(spender: Spender): boolean {
    const isFree = this.#flushing.size < FLUSHES_MAX;
    (isFree ? this.#flushing : this.#waiting).add(spender);
    return isFree;
  }

  #releaseFlush(spender: Spender): void {
    if (!this.#flushing.delete(spender)) return;
    this.#measure();
    this.#grant();
    for (const paused of this.#paused) paused.wake();
    this.#paused.clear();
  }
}
