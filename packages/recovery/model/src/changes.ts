// What was changed lately, as plain data. All times are stamps of one agent.
import type { OpenSet } from './report-fields.js';

/** A change is suspected of a failure that begins within this time. */
export const SUSPECTED_MS: number = 15 * 60_000;

/** Tells a file from a field of reknit.yaml. The paths of files are absolute. */
export const isFilePath = (changed: string): boolean => changed.startsWith('/');

export interface RecentChange {
  /** `container` is a container that was created anew with other settings. A `restart` on request is told, but never blamed. */
  readonly kind: OpenSet<'deploy' | 'edit' | 'job' | 'container' | 'restart'>;
  /** Fields of reknit.yaml, or the path of a file. They are never values. */
  readonly what: readonly string[];
  /** It had no effect before `from`, and has had its full effect since `until`. That is absent while a process starts or a job runs. */
  readonly from: number;
  readonly until?: number | undefined;
  /** When the file was written, if the program has read it only at a later start or reload. */
  readonly writtenAt?: number | undefined;
  readonly revision?: number | undefined;
  /** Whose `reknit rollback` would undo it. It is absent once another revision has followed. */
  readonly rollback?: OpenSet<'host' | 'fleet'> | undefined;
  /** Its rollout may still go back by itself, and a rollback would then undo the revision before it. */
  readonly isRollingOut?: boolean | undefined;
  /** The program has been well for a while with it, and had clients. That may have been the last time that it was deployed. */
  readonly isProven?: boolean | undefined;
}

/** The changes of one instance, beside the times of its probes. */
export interface Timeline {
  /** The moment at which it was told, by which the host that has asked converts the other times. */
  readonly now: number;
  readonly changes: readonly RecentChange[];
  /** Its failure began after `wellUntil`, at most `probeEveryMs` later, and was last seen at `failedAt`. */
  readonly wellUntil?: number | undefined;
  readonly probeEveryMs?: number | undefined;
  readonly failedAt?: number | undefined;
  /** The starts after which it became well, up to that of the process in question. */
  readonly goodStarts?: readonly number[] | undefined;
}

/** Every restart fails a few calls, so a failure counts only if it outlasts the change by this. */
export const SETTLING_MS = 2000;
/** The first requests meet a fault of a change within this time, and the probes then show it. */
export const PROMPT_MS = 4000;

/** Converts the changes of another host to this one's clock. */
export function receivedAt(now: number, told: Timeline): Timeline {
  const shift = now - told.now;
  const changes = told.changes.map(({ from, until, writtenAt, ...change }) => ({
    ...change,
    from: from + shift,
    until: until && until + shift,
    writtenAt: writtenAt && writtenAt + shift,
  }));
  return { now, changes, goodStarts: told.goodStarts?.map((at) => at + shift) };
}
