// Whose state was shown to differ from that of the majority. A verification compares all members, whomever it is about; what it
// finds of another one is a signal about that one, for as long as it lives on with that state.
import type { Signal } from './signal.js';

export class Divergence {
  readonly #stamp: () => number;
  /** By subject, in words. */
  readonly #found: Map<string, string> = new Map();

  constructor(stamp: () => number) {
    this.#stamp = stamp;
  }

  note(subjects: readonly string[], detail: string): void {
    for (const subject of subjects) this.#found.set(subject, detail);
  }

  /** Another life of it begins. */
  forget(subject: string): void {
    this.#found.delete(subject);
  }

  of(subject: string): readonly Signal[] {
    const detail = this.#found.get(subject);
    return detail === undefined ? [] : [{ kind: 'store', at: this.#stamp(), alarm: 'diverged', detail }];
  }
}
