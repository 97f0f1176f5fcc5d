// The restraints of one agent: set and lifted by operators, and durable before the command returns.

import type { Journal } from '../journal/journal.js';
import type { ModeMark } from './modes.js';
import { entryToLift, entryToSet, modeMarkOf, type Pause, type Restraint, restraintsIn, subjectOf } from './restraint.js';

interface Time {
  stamp(): number;
  skewMs(): number;
}

export class Restraints {
  readonly #journal: Journal;
  readonly #time: Time;

  constructor(journal: Journal, time: Time) {
    this.#journal = journal;
    this.#time = time;
  }

  inForce(): readonly Restraint[] {
    return restraintsIn(this.#journal.memory, this.#time.stamp());
  }

  set(restraint: Restraint): void {
    this.#journal.commit(entryToSet(restraint, this.#time.stamp()));
  }

  lift(isMeant: (restraint: Restraint) => boolean): void {
    for (const restraint of this.inForce().filter(isMeant)) this.#journal.commit(entryToLift(restraint, this.#time.stamp()));
  }

  /** For `status`, with ends by the wall clock. */
  pauses(): readonly Pause[] {
    return this.#setBy('pause').map(({ scope, until = 0, by }) => ({ ...subjectOf(scope), until, by }));
  }

  /** For `status`, with ends by the wall clock. */
  modes(): readonly (ModeMark & { readonly subject?: string })[] {
    return this.#setBy('mode').map((restraint) => ({ ...subjectOf(restraint.scope), ...modeMarkOf(restraint) }));
  }

  #setBy(wanted: Restraint['command']): readonly Restraint[] {
    return this.inForce()
      .filter(({ command }) => command === wanted)
      .map((each) => (each.until === undefined ? each : { ...each, until: each.until + this.#time.skewMs() }));
  }
}
