// Spares a program that answers its probe with an error. The engine asks many times a second while it waits for a start or a
// recovery, and each answer may cost the program a query or a login. A refused connection costs it nothing, and is never repeated
// from memory.
import type { Millis } from '@reknit/base';
import type { ProbeAnswer } from '@reknit/diagnosis';
import type { Clock } from '@reknit/runtime';

const PAUSE_MS_MIN: Millis = 100;
/** The pause is this share of the time that it has been failing, so a recovery is seen at most a quarter late. */
const PAUSE_SHARE = 0.25;

export class ProbeBackOff {
  readonly #clock: Pick<Clock, 'now'>;
  #failure: { readonly since: Millis; readonly at: Millis; readonly answer: ProbeAnswer } | undefined;

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock;
  }

  /**
   * Returns the last bad answer until its pause is over.
   * @param everyMs the declared interval, which is the longest pause
   */
  recent(everyMs: Millis): ProbeAnswer | undefined {
    if (this.#failure === undefined) return undefined;
    const { since, at, answer } = this.#failure;
    return this.#clock.now() - at < Math.min(everyMs, Math.max(PAUSE_MS_MIN, (at - since) * PAUSE_SHARE)) ? answer : undefined;
  }

  get isFailing(): boolean {
    return this.#failure !== undefined;
  }

  note(answer: ProbeAnswer): void {
    const at = this.#clock.now();
    this.#failure = answer.outcome === 'bad' ? { since: this.#failure?.since ?? at, at, answer } : undefined;
  }
}
