// A job that runs on a schedule: its settings, its runs, and what a host tells the others about it. Times are those of the wall clock.
import { isoTime, type Millis } from '@reknit/base';
import type { Said } from '@reknit/base/codes';
import type { Name } from './report-fields.js';

export interface Schedule {
  readonly cron: string;
  readonly timeZone: string;
  readonly timeoutMs: Millis;
  /** For how long after its due time a run is still started. */
  readonly catchUpMs: Millis;
  readonly everyHost?: true;
  readonly safeToRepeat?: true;
}

/** Returns the first due time after this moment, or infinity. */
export type NextDue = (after: number) => number;

/** The process of a scheduled job has the number 0, so it never takes the name of a supervised instance. */
export const subjectOfRuns = (job: string): string => `${job}-0`;

/** Returns undefined for any other subject. */
export const scheduledJobOf = (subject: string): string | undefined =>
  subject.endsWith('-0') ? subject.slice(0, -2) : undefined;

export interface ScheduledRun {
  readonly id: Name;
  readonly host: Name;
  readonly trigger: 'schedule' | 'repeat' | 'manual';
  /** The first due time that it serves. A run that was started by hand has `by` instead. */
  readonly dueAt?: number | undefined;
  readonly by?: string | undefined;
  readonly startedAt: number;
}

export interface EndedRun extends ScheduledRun {
  readonly endedAt: number;
  readonly outcome: 'succeeded' | 'failed' | 'timed-out' | 'stopped' | 'unknown' | 'missed';
  /** It is present if the run deserves a page. */
  readonly problem?: Said | undefined;
}

export interface ScheduleReport {
  readonly component: Name;
  readonly cron: Name;
  readonly timeZone: Name;
  /** The record is this host's own, and says nothing about the runs of other hosts. */
  readonly isOwnRecord?: boolean | undefined;
  /** Of two copies of a shared record, that with the higher number counts. */
  readonly sequence: number;
  /** This host has not read the shared record lately. */
  readonly isUnconfirmed?: boolean | undefined;
  /** Its clock differs from those of the other hosts. */
  readonly hasWrongClock?: boolean | undefined;
  /** It lies in the past while a run waits. */
  readonly nextAt?: number | undefined;
  readonly running?: ScheduledRun | undefined;
  readonly last?: EndedRun | undefined;
  readonly succeededAt?: number | undefined;
  readonly problem?: Said | undefined;
  /** Why this host starts no run now. */
  readonly heldBy?: Said | undefined;
  /** The time that is left of a pause of this job, which holds on all hosts. */
  readonly maintenanceMs?: Millis | undefined;
}

/** A run whose host has been silent for this long is paged. That outlasts an election, and the restart of an agent. */
export const RUN_LOST_MS: Millis = 20_000;

export const describeMoment = (at: number): string => `${isoTime(at).slice(0, 19).replace('T', ' ')} UTC`;
