// Stops several subjects in order. The stop is announced for all of them before the first signal is sent, so nothing is
// restarted or reported as a crash while it waits for its turn. `whyNot` decides whose turn it is.

import type { PlannedStopMark, StopOutcome } from '@reknit/model';
import { sleep } from '@reknit/runtime';
import type { Executor } from './executor.js';
import type { HostContext } from './host-context.js';
import { processOf } from './supervisor/contract.js';
import type { Supervisor } from './supervisor.js';

/** The agent's knowledge of how its predecessor ended. */
export interface StartConditions {
  /** A service manager signalled all processes at once: those that have ended since then did not crash. */
  readonly afterGroupStop?: boolean;
  /** The operator who is waiting for everything to stop. The engine starts nothing, and `stopAll` is expected next. */
  readonly stoppingFor?: string | undefined;
  /** The instances whose program this start has changed. An earlier run of a job says nothing about them. */
  readonly changed?: readonly string[] | undefined;
}

/** A stop of everything has no end of its own: it ends when an agent starts again, or after a day. */
const STOP_ALL_FOR_MS = 24 * 3600 * 1000;
const EXIT_POLL_MS = 50;
/** Docker's usual grace is 10 s, and systemd gives the agent's own unit more than this to stop. */
const RESTARTS_WITHIN_MS = 60_000;
/** Asking whether a subject may stop looks at all others. For more than these it is spread over turns of the event loop. */
const ASKED_AT_ONCE_MAX = 32;

export class Shutdown {
  readonly #host: HostContext;
  readonly #executor: Executor;
  #areSignalled = false;
  #underWay: Promise<ReadonlyMap<string, StopOutcome>> | undefined;

  constructor(host: HostContext, executor: Executor) {
    this.#host = host;
    this.#executor = executor;
  }

  /** Called before the supervisors begin. */
  prepare({ afterGroupStop = false, stoppingFor, changed = [] }: StartConditions): void {
    const host = this.#host;
    const { journal } = host;
    for (const subject of changed)
      if (host.policy(subject).oneShot === true && host.recall(subject).hasFinished)
        journal.note({ kind: 'halt', subject, halt: null, hasFinished: false });
    if (!afterGroupStop && stoppingFor === undefined) return;
    this.#areSignalled = afterGroupStop && stoppingFor !== undefined;
    for (const subject of host.supervisors.keys()) {
      if (host.policy(subject).isOwned) continue;
      const { process, hasFinished } = host.recall(subject);
      if (process !== undefined && host.driver.state(process) === 'gone')
        journal.note({ kind: 'gone', at: host.stamp(), subject, process, planned: true });
      // A program may have answered the signal with exit code 0 before the last agent got it too.
      if (hasFinished) journal.note({ kind: 'halt', subject, halt: null, hasFinished: false });
      if (stoppingFor !== undefined) journal.note({ kind: 'mark', at: host.stamp(), subject, mark: this.#mark(stoppingFor) });
    }
  }

  /** The agent may end before the notice of a last exit has come. The next agent would take that exit for a crash. */
  noteUnannouncedExits(): void {
    const host = this.#host;
    for (const { subject, state } of host.supervisors.values())
      if (
        state.kind === 'stopping' &&
        state.next === 'park' &&
        host.recall(subject).mark?.endsWithAgent === true &&
        host.driver.state(state.process) === 'gone'
      )
        host.journal.note({ kind: 'gone', at: host.stamp(), subject, process: state.process, planned: true });
  }

  /** A second request joins the one that is under way. */
  stopAll(by: string): Promise<ReadonlyMap<string, StopOutcome>> {
    this.#underWay ??= this.#stopUntilNoneIsLeft(() => [...this.#host.supervisors.values()], by).finally(() => {
      this.#underWay = undefined;
    });
    return this.#underWay;
  }

  /** A restart of a container that ended with the agent could leave it down. */
  async awaitRestarts(): Promise<void> {
    const { runtime, supervisors } = this.#host;
    const deadline = runtime.clock.now() + RESTARTS_WITHIN_MS;
    while (runtime.clock.now() < deadline && [...supervisors.values()].some(({ awaitsRestart }) => awaitsRestart))
      await sleep(runtime.clock, EXIT_POLL_MS);
  }

  stop(subjects: readonly string[], by: string): Promise<ReadonlyMap<string, StopOutcome>> {
    return this.#stopUntilNoneIsLeft(() => subjects.flatMap((subject) => this.#host.supervisors.get(subject) ?? []), by);
  }

  /** While some are being stopped, another may be added, or started again by an order. That one is stopped in a further round. */
  async #stopUntilNoneIsLeft(named: () => readonly Supervisor[], by: string): Promise<ReadonlyMap<string, StopOutcome>> {
    const host = this.#host;
    // What an owner runs is left running.
    const wanted = (): readonly Supervisor[] => named().filter(({ subject }) => !host.policy(subject).isOwned);
    const isLeft = ({ subject, state }: Supervisor): boolean =>
      state.kind !== 'released' && host.recall(subject).mark?.endsWithAgent !== true;
    const outcomes = new Map<string, StopOutcome>();
    let left = wanted();
    while (left.length > 0) {
      const subjects = left.map(({ subject }) => subject);
      for (const [subject, outcome] of await this.#stopRound(subjects, by)) outcomes.set(subject, outcome);
      left = wanted().filter(isLeft);
    }
    return outcomes;
  }

  async #stopRound(subjects: readonly string[], by: string): Promise<ReadonlyMap<string, StopOutcome>> {
    const { stopping, supervisors } = this.#host;
    const mark = this.#mark(by);
    const waiting = new Set(subjects.filter((subject) => supervisors.has(subject)));
    const outcomes = new Map<string, StopOutcome>([...waiting].map((subject) => [subject, 'already-gone']));
    for (const subject of waiting) stopping.add(subject);
    this.#executor.announceStop([...waiting], mark);
    if (this.#areSignalled) await this.#awaitExits();
    const running = new Map<string, Promise<void>>();
    while (waiting.size + running.size > 0) {
      const runningBefore = running.size;
      const isAskedAtOnce = waiting.size <= ASKED_AT_ONCE_MAX;
      const free = isAskedAtOnce
        ? [...waiting].filter((subject) => this.#mayStop(subject))
        : await this.#findFreeInTurns(waiting);
      // A stop that has ended meanwhile may have freed one that was asked before.
      if (free.length === 0 && running.size < runningBefore) continue;
      // A circle of dependencies is cut at its first subject.
      for (const subject of free.length + running.size > 0 ? free : [...waiting].slice(0, 1)) {
        waiting.delete(subject);
        const stop = this.stopOne(subject, mark).then((outcome) => {
          outcomes.set(subject, outcome);
          stopping.delete(subject);
          running.delete(subject);
        });
        running.set(subject, stop);
      }
      await Promise.race(running.values());
    }
    return outcomes;
  }

  /** The stop has to be announced first. It is over once the after-stop hook has run. */
  async stopOne(subject: string, mark: PlannedStopMark): Promise<StopOutcome> {
    const executor = this.#executor;
    if (!this.#host.supervisors.has(subject)) return 'already-gone';
    const hasHook = this.#host.policy(subject).hooks?.includes('after-stop') === true;
    const ended = hasHook ? executor.until(subject, ({ hasEnded }) => hasEnded) : undefined;
    const outcome = await new Promise<StopOutcome>((resolve) =>
      executor.order(subject, { kind: 'stop', mark }, (response) =>
        resolve('outcome' in response ? response.outcome : 'still-there'),
      ),
    );
    if (outcome !== 'still-there') await ended;
    return outcome;
  }

  async #findFreeInTurns(waiting: ReadonlySet<string>): Promise<readonly string[]> {
    const free: string[] = [];
    for (const subject of waiting) {
      await new Promise<void>((resolve) => this.#host.runtime.clock.soon(resolve));
      if (this.#mayStop(subject)) free.push(subject);
    }
    return free;
  }

  #mayStop(subject: string): boolean {
    return this.#host.supervisors.get(subject)?.whyNotStopped(this.#executor.viewOf(subject)).length === 0;
  }

  /** Many programs take a second signal as an order to quit without cleaning up. */
  async #awaitExits(): Promise<void> {
    const { runtime, settings, driver, supervisors } = this.#host;
    const deadline = runtime.clock.now() + settings.stopGraceMs;
    const isEnding = ({ subject, state }: Supervisor): boolean =>
      processOf(state) !== undefined && (driver.observed(subject) ?? driver.ownerReport(subject)) === undefined;
    while (runtime.clock.now() < deadline && [...supervisors.values()].some(isEnding)) await sleep(runtime.clock, EXIT_POLL_MS);
  }

  #mark(by: string): PlannedStopMark {
    return { until: this.#host.stamp() + STOP_ALL_FOR_MS, by, endsWithAgent: true };
  }
}
