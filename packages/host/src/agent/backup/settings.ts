// The settings of the continuous backup, as `backup:` in reknit.yaml declares them. They name files that hold secrets, never a secret.
import type { Millis } from '@reknit/base';

export interface BackupSettings {
  /** The absolute path of a folder, or `s3://bucket/prefix`. */
  readonly to: string;
  /** The URL of an S3-compatible service. The default is Amazon's. */
  readonly endpoint?: string;
  readonly region?: string;
  /** This file holds the credentials for S3. By default they come from the agent's environment. */
  readonly envFile?: string;
  /** The backup is encrypted with the key in this file. Without it the backup is not encrypted. */
  readonly keyFile?: string;
  /** These keys open the files from before a change of the key. */
  readonly oldKeyFiles?: readonly string[];
  /** The interval between two snapshots. The log in between is stored continuously. */
  readonly everyMs: Millis;
  /** How far back a restore can go. */
  readonly keepMs: Millis;
  /** The interval between two restores into a scratch member. */
  readonly verifyEveryMs: Millis;
}

const HOUR: Millis = 3_600_000;

/** A restore replays an hour of log at most, and a mistake that is noticed within a week can be undone. */
export const BACKUP_DEFAULTS: Pick<BackupSettings, 'everyMs' | 'keepMs' | 'verifyEveryMs'> = {
  everyMs: HOUR,
  keepMs: 7 * 24 * HOUR,
  verifyEveryMs: 6 * HOUR,
};

export const isInS3 = (to: string): boolean => to.startsWith('s3://');
