// Remembers the members whose state was shown to differ from the majority's. A verification compares all members,
// whichever one it is about. A difference in another member becomes a signal about that member until its process is
// replaced.
import type { Signal } from '@reknit/model';

export class Divergence {
  readonly #stamp: () => number;
  /** A description of each subject's difference. */
  readonly #found: Map<string, string> = new Map();

  constructor(stamp: () => number) {
    this.#stamp = stamp;
  }

  note(subjects: readonly string[], detail: string): void {
    for (const subject of subjects) this.#found.set(subject, detail);
  }

  /** Call this when a new process of the subject starts. */
  forget(subject: string): void {
    this.#found.delete(subject);
  }

  of(subject: string): readonly Signal[] {
    const detail = this.#found.get(subject);
    return detail === undefined ? [] : [{ kind: 'store', at: this.#stamp(), alarm: 'diverged', detail }];
  }
}
