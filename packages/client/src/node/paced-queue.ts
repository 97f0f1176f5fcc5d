// Node.js ends a session as flooded if it reads while more than 5000 of its own frames are unwritten, which fails every call
// on it. So the requests and the resets of a burst are handed to the session a part at a time.

/** A request has two frames and a reset has one, so a queue for each stays well below the limit. */
const UNWRITTEN_MAX = 1000;

export class PacedQueue<Item> {
  /** The items that wait for room, in order. Deleting one withdraws it. */
  readonly waiting: Set<Item> = new Set();
  readonly #start: (item: Item) => void;
  #unwritten = 0;

  /** @param start is called for a waiting item when its turn comes, and calls `begun` if it hands frames to the session */
  constructor(start: (item: Item) => void) {
    this.#start = start;
  }

  get hasRoom(): boolean {
    return this.#unwritten < UNWRITTEN_MAX && this.waiting.size === 0;
  }

  begun(): void {
    this.#unwritten++;
  }

  /** Is called once after each `begun`, when the frames have been written or dropped. */
  written(): void {
    // Waiting items start in batches, so that they share a write.
    if (--this.#unwritten > UNWRITTEN_MAX / 2 || this.waiting.size === 0) return;
    for (const item of this.waiting) {
      if (this.#unwritten === UNWRITTEN_MAX) return;
      this.waiting.delete(item);
      this.#start(item);
    }
  }
}
