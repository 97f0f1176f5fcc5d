// When a lone write is decided, the leader has two things to send: the client's answer, and the new commit index for the followers.
// The client waits and the followers do not, so the answer goes first. If the client writes in a loop, the commit index waits a
// moment longer and travels with its next write, which saves a third of the frames. Any other part for a peer takes it along at once.
import type { Millis } from '@reknit/base';
import type { Clock, Timer } from '@reknit/runtime';
import type { PeerLinks } from './peer-links.js';

/** Lone writes that are answered at most this far apart come from a loop. */
const LOOP_GAP_MAX: Millis = 5;
/** Watchers at a follower get the last write of a loop this much later. */
const HOLD_MAX: Millis = 1;
/**
 * A timer wakes the process even if it was cancelled. So once this many notices in a row have left with the next write, several
 * writes share one timer, and the loop's last notice may wait that long.
 */
const TIGHT_LOOP = { writes: 16, checkEvery: 4 };

type Links = Pick<PeerLinks, 'hold' | 'holds' | 'release'>;

export class CommitNotices {
  readonly #clock: Clock;
  readonly #links: Links;
  #answeredAt: Millis = Number.NEGATIVE_INFINITY;
  /** The lone writes since a notice last had to leave alone. */
  #streak = 0;
  #timer: Timer | undefined;

  constructor(clock: Clock, links: Links) {
    this.#clock = clock;
    this.#links = links;
  }

  /** Call this instead of flushing the links, at the end of a turn that answered a lone write. */
  defer(): void {
    const now = this.#clock.now();
    const isLoop = now - this.#answeredAt <= LOOP_GAP_MAX;
    this.#answeredAt = now;
    this.#links.hold();
    const delay = ++this.#streak > TIGHT_LOOP.writes ? TIGHT_LOOP.checkEvery : HOLD_MAX;
    if (isLoop) this.#timer ??= this.#clock.after(delay, this.#check);
    else this.#clock.soon(this.#release);
  }

  close(): void {
    this.#timer?.cancel();
  }

  readonly #check = (): void => {
    this.#timer = undefined;
    if (!this.#links.holds) return;
    const left = this.#answeredAt + HOLD_MAX - this.#clock.now();
    if (left > HOLD_MAX / 2) this.#timer = this.#clock.after(left, this.#check);
    else this.#release();
  };

  readonly #release = (): void => {
    this.#streak = 0;
    this.#links.release();
  };
}
