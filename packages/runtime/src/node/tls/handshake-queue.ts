// Spreads handshakes over the turns of the event loop. Each costs about a millisecond of processor time, so a thousand in one
// turn would hold up heartbeats for a whole election time-out. The handshake time limit bounds how long one waits here.

const STARTS_PER_TURN = 2;
/**
 * The second half of a handshake runs whenever the client answers, and answers may arrive in a burst. So only this many
 * handshakes await an answer at a time.
 */
const AWAITED_MAX = 16;
/** A handshake stops counting after this, so that distant or silent clients cannot keep the others waiting. */
const AWAITED_MS_MAX = 25;

/** Starts a handshake, and calls `ended` when that has succeeded or failed. */
type Start = (ended: () => void) => void;

export class HandshakeQueue {
  readonly #waiting = new Set<Start>();
  #awaited = 0;
  #scheduled = false;

  /** Returns a function that takes the handshake out of the queue if it has not started. */
  add(start: Start): () => void {
    this.#waiting.add(start);
    this.#schedule();
    return () => void this.#waiting.delete(start);
  }

  #schedule(): void {
    if (this.#scheduled || this.#waiting.size === 0 || this.#awaited >= AWAITED_MAX) return;
    this.#scheduled = true;
    setImmediate(() => this.#turn());
  }

  #turn(): void {
    let room = Math.min(STARTS_PER_TURN, AWAITED_MAX - this.#awaited);
    for (const start of this.#waiting) {
      if (room-- === 0) break;
      this.#waiting.delete(start);
      start(this.#takeSlot());
    }
    this.#scheduled = false;
    this.#schedule();
  }

  #takeSlot(): () => void {
    let held = true;
    const release = (): void => {
      if (!held) return;
      held = false;
      clearTimeout(timer);
      this.#awaited--;
      this.#schedule();
    };
    const timer = setTimeout(release, AWAITED_MS_MAX);
    this.#awaited++;
    return release;
  }
}
