// Spreads handshakes over the turns of the event loop. Each costs milliseconds of processor time, so a thousand in one turn would
// hold up heartbeats for longer than an election time-out. The time spent here does not count against the handshake's limit.
//
// A handshake has two costly halves. The first runs when it is started here. The second runs when the client's answer is read, and
// answers may arrive in a burst. So once a turn has finished its share, the other handshakes stop reading until their turn comes.
import { setImmediate } from 'node:timers';

/** The number of first halves, and of second halves, in one turn. */
const PER_TURN = 2;

export interface PacedHandshake {
  start(): void;
  setReading(reading: boolean): void;
}

export class HandshakeQueue {
  readonly #waiting = new Set<PacedHandshake>();
  readonly #reading = new Set<PacedHandshake>();
  readonly #paused = new Set<PacedHandshake>();
  #finishedInTurn = 0;
  #scheduled = false;

  add(handshake: PacedHandshake): void {
    this.#waiting.add(handshake);
    this.#schedule();
  }

  /** To be called when a handshake has succeeded, failed or been closed. It may be called more than once. */
  remove(handshake: PacedHandshake): void {
    this.#waiting.delete(handshake);
    if (this.#paused.delete(handshake)) handshake.setReading(true);
    if (!this.#reading.delete(handshake)) return;
    this.#schedule();
    if (++this.#finishedInTurn < PER_TURN) return;
    for (const other of this.#reading) {
      other.setReading(false);
      this.#paused.add(other);
    }
    this.#reading.clear();
  }

  #schedule(): void {
    if (this.#scheduled) return;
    this.#scheduled = true;
    setImmediate(() => this.#turn());
  }

  /** Handshakes that have begun go first, because their clients may give up, and the work would be lost. */
  #turn(): void {
    this.#scheduled = false;
    this.#finishedInTurn = 0;
    for (let room = PER_TURN; room > 0; room--) {
      const [next] = this.#paused.size > 0 ? this.#paused : this.#waiting;
      if (next === undefined) return;
      this.#reading.add(next);
      if (this.#paused.delete(next)) next.setReading(true);
      else if (this.#waiting.delete(next)) next.start();
    }
    this.#schedule();
  }
}
