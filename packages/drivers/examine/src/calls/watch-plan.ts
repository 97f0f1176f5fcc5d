// Decides when the brief calls are watched. That costs processor time, and the caller may be no service at all, such as a cron job.
import { backOffMs, type Millis } from '@reknit/base';

const AGAIN = { first: 15_000, max: 3_600_000 };
/** A callee with a known caller may have a second one, which is looked for as seldom as after this many watches. */
const WATCHES_IF_EXPLAINED = 5;
const CALLEES_MAX = 64;

interface Entry {
  readonly watches: number;
  readonly dueAt: number;
}

const after = (watches: number, now: Millis): Entry => ({ watches, dueAt: now + backOffMs(AGAIN, watches - 1) });

export class WatchPlan {
  readonly #entries: Map<string, Entry> = new Map();

  /**
   * Returns the callees for which a watch must begin now.
   * @param called those that get brief calls
   * @param explained those that the settings of some service name
   */
  take(called: readonly string[], explained: ReadonlySet<string>, now: Millis): readonly string[] {
    const entries = this.#entries;
    const first = (name: string): Entry => (explained.has(name) ? after(WATCHES_IF_EXPLAINED, now) : { watches: 0, dueAt: now });
    for (const name of called) if (!entries.has(name) && entries.size < CALLEES_MAX) entries.set(name, first(name));
    const known = called.filter((name) => entries.has(name));
    const due = known.filter((name) => entries.get(name)!.dueAt <= now);
    // One watch sees all calls, so it counts for every callee.
    for (const name of due.length === 0 ? [] : known) entries.set(name, after(entries.get(name)!.watches + 1, now));
    return due;
  }

  /** A watch has found a caller of it. */
  noteCaught(name: string, now: Millis): void {
    const { watches } = this.#entries.get(name) ?? {};
    if (watches !== undefined) this.#entries.set(name, after(Math.max(watches, WATCHES_IF_EXPLAINED), now));
  }
}
