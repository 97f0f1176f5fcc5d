// What the instances of a database tell each other about its backup. It travels with their role reports, so it needs no store.
import type { Millis } from '@reknit/base';
import type { Integer, Name } from '@reknit/model';
import type { BackupFailure } from './driver.js';

export interface Verification {
  readonly backup: string;
  readonly stamp?: string | undefined;
  readonly dataset: string;
  /** The wall-clock time at which the test restore ended. */
  readonly at: number;
  readonly tookMs: Millis;
}

/** Only the primary changes it. Every instance keeps the highest version on its disk, so it outlasts failovers and restarts. */
export interface BackupMemory {
  readonly version: Integer;
  /** It holds for this place and this database alone. */
  readonly to: string;
  readonly origin: string;
  /** It is absent for the main history. */
  readonly history?: string | undefined;
  readonly place?: string | undefined;
  readonly newest?: { readonly id: string; readonly stamp?: string | undefined } | undefined;
  readonly verified?: Verification | undefined;
  /** The files of this backup have changed, or it has failed a test restore. Only a trial that passes ends that. */
  readonly doubt?: { readonly backup: string; readonly failure?: BackupFailure | undefined } | undefined;
}

/** `flush` stores what the primary has acknowledged. Any instance does a `trial` or checks its `room`, and the primary does the rest. */
export const BACKUP_JOBS = ['now', 'new-place', 'verify', 'flush', 'trial', 'room'] as const;

export interface BackupJob {
  readonly kind: (typeof BACKUP_JOBS)[number];
  /** For `room` it is the size of the restored data. */
  readonly token?: string | undefined;
}

export interface JobRequest extends BackupJob {
  readonly id: Name;
  readonly to: Name;
}

export interface JobAnswer {
  readonly id: Name;
  readonly state: 'running' | 'succeeded' | 'failed';
  /** The progress, the result, or the error. */
  readonly text: string;
  readonly fault?: string | undefined;
}

export interface RunnerReport {
  /** It is absent unless a restore is known to work. */
  readonly atRiskMs?: Millis | undefined;
  readonly confirmedAgoMs?: Millis | undefined;
  readonly newestAt?: number | undefined;
  readonly activity?: string | undefined;
}

export interface InstanceBackupReport {
  readonly to: string;
  readonly encrypted: boolean;
  /** The id of the place, as this instance has last seen it. */
  readonly place?: string | undefined;
  readonly memory?: BackupMemory | undefined;
  readonly failures: readonly BackupFailure[];
  /** Only the serving primary has it. */
  readonly runner?: RunnerReport | undefined;
  readonly requests: readonly JobRequest[];
  readonly answers: readonly JobAnswer[];
}
