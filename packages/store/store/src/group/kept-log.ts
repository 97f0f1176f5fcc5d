// The part of the log that the receivers of a snapshot need after it. Without it a busy group would outrun every snapshot.
//
// It is kept while a snapshot travels, and then for as long as its receiver gains on this member. One that is slower than the
// writes would never catch up, and must not fill the disk.
import type { Millis } from '@reknit/base';
import type { NodeId } from '@reknit/consensus';

/** A receiver has this long after its last progress, so that it can load the last piece and ask for the next entry. */
export const LOG_KEPT_FOR: Millis = 10_000;

interface Kept {
  /** The entries above this index are needed. */
  readonly index: number;
  readonly until: Millis;
  /** The fewest entries that the receiver has lacked since it has the snapshot. */
  readonly lacking: number;
}

export class KeptLog {
  readonly #kept = new Map<NodeId, Kept>();

  /** The entries above this index are needed. */
  get from(): number {
    let index = Number.POSITIVE_INFINITY;
    for (const kept of this.#kept.values()) index = Math.min(index, kept.index);
    return index;
  }

  /** The snapshot at this index has made progress on its way to a peer. */
  keep(peer: NodeId, index: number, now: Millis): void {
    this.#kept.set(peer, { index, until: now + LOG_KEPT_FOR, lacking: Number.POSITIVE_INFINITY });
  }

  /** @param matched returns how far a peer's log reaches, if that is known */
  tick(now: Millis, applied: number, matched: (peer: NodeId) => number | undefined): void {
    for (const [peer, kept] of this.#kept) {
      const index = matched(peer) ?? 0;
      const lacking = applied - index;
      if (index > kept.index && lacking < kept.lacking) this.#kept.set(peer, { index, until: now + LOG_KEPT_FOR, lacking });
      else if (now > kept.until) this.#kept.delete(peer);
    }
  }
}
