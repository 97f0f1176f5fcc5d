// Measures how long WAL waits on a standby for its replay. The time of the last replayed commit would not do, because it grows old
// whenever nobody commits.
import type { Millis } from '@reknit/base';

const MARKS_MAX = 512;

export class ReplayLag {
  /** The positions that had arrived at earlier looks and are not replayed yet, the oldest first. */
  #marks: readonly { readonly position: number; readonly at: Millis }[] = [];

  /** Returns a lower bound of the lag. */
  note(received: number, replayed: number, at: Millis): Millis {
    const waiting = this.#marks.filter(({ position }) => position > replayed && position <= received);
    if (received > (waiting.at(-1)?.position ?? replayed)) waiting.push({ position: received, at });
    this.#marks = waiting.length > MARKS_MAX ? waiting.filter((_, index) => index % 2 === 0) : waiting;
    return at - (this.#marks[0]?.at ?? at);
  }
}
