// A client that reads as fast as the server writes never fills its socket, so a large response would leave in one turn and block
// the event loop for tens of milliseconds. Once much has been written, the pacer pauses each writer, and resumes them in order
// in the following turns.
import { setImmediate } from 'node:timers';

/** Writing this much takes a millisecond or less. */
const TURN_BYTES = 1024 * 1024;

export interface Writer {
  /** The writer may write again. */
  drained(): void;
}

export class WritePacer {
  /** Only a pause refills this, so that a usual response costs one subtraction. */
  #left = TURN_BYTES;
  /** The writers resume in this order. */
  readonly #paused: Set<Writer> = new Set();
  #planned = false;

  /** Counts what `writer` has written. After 'paused' it must wait until its `drained` is called. */
  spend(writer: Writer, bytes: number): 'open' | 'paused' {
    this.#left -= bytes;
    if (this.#left > 0) return 'open';
    this.#paused.add(writer);
    this.#plan();
    return 'paused';
  }

  isPaused(writer: Writer): boolean {
    return this.#paused.has(writer);
  }

  leave(writer: Writer): void {
    this.#paused.delete(writer);
  }

  #plan(): void {
    if (this.#planned) return;
    this.#planned = true;
    setImmediate(this.#resume);
  }

  readonly #resume = (): void => {
    this.#planned = false;
    this.#left = TURN_BYTES;
    for (const writer of this.#paused) {
      if (this.#left <= 0) return this.#plan();
      this.#paused.delete(writer);
      writer.drained();
    }
  };
}
