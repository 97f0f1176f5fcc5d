// Records which version of each migration begins, and tells the engine which starts are needless or would go backwards.
import type { Millis } from '@reknit/base';
import type { PlacementControl } from '@reknit/fleet';
import type { Journal, Policy, SpentJob, SubjectMemory } from '@reknit/model';
import { isNewer, isSuperseded, type JobVersion, type RunRecord, withBegun } from '@reknit/model';
import type { Asker } from '@reknit/repair';
import { type Clock, sleep } from '@reknit/runtime';

export const WHY_SPENT: Readonly<Record<SpentJob, string>> = {
  superseded: 'a later version of it has begun',
  done: 'it has finished once for the fleet',
};

/** A resumed order is an operator's start that an earlier agent had begun. */
export type StartCause = 'failover' | 'resumed-order' | 'other';

export interface SkippedJob {
  readonly reason: string;
  /** This host takes the record over, so that it outlasts the store. */
  readonly runs: RunRecord | undefined;
}

/** Returns undefined unless the component is declared as a migration. */
export type VersionOfJob = (component: string) => JobVersion | undefined;

interface Host {
  readonly runtime: { readonly clock: Clock };
  readonly driver: { readonly subjects: readonly string[] };
  readonly journal: Pick<Journal, 'note' | 'sync'>;
  readonly places: PlacementControl;
  policy(subject: string): Policy;
  recall(subject: string): SubjectMemory;
}

/** This covers an election. A change of one host needs no quorum, so the job then starts, and the store is told when it is back. */
const SHARED_WITHIN_MS: Millis = 10_000;
const SHARE_AGAIN_MS: Millis = 250;

export class JobRuns {
  readonly #host: Host;
  readonly #versionOfJob: VersionOfJob | undefined;
  readonly #onStart: ((subject: string, asker: Asker) => void) | undefined;
  /** The instances that the file of `reknit up` has changed. That is an order to run them, in whatever version. */
  #changed: Set<string> = new Set();

  constructor(host: Host, versionOfJob: VersionOfJob | undefined, onStart?: (subject: string, asker: Asker) => void) {
    this.#onStart = onStart;
    this.#host = host;
    this.#versionOfJob = versionOfJob;
  }

  begin(changed: readonly string[] = []): void {
    this.#changed = new Set(changed);
  }

  /** A job that has never succeeded is not spent in any version, because its dependants still need a run. */
  spent(subject: string): SpentJob | undefined {
    const { oneShot, oncePerFleet } = this.#host.policy(subject);
    const record = oneShot && this.#newest(subject);
    if (record === undefined || (this.#changed.has(subject) && !this.#hasRunElsewhere(subject))) return undefined;
    const hasSucceeded = record.finished !== undefined || this.#host.recall(subject).hasFinished;
    if (hasSucceeded && this.#isSuperseded(subject)) return 'superseded';
    return oncePerFleet && hasSucceeded && record.finished === this.#versionOf(subject)?.digest ? 'done' : undefined;
  }

  /** Whether a job that runs once for the fleet is declared in a version that had finished before a later one began. */
  hasPassed(subject: string): boolean {
    const passed = this.#host.policy(subject).oncePerFleet && this.#newest(subject)?.passed;
    return passed?.includes(this.#versionOf(subject)?.digest ?? '') === true;
  }

  /** Returns why the engine leaves this start out. After a reboot a job may have to prepare its host, in any version. */
  skip(subject: string, cause: StartCause): SkippedJob | undefined {
    if (cause === 'resumed-order' && !this.#wasRolledBack(subject)) return undefined;
    const isReboot = cause === 'other' && !this.#hasRunElsewhere(subject) && !this.#host.recall(subject).hasFinished;
    const goesBack = !isReboot && this.#isSuperseded(subject);
    const spent = goesBack ? 'superseded' : this.#host.policy(subject).oncePerFleet && this.spent(subject);
    return spent && { reason: `it is not run, because ${WHY_SPENT[spent]}`, runs: this.#newest(subject) };
  }

  /** An order was for the version that has begun. An earlier one may have been declared since. */
  #wasRolledBack(subject: string): boolean {
    return this.spent(subject) === 'superseded' && this.#newest(subject)?.begun !== this.#versionOf(subject)?.digest;
  }

  /** Returns the record of this host or that of the store, whichever is newer. */
  #newest(subject: string): RunRecord | undefined {
    return this.#hasRunElsewhere(subject) ? this.#host.places.runsOf?.(subject) : this.#host.recall(subject).runs;
  }

  /** Resolves once the job may start. Only an order makes an earlier version the current one again. Never rejects. */
  async noteStart(subject: string, asker: Asker, isCancelled: () => boolean): Promise<void> {
    const { places, runtime } = this.#host;
    const version = this.#versionOf(subject);
    this.#onStart?.(subject, asker);
    const isOrdered = this.#changed.delete(subject) || asker !== 'engine';
    if (version === undefined || (!isOrdered && this.#isSuperseded(subject))) return;
    this.#keep(subject, withBegun(this.#newest(subject), version));
    const deadline = runtime.clock.now() + SHARED_WITHIN_MS;
    while (!isCancelled() && runtime.clock.now() < deadline && (await places.shareRuns?.(subject)) === false)
      await sleep(runtime.clock, SHARE_AGAIN_MS);
  }

  /** A job that is removed and declared again is a new one. */
  forget(subject: string): void {
    if (this.#host.recall(subject).runs !== undefined) this.#keep(subject, null);
  }

  #keep(subject: string, runs: RunRecord | null): void {
    const { journal } = this.#host;
    journal.note({ kind: 'budget', subject, budget: this.#host.recall(subject).budget, runs });
    journal.sync();
  }

  /** A version that any instance of the job has left behind is superseded for all. */
  #isSuperseded(subject: string): boolean {
    const host = this.#host;
    const { group } = host.policy(subject);
    const version = this.#versionOf(subject);
    const instances = host.driver.subjects.filter((each) => host.policy(each).group === group);
    return (
      version !== undefined && instances.flatMap((each) => this.#newest(each) ?? []).some((each) => isSuperseded(version, each))
    );
  }

  #hasRunElsewhere(subject: string): boolean {
    return isNewer(this.#host.places.runsOf?.(subject), this.#host.recall(subject).runs);
  }

  #versionOf(subject: string): JobVersion | undefined {
    return this.#versionOfJob?.(this.#host.policy(subject).group);
  }
}
