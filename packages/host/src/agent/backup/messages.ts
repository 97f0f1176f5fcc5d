// What the agent and its backup processes tell each other. The agent sends one job, and the process answers until it ends.
import type { ClientOptions } from '@reknit/client';
import type { BackupSettings } from '@reknit/config';

/** A revision in the backup, and a wall-clock time. */
export interface BackupPoint {
  readonly revision: number;
  readonly time: number;
}

export type Task =
  /** Takes snapshots and stores the log until the process is told to end. */
  | { readonly kind: 'store' }
  /** Restores the newest backup into a scratch member, unless one was verified after `unlessAfter`. */
  | {
      readonly kind: 'verify';
      readonly unlessAfter: number;
      readonly snapshotFirst: boolean;
      /** Damage has been reported, so earlier files that stay damaged no longer fail the verification. */
      readonly acceptsLoss: boolean;
    };

export interface Job {
  readonly task: Task;
  readonly settings: BackupSettings;
  readonly endpoints: readonly string[];
  readonly tls: ClientOptions['tls'];
  /** A file is followed through a rotation. */
  readonly secret: { readonly file: string } | { readonly hex: string };
  /** It belongs to this job alone, and is removed afterwards. */
  readonly scratchDirectory: string;
}

export interface Failure {
  /** The fault of a `BackupError`, `differs`, `not-compared`, or `crashed`. */
  readonly fault: string;
  readonly message: string;
}

export interface Progress {
  /** All that was acknowledged before this wall-clock time is stored. It is absent until that is known. */
  readonly storedUntil?: number | undefined;
  readonly storedRevision?: number | undefined;
  readonly snapshot?: BackupPoint | undefined;
  readonly branch?: string | undefined;
  /** The sharded keyspaces that a restore would return. */
  readonly keyspaces?: readonly string[] | undefined;
  /** The wall-clock time of the last check that found the place, the key and the chain in order. */
  readonly confirmedAt?: number | undefined;
  /** Whether a restore is known not to give this cluster's newest data. */
  readonly isBroken?: boolean | undefined;
  readonly failure?: Failure | undefined;
  /** The failures besides the first. */
  readonly otherFailures?: readonly Failure[] | undefined;
}

export type Message =
  | ({ readonly kind: 'progress' } & Progress)
  /** The newest backup that counts as verified. A verification may still follow. */
  | { readonly kind: 'known'; readonly verified: BackupPoint }
  | { readonly kind: 'verified'; readonly verified: BackupPoint }
  | { readonly kind: 'failed'; readonly failure: Failure };
