// Repeats a piece of the controller's work for as long as its term lasts. Work that is under way when the term ends has
// no effect, because every write compares the controller epoch.
//
// A controller that makes no progress resigns. Its lease is renewed by a separate loop, and would otherwise keep every
// other agent from that work for ever.
import type { Millis } from '@reknit/base';
import type { Clock, Timer } from '@reknit/runtime';
import type { ControllerElection } from './election.js';

/** This is longer than any successful round, and than an election of the store's leader. */
const NO_PROGRESS_MAX_MS: Millis = 60_000;

export interface TermOptions {
  readonly clock: Clock;
  readonly election: Pick<ControllerElection, 'epoch' | 'resign'>;
  readonly everyMs: Millis;
  /** A rejection means that the store did not answer. The next round starts again from the stored state. */
  readonly work: (controllerEpoch: number) => Promise<void>;
}

interface ActiveTerm {
  readonly controllerEpoch: number;
  next: Timer | undefined;
  /** Every completed round restarts this timer. */
  noProgress: Timer;
}

export class Term {
  readonly #options: TermOptions;
  #active: ActiveTerm | undefined;

  constructor(options: TermOptions) {
    this.#options = options;
  }

  begin(controllerEpoch: number): void {
    this.end();
    const term: ActiveTerm = { controllerEpoch, next: undefined, noProgress: this.#resignLater(controllerEpoch) };
    this.#active = term;
    void this.#round(term);
  }

  end(): void {
    this.#active?.next?.cancel();
    this.#active?.noProgress.cancel();
    this.#active = undefined;
  }

  async #round(term: ActiveTerm): Promise<void> {
    const { clock, everyMs } = this.#options;
    const isDone = await this.#work(term.controllerEpoch);
    if (this.#active !== term) return;
    if (isDone) {
      term.noProgress.cancel();
      term.noProgress = this.#resignLater(term.controllerEpoch);
    }
    term.next = clock.after(everyMs, () => void this.#round(term));
  }

  /** Does nothing while the agent is unsure whether it is still the controller. A definite loss arrives through `end`. */
  async #work(controllerEpoch: number): Promise<boolean> {
    const { election, work } = this.#options;
    if (election.epoch() !== controllerEpoch) return true;
    return await work(controllerEpoch).then(
      () => true,
      () => false,
    );
  }

  #resignLater(controllerEpoch: number): Timer {
    return this.#options.clock.after(NO_PROGRESS_MAX_MS, () => this.#options.election.resign(controllerEpoch));
  }
}
