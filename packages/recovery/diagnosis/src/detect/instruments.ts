// The I/O that detectors need, supplied by a driver. Every call has a deadline and always resolves: a failure is a result
// too, never a rejection.

import type { Millis } from '@reknit/base';
import type { Coded } from '@reknit/base/codes';
import type { ProbeOutcome, ReportedCause } from '@reknit/model';
import type { DatabaseActivity } from '../diagnose/causes/facts.js';
import type { Room } from './disk-space.js';
import type { Login, ProbeSpec, TlsSpec } from './spec.js';

export interface ProbeAnswer extends Coded {
  readonly outcome: ProbeOutcome;
  /** One line for people. */
  readonly detail: string;
  /** The subject was not asked, because the code of the probe is still loading or has failed. The outcome is then `good`. */
  readonly skipped?: 'loading' | 'failed';
  /** The subject answers, and the detail says what is wrong with it or with the probe's settings. No restart cures that. */
  readonly isImpaired?: boolean;
  /** The beginning of the body of a bad answer. It may hold secrets. */
  readonly body?: string;
  readonly cause?: ReportedCause;
}

/** The last answer of a probe. Times are monotonic. */
export interface ProbeRecord {
  readonly answer: ProbeAnswer;
  readonly askedAt: Millis;
  readonly tookMs: Millis;
  /** When the first and the last of its latest series of good answers were asked for. */
  readonly good: { readonly from: Millis; readonly to: Millis } | undefined;
  /** Since when a newer request has been waiting. */
  readonly pendingSince: Millis | undefined;
}

/** A page of metrics, or why there is none. */
export type Page = { readonly kind: 'page'; readonly text: string } | { readonly kind: 'none'; readonly detail: string };

/** A position in a log. The file is identified by its number, because its name passes to another file when logs rotate. */
export interface TailPosition {
  readonly file: number;
  readonly offset: number;
}

export interface LogTail {
  /** Returns a bounded amount of new, complete lines. It never waits. */
  read(): TailChunk;
  close(): void;
}

export interface TailChunk {
  readonly lines: readonly string[];
  /** The bytes that were skipped, because more was written than is read at once. */
  readonly skippedBytes: number;
  /** This is undefined while there is no file. */
  readonly position: TailPosition | undefined;
}

export interface LogQuestion {
  readonly path: string;
  /** With 'end', only lines that are written from now on are read. A file that appears later is read from its beginning. */
  readonly from: TailPosition | 'end';
  /** A JavaScript regular expression without flags. */
  readonly pattern: string;
  /** Only the beginning of a longer line is matched. */
  readonly lineCharactersMax: number;
}

/** The matches among the new lines. */
export interface LogMatches {
  readonly matched: number;
  /** The newest matching line, cut to the length that was matched. */
  readonly last?: string;
  /** Lines that were not judged, since the pattern needs too long for them. */
  readonly passedOver: number;
  /** The bytes that were not read, because the program writes too fast. */
  readonly skippedBytes?: number;
  /** The file is missing, or cannot be opened. */
  readonly isUnread?: boolean;
  /** Why this read failed and its lines were skipped. */
  readonly failed?: string;
}

export interface LogReader {
  /** Never rejects. Only one call may be in flight at a time. */
  read(): Promise<LogMatches>;
  close(): void;
}

export interface Instruments {
  /** Answers within the timeout, give or take the grain of a timer. */
  ask(probe: ProbeSpec, timeoutMs: Millis): Promise<ProbeAnswer>;
  /** Returns why the last answer of this probe was skipped, if its code has failed. */
  whySkipped?(probe: ProbeSpec): string | undefined;
  recordOf?(probe: ProbeSpec): ProbeRecord | undefined;
  /** Asks a database for its sessions. It has no deadline, and gives undefined if the login does not get that far. */
  activityOf?(login: Login): Promise<DatabaseActivity | undefined>;
  scrape(url: string, timeoutMs: Millis, tls?: TlsSpec): Promise<Page>;
  /** @param from 'end': only what is written from now on. A file that appears later is read from its beginning. */
  tail(path: string, from: TailPosition | 'end'): LogTail;
  /**
   * Reads a log and matches a pattern where neither can block the caller. Without it both are done in this thread, with
   * `tail`.
   */
  readLog?(question: LogQuestion): LogReader;
  /** Returns undefined if the free space cannot be measured. */
  room(path: string): Promise<Room | undefined>;
}
