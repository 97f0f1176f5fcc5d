// Stops everything on a host. The stop is announced for all subjects before the first signal is sent, so nothing is restarted or
// reported as a crash while it waits for its turn.
import { sleep } from '@reknit/runtime';
import type { StopOutcome } from '../driver.js';
import type { PlannedStopMark } from '../journal/entries.js';
import type { Desk } from './desk.js';
import type { Guard } from './guard.js';
import { processOf } from './guard-state.js';
import { stopDependantsFirst } from './stop-order.js';

/** What the agent knows about the end of its predecessor. */
export interface StartConditions {
  /** A service manager signalled all processes at once: those that have ended since then did not crash. */
  readonly afterGroupStop?: boolean;
  /** Who is waiting for everything to stop. The engine starts nothing, and `stopAll` is expected next. */
  readonly stoppingFor?: string | undefined;
}

/** A stop of everything has no end of its own: it ends when an agent starts again, or after a day. */
const STOP_ALL_FOR_MS = 24 * 3600 * 1000;
const EXIT_POLL_MS = 50;

export class Shutdown {
  readonly #desk: Desk;
  readonly #bySubject: ReadonlyMap<string, Guard>;
  #areSignalled = false;
  #underWay: Promise<ReadonlyMap<string, StopOutcome>> | undefined;

  constructor(desk: Desk, guards: ReadonlyMap<string, Guard>) {
    this.#desk = desk;
    this.#bySubject = guards;
  }

  get #guards(): readonly Guard[] {
    return [...this.#bySubject.values()];
  }

  /** Called before the guards begin. */
  prepare({ afterGroupStop = false, stoppingFor }: StartConditions): void {
    if (!afterGroupStop && stoppingFor === undefined) return;
    const desk = this.#desk;
    this.#areSignalled = afterGroupStop && stoppingFor !== undefined;
    for (const { subject } of this.#guards) {
      const { process } = desk.recall(subject);
      if (process !== undefined && desk.driver.state(process) === 'gone')
        desk.journal.note({ kind: 'gone', at: desk.stamp(), subject, process, planned: true });
      if (stoppingFor !== undefined)
        desk.journal.note({ kind: 'mark', at: desk.stamp(), subject, mark: this.#mark(stoppingFor) });
    }
  }

  /** A second request joins the one that is under way. */
  stopAll(by: string): Promise<ReadonlyMap<string, StopOutcome>> {
    this.#underWay ??= this.stop([...this.#bySubject.keys()], by).finally(() => {
      this.#underWay = undefined;
    });
    return this.#underWay;
  }

  async stop(subjects: readonly string[], by: string): Promise<ReadonlyMap<string, StopOutcome>> {
    const desk = this.#desk;
    const mark = this.#mark(by);
    const guards = this.#guards.filter(({ subject }) => subjects.includes(subject));
    for (const { plannedStops } of guards) plannedStops.announce(mark);
    if (this.#areSignalled) await this.#awaitExits();
    const all = guards.map(({ subject, plannedStops }) => ({
      ...desk.policy(subject),
      subject,
      isMember: desk.isMember(subject),
      plannedStops,
    }));
    return await stopDependantsFirst(all, ({ plannedStops }) => plannedStops.carryOut(mark));
  }

  /** Many programs take a second signal as an order to quit without cleaning up. */
  async #awaitExits(): Promise<void> {
    const { runtime, settings, driver } = this.#desk;
    const deadline = runtime.clock.now() + settings.stopGraceMs;
    const isEnding = ({ subject, state }: Guard): boolean =>
      processOf(state) !== undefined && driver.observed?.(subject) === undefined;
    while (runtime.clock.now() < deadline && this.#guards.some(isEnding)) await sleep(runtime.clock, EXIT_POLL_MS);
  }

  #mark(by: string): PlannedStopMark {
    return { until: this.#desk.stamp() + STOP_ALL_FOR_MS, by, endsWithAgent: true };
  }
}
