// A limit that an operator has put on the engine. `reknit pause` and `reknit mode maintenance` set the same one.
//
// The journal has a kind of line for each command, because a pause must not erase a
// `mode passive` that is to hold again after it.

import type { Journal, ModeMark, Policy } from '@reknit/model';
import { EVERYTHING, type JournalEntry, type Memory, type PauseMark } from '@reknit/model';

export interface Restraint {
  /** A subject, or `EVERYTHING` on the host where it was set. */
  readonly scope: string;
  readonly mode: Policy['mode'] | 'maintenance';
  /** The end of a maintenance, in the stamp of the agent that holds it. A copy in the store has a lease instead. */
  readonly until?: number;
  readonly by: string;
  /** The command that set it. It chooses the words and the list in `status`, never the effect. */
  readonly command: 'pause' | 'mode';
}

export interface Pause extends PauseMark {
  /** Without a subject the pause applies to everything. */
  readonly subject?: string;
}

/** Returns the restraints that are in force at this moment. */
export function restraintsIn({ pauses, modes }: Pick<Memory, 'pauses' | 'modes'>, at: number): readonly Restraint[] {
  const all: readonly Restraint[] = [
    ...[...pauses].map(([scope, { until, by }]): Restraint => ({ scope, mode: 'maintenance', until, by, command: 'pause' })),
    ...[...modes].map(([scope, mark]) => restraintOfMode(scope, mark)),
  ];
  return all.filter(({ until }) => until === undefined || until > at);
}

export const restraintOfMode = (scope: string, { mode, by }: ModeMark): Restraint =>
  typeof mode === 'object'
    ? { scope, mode: mode.kind, until: mode.until, by, command: 'mode' }
    : { scope, mode, by, command: 'mode' };

export const modeMarkOf = ({ mode, until = 0, by }: Restraint): ModeMark => ({
  mode: mode === 'maintenance' ? { kind: mode, until } : mode,
  by,
});

function entryToSet(restraint: Restraint, at: number): JournalEntry {
  const { scope, command, until = at, by } = restraint;
  return command === 'pause'
    ? { kind: 'pause', at, scope, pause: { until, by } }
    : { kind: 'mode', at, scope, mark: modeMarkOf(restraint) };
}

const entryToLift = ({ scope, command }: Restraint, at: number): JournalEntry =>
  command === 'pause' ? { kind: 'pause', at, scope, pause: null } : { kind: 'mode', at, scope, mark: null };

export const subjectOf = (scope: string): { readonly subject?: string } => (scope === EVERYTHING ? {} : { subject: scope });

// The restraints of one agent: set and lifted by operators, and durable before the command returns.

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

  /** Lists the pauses for `status`, with their ends by the wall clock. */
  pauses(): readonly Pause[] {
    return this.#setBy('pause').map(({ scope, until = 0, by }) => ({ ...subjectOf(scope), until, by }));
  }

  /** Lists the modes for `status`, with their ends by the wall clock. */
  modes(): readonly (ModeMark & { readonly subject?: string })[] {
    return this.#setBy('mode').map((restraint) => ({ ...subjectOf(restraint.scope), ...modeMarkOf(restraint) }));
  }

  #setBy(wanted: Restraint['command']): readonly Restraint[] {
    return this.inForce()
      .filter(({ command }) => command === wanted)
      .map((each) => (each.until === undefined ? each : { ...each, until: each.until + this.#time.skewMs() }));
  }
}
