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

export class CommitNotices {
  readonly #clock: Clock;
  readonly #links: Pick<PeerLinks, 'hold' | 'release'>;
  #answeredAt: Millis = Number.NEGATIVE_INFINITY;
  #timer: Timer | undefined;

  constructor(clock: Clock, links: Pick<PeerLinks, 'hold' | 'release'>) {
    this.#clock = clock;
    this.#links = links;
  }

  /** Call this instead of flushing the links, at the end of a turn that answered a lone write. */
  defer(): void {
    const now = this.#clock.now();
    const isLoop = now - this.#answeredAt <= LOOP_GAP_MAX;
    this.#answeredAt = now;
    this.#links.hold();
    this.#timer?.cancel();
    if (isLoop) this.#timer = this.#clock.after(HOLD_MAX, this.#release);
    else this.#clock.soon(this.#release);
  }

  close(): void {
    this.#timer?.cancel();
  }

  readonly #release = (): void => this.#links.release();
}
