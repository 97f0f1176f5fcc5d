// Repeats a piece of the controller's work for as long as its term lasts. Work that is under way when the term ends has
// no effect, because every write compares the controller epoch.
//
// A controller that makes no progress resigns. Its lease is renewed by a separate loop, and would otherwise keep every
// other agent from that work for ever.

import type { Millis } from '@reknit/base';
import { repeatRounds } from '@reknit/model';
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

export class Term {
  readonly #options: TermOptions;
  #rounds: Timer | undefined;
  /** Every completed round restarts this timer. */
  #noProgress: Timer | undefined;

  constructor(options: TermOptions) {
    this.#options = options;
  }

  begin(controllerEpoch: number): void {
    const { clock, election, everyMs, work } = this.#options;
    this.end();
    this.#resignLater(controllerEpoch);
    const round = async (): Promise<void> => {
      // It does nothing while the agent is unsure whether it is still the controller. A definite loss arrives through `end`.
      if (election.epoch() === controllerEpoch) await work(controllerEpoch);
    };
    this.#rounds = repeatRounds(clock, everyMs, round, (hasSucceeded) => {
      if (hasSucceeded) this.#resignLater(controllerEpoch);
    });
  }

  end(): void {
    this.#rounds?.cancel();
    this.#noProgress?.cancel();
  }

  #resignLater(controllerEpoch: number): void {
    this.#noProgress?.cancel();
    this.#noProgress = this.#options.clock.after(NO_PROGRESS_MAX_MS, () => this.#options.election.resign(controllerEpoch));
  }
}
