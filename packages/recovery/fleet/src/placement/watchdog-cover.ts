// Tracks which singletons the fencing watchdog covers. If the watchdog cannot be updated, it keeps its last list and deadline. A
// singleton on that list runs until then, and no other one starts, because nothing would end it if the agent died.
import { type Millis, messageOf } from '@reknit/base';
import type { Clock } from '@reknit/runtime';

export class WatchdogCover {
  readonly #clock: Clock;
  readonly #tell: (subject: string, text: string) => void;
  #covered: { readonly subjects: readonly string[]; readonly endsAt: Millis } = { subjects: [], endsAt: 0 };
  /** Why the last update that named a subject failed. */
  readonly #failures: Map<string, string> = new Map();

  constructor(clock: Clock, tell: (subject: string, text: string) => void) {
    this.#clock = clock;
    this.#tell = tell;
  }

  /** @param endsAt when the agent must end these subjects if no later update succeeds */
  update(subjects: readonly string[], endsAt: Millis, write: () => void): void {
    try {
      write();
      this.#covered = { subjects, endsAt };
      for (const subject of subjects) this.#failures.delete(subject);
    } catch (error) {
      const text = `the fencing watchdog cannot be updated (${messageOf(error)}); free some space in the agent's directory, or repair its disk`;
      for (const subject of subjects) {
        if (!this.#failures.has(subject)) this.#tell(subject, `${subject}: ${text}`);
        this.#failures.set(subject, text);
      }
    }
  }

  objectionTo(subject: string): string | undefined {
    const { subjects, endsAt } = this.#covered;
    return subjects.includes(subject) && this.#clock.now() < endsAt ? undefined : this.#failures.get(subject);
  }
}
