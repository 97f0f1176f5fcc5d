// The interface through which the engine backs up and restores one database. The driver knows the format, and the engine decides when.
//
// The contract:
//  1. No call blocks the agent or its thread pool, even if the place hangs, so only child processes touch the place.
//  2. Calls run beside those of the role. `survey` may run beside any other call, and so may one `restore`, and a log's `mark`.
//  3. Each call ends soon after its signal is aborted. The agent may be killed during any of them.
//  4. A failure is an exception with cause and cure, and without secrets. Its `fault` is one of those of the store's backup.
//  5. Nothing is written to or removed from a place that holds another database, or that the key does not open.
//  6. A `BackupDriver` works on the history that the instance's data name. Any other is only read, through a `BackupReader`.
import type { Millis } from '@reknit/base';
import type { Call, Peer, ReplicationDriver } from '@reknit/model';

/** A place, and what opens it. The fields are those of `backup:`. */
export interface BackupSource {
  readonly to: string;
  readonly keyFile?: string;
  readonly oldKeyFiles?: readonly string[];
  readonly endpoint?: string;
  readonly region?: string;
  readonly envFile?: string;
  readonly caFile?: string;
}

export interface BackupSchedule {
  readonly to: string;
  readonly keyFile?: string | undefined;
  readonly everyMs: Millis;
  readonly keepMs: Millis;
  readonly verifyEveryMs: Millis;
}

export interface BackupFailure {
  /** The fault of a `BackupError`, `differs`, `not-compared`, or `crashed`. */
  readonly fault: string;
  readonly message: string;
}

/** All times in this file are wall-clock milliseconds. */
export interface StoredBackup {
  readonly id: string;
  readonly kind: 'full' | 'incremental';
  /** The earliest moment that it can restore. */
  readonly time: number;
  /** What it takes in the place. */
  readonly bytes: number;
  /** It changes when its files do. The engine then verifies it anew. */
  readonly stamp?: string | undefined;
  /** The room that its restore needs, if the format tells that. */
  readonly roomBytes?: number | undefined;
  /** What was damaged in the database when it was copied. Another backup would copy that again. */
  readonly damage?: string | undefined;
}

export interface TimeRange {
  readonly from: number;
  readonly to: number;
}

/** What one history of the place holds now. */
export interface Survey {
  /** The random id that `prepare` has given it. It is absent for a place that is empty or does not exist. */
  readonly place?: string | undefined;
  /** The database that it holds, as `originOf` names it. */
  readonly origin?: string | undefined;
  /** The highest generation that has stored a backup, if the format tells it. */
  readonly generation?: number | undefined;
  /** The oldest comes first. */
  readonly backups: readonly StoredBackup[];
  /** The moments that can be restored, the oldest first. That of a snapshot has no length. */
  readonly ranges: readonly TimeRange[];
  /** Only a primary knows the other fields. A restore would return all that was acknowledged before this time. */
  readonly storedUntil?: number | undefined;
  /** What is wrong although the place can be read, such as a failing archive. */
  readonly failures?: readonly BackupFailure[] | undefined;
  /** Only a new backup makes the present restorable again, for example after a gap. */
  readonly needsBackup?: boolean | undefined;
}

/** What the subscriptions and scheduled jobs do in data that come from another database. It is absent for the database's own. */
type JobsOfCopy = 'hold' | 'run';

export interface RestoreOrder {
  /** Without it, all that is stored is restored. Its fraction holds the microseconds. */
  readonly to?: number | undefined;
  /** A part of the data that clients cannot open only causes a warning. */
  readonly allowUnusable?: boolean | undefined;
  /** The absolute path of a side copy, which must be empty or absent, or else the generation and history of data for `installRestored`. */
  readonly target:
    | { readonly into: string }
    | { readonly generation: number; readonly history?: string; readonly jobs?: JobsOfCopy | undefined };
}

export interface Restored {
  /** The moment that the data have. */
  readonly time: number;
  /** What the data are observed as, once they are installed. */
  readonly dataset: string;
  /** For a side copy, the command that starts a server on it. */
  readonly startCommand?: string | undefined;
  /** It is given if the survey could not tell it. */
  readonly roomBytes?: number | undefined;
  readonly warnings?: readonly string[] | undefined;
  /** Sentences about the subscriptions and scheduled jobs that the driver will keep from running. */
  readonly heldJobs?: readonly string[] | undefined;
}

/** What a restore in place would mean for one instance. */
export interface RestoreOutlook {
  readonly as: 'primary' | 'replica';
  readonly bytes: number;
  /** The database that is restored. */
  readonly origin?: string | undefined;
  readonly jobs?: JobsOfCopy | undefined;
}

export interface BackupDriver {
  readonly settings: BackupSchedule;
  /** It stores a log, so the moments between two backups can be restored too. */
  readonly isContinuous: boolean;
  /** It changes nothing, needs neither a server nor data, and also reads the place of another database. */
  survey(call: Call): Promise<Survey>;
  /** The primary calls it before its other changes. It gives an empty place its id, and is idempotent. */
  prepare(call: Call): Promise<void>;
  /** The primary calls it. @param order `replicas` are those that stream. Unless `isFull` is set, the driver chooses the kind. */
  backUp(order: { readonly isFull: boolean; readonly replicas: readonly Peer[] }, call: Call): Promise<void>;
  /** The primary calls it. It returns a short token for a known write that the place holds. A log is then stored up to now. */
  mark(call: Call): Promise<string>;
  /** Any instance calls it. It restores into a scratch server, finds the token's write, and returns the id of the backup. */
  trial(token: string, call: Call): Promise<string>;
  /** The primary calls it. It removes what no moment since `before` needs, but neither `verified` nor anything later. */
  expire(order: { readonly before: number; readonly verified: string }, call: Call): Promise<void>;
  /** It needs neither a server nor data, and leaves nothing behind if it fails. The result no longer needs the place. */
  restore(order: RestoreOrder, call: Call): Promise<Restored>;
  /** `scratch` is what trials and restores have left, with their servers. `replaced` is what `setAside` has kept. */
  discard(what: 'scratch' | 'replaced', call: Call): Promise<void>;
}

/** It needs no right to write to the place. */
export interface BackupReader extends Pick<BackupDriver, 'isContinuous' | 'survey' | 'restore'> {
  /** Returns the names of the place's histories, except the main one. */
  laterHistories(call: Call): Promise<readonly string[]>;
}

export interface BackedUpDriver extends ReplicationDriver {
  /** It is absent while the instance's settings have no `backup`. Reading it does no I/O. */
  readonly backup?: BackupDriver | undefined;
  /** It does no I/O. @param source the default is the declared place */
  readBackup?(history: string, source?: BackupSource): BackupReader;
  /** Returns sentences for the plan. @throws with the fault `scratch-full` if the instance has no room for the restore */
  previewRestore?(outlook: RestoreOutlook): Promise<readonly string[]>;
  /** It is `BackupDriver.discard` for an instance without `backup`. */
  discardAfterRestore?: BackupDriver['discard'];
}
