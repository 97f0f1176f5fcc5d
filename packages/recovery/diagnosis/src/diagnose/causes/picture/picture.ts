// Decides which looks at a service show its healthy time. A service may seem well long after its fault has come, as when it listens on
// a wrong port at night. So a failure also takes back the looks that came shortly before it.
import type { Millis } from '@reknit/base';
import { SUSPECTED_MS } from '@reknit/model';
import type { Look } from './look.js';

const HEALTHY_MAX = 16;
const DOUBTED_MAX = 8;
/** This counts back from the newest healthy look, so a long outage or a machine that was off loses nothing. */
const REMEMBERED_MS: Millis = 24 * 3_600_000;
/** A shorter calm may be the time that a restarted process takes to meet its fault again. */
const CALM_MS_MIN: Millis = 120_000;
/** A failure that lasts is noted again within this time. */
const AFTERMATH_MS: Millis = 30_000;
/** Looks that are younger than this are kept equally close to each other. */
const RECENT_MS: Millis = 60_000;

export class Picture<Kept extends Look = Look> {
  #looks: readonly Kept[];
  readonly #doubted: WeakSet<Kept> = new WeakSet();
  #troubleUntil: number = Number.NEGATIVE_INFINITY;

  /** @param stored the healthy looks of an earlier agent */
  constructor(stored: readonly Kept[] = []) {
    this.#looks = stored;
  }

  /** Oldest first. */
  get healthy(): readonly Kept[] {
    return this.#looks.filter((look) => !this.#doubted.has(look));
  }

  /** Those of a failure are included. */
  get all(): readonly Kept[] {
    return this.#looks;
  }

  /** Nothing has been known to be wrong since then. */
  get calmSince(): number {
    return this.#troubleUntil;
  }

  add(look: Kept): void {
    if (look.at <= this.#troubleUntil) this.#doubted.add(look);
    const all = [...this.#looks, look];
    const doubted = all.filter((each) => this.#doubted.has(each));
    const kept = new Set([...thinned(all.filter((each) => !doubted.includes(each))), ...doubted.slice(-DOUBTED_MAX)]);
    this.#looks = all.filter((each) => kept.has(each));
  }

  /** Returns the looks that a failure with this onset is compared with. */
  healthyBefore(onset: number): readonly Kept[] {
    const until = this.healthyUntil(onset);
    return this.healthy.filter(({ at }) => at <= until);
  }

  /** Returns the moment after which nothing counts as healthy, if a failure has this onset. Half of a short calm stays healthy. */
  healthyUntil(onset: number): number {
    const before = this.#looks.filter(({ at }) => at <= onset);
    const calm = before.slice(1 + before.findLastIndex((look) => this.#doubted.has(look)));
    const [first] = calm;
    if (first === undefined) return before.findLast((look) => !this.#doubted.has(look))?.at ?? Number.NEGATIVE_INFINITY;
    const hasBetter = this.healthy[0] !== first;
    if (hasBetter && onset - first.at < CALM_MS_MIN) return first.at - 1;
    return onset - Math.min(SUSPECTED_MS, (onset - first.at) / 2);
  }

  /** It has been failing, or failing its callers, from the onset until now. */
  noteTrouble(onset: number, now: number): void {
    const until = this.healthyUntil(onset);
    for (const look of this.#looks) if (look.at > until) this.#doubted.add(look);
    this.#troubleUntil = now + AFTERMATH_MS;
  }
}

/** The pause between two looks grows with their age, so that a few of them span a day. */
function thinned<Kept extends Look>(looks: readonly Kept[]): readonly Kept[] {
  const newest = looks.at(-1)?.at ?? 0;
  // After a long pause the old looks stay until a new one is old enough to be compared with.
  const hasSettled = looks.some(({ at }) => newest - at > SUSPECTED_MS && newest - at <= REMEMBERED_MS);
  const kept = looks.filter(({ at }) => !hasSettled || newest - at <= REMEMBERED_MS);
  if (kept.length <= HEALTHY_MAX) return kept;
  const gaps = kept.slice(1, -1).map(({ at }, index) => (kept[index + 2]!.at - kept[index]!.at) / (newest - at + RECENT_MS));
  const dropped = 1 + gaps.indexOf(Math.min(...gaps));
  return kept.filter((_, index) => index !== dropped);
}
