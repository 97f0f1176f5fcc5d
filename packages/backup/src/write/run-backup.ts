// The continuous backup: it chooses a branch, writes it until the cluster's history has a gap, and begins again.
import type { Millis } from '@reknit/base';
import { FollowError } from '../follow/changes.js';
import { pause, systemClock } from '../time.js';
import { BranchWriter, type WriterOptions } from './branch-writer.js';
import { chooseBranch } from './choose-branch.js';
import { type BackupStatus, Problems } from './status.js';
import { type SourceOptions, takeSnapshot } from './take-snapshot.js';

export interface RunBackupOptions extends SourceOptions {
  /** The time between two snapshots. */
  readonly everyMs: number;
  /** How far back a restore can go. */
  readonly keepMs: number;
  /** The time between two log files, and between two calls of `onStatus`. The default is one second. */
  readonly flushMs?: number | undefined;
  readonly signal: AbortSignal;
  readonly onStatus: (status: BackupStatus) => void;
}

/** After the signal, what is buffered may take this long to be stored. */
const LAST_FLUSH_MS = 5000 as Millis;

/**
 * Runs until the signal aborts. Faults of the storage and of the cluster are reported in the status and retried with back-off.
 * Several may run at once, because no file is ever changed.
 */
export async function runBackup(given: RunBackupOptions): Promise<void> {
  const { signal, clock = systemClock, flushMs = 1000 } = given;
  const problems = new Problems(clock);
  const deadline = new AbortController();
  const options: WriterOptions = { ...given, clock, flushMs, problems, deadline: deadline.signal };
  let writer: BranchWriter | undefined;
  let status: BackupStatus = {};
  const report = (): void => {
    const current = writer?.status;
    status = { ...(current ?? status), storedUntil: current?.storedUntil ?? status.storedUntil, problem: problems.first };
    given.onStatus(status);
  };
  const write = async (): Promise<void> => {
    while (!signal.aborted) {
      try {
        const branch = await chooseBranch(options);
        writer = new BranchWriter(options, branch, branch.continues ? undefined : await takeSnapshot(options, signal));
        await writer.run();
      } catch (error) {
        if (signal.aborted) return;
        if (!isGap(error)) problems.report('follow', error);
        report();
        await problems.backOff('follow', signal);
      }
    }
  };
  const written = write().finally(() => deadline.abort());
  const supervise = async (): Promise<void> => {
    for (; !signal.aborted && !deadline.signal.aborted; await pause(clock, flushMs, signal)) report();
    await pause(clock, LAST_FLUSH_MS, deadline.signal);
    deadline.abort();
  };
  // A write to a folder that hangs cannot be cancelled, so it is not awaited after the deadline.
  await Promise.race([written, supervise()]);
  report();
}

const isGap = (error: unknown): boolean =>
  error instanceof FollowError && error.reason !== 'unreachable' && error.reason !== 'refused';
