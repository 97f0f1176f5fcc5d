// What the scheduler needs of its agent.
import type { Millis } from '@reknit/base';
import type { Said } from '@reknit/base/codes';
import type { CompleteDriver, FencingWatchdog, NextDue, RunBook, Schedule, StoreClient } from '@reknit/model';
import type { Runtime } from '@reknit/runtime';

export interface DeclaredJob {
  readonly name: string;
  readonly schedule: Schedule;
  /** The caller makes it from the schedule, so that the engine needs no library for that. */
  readonly nextDue: NextDue;
  /** The hosts that may run it, the preferred one first. It is empty outside a fleet. */
  readonly hosts: readonly string[];
  readonly dependsOn: readonly string[];
  readonly mayOverlap: boolean;
}

/** A job with one host, or with a run on each, has nothing to agree on. */
export const isShared = ({ hosts, schedule }: DeclaredJob): boolean => hosts.length > 1 && schedule.everyHost !== true;

export interface SchedulerPorts {
  readonly runtime: Pick<Runtime, 'clock' | 'random' | 'disk' | 'log'>;
  readonly host: string;
  /** It holds this host's copy of each record. */
  readonly directory: string;
  readonly store: Pick<StoreClient, 'get' | 'putIf'>;
  readonly book: RunBook;
  readonly driver: () => Pick<
    CompleteDriver,
    'start' | 'watch' | 'findLaunched' | 'identify' | 'stop' | 'fence' | 'examine' | 'lastWords' | 'lastLines' | 'whyNotStartable'
  >;
  /** Returns a watchdog for this job alone, which kills its run if the agent cannot. */
  watchdogOf(job: string): FencingWatchdog;
  /** Returns why the store must not be written to yet, if an agent could not read the record. Rejects if the store does not answer. */
  whyNotShared(): Promise<Said | undefined>;
  /** Returns why this host starts no run of the job by itself now. @param isDue otherwise the dearer checks are left out */
  heldBy(job: DeclaredJob, isDue: boolean): Said | undefined;
  /** The time that is left of a pause of this job that was set on this host. */
  pausedMs(job: string): Millis | undefined;
  hasWrongClock(): boolean;
  isPaged(job: string): boolean;
  /** The report of this host has changed. */
  onChange(): void;
  /** The job is no longer declared, and its run has ended. */
  onRemoved(job: string): void;
}
