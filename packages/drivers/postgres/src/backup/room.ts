// Keeps a backup or a restore from filling a disk, which the database or its archive needs too.
import { setTimeout as sleep } from 'node:timers/promises';
import { BackupError } from '@reknit/backup/files';
import type { Millis } from '@reknit/base';
import { reserveOf } from '@reknit/databases';
import { sizeText, spaceAt } from '../layout.js';
import type { Need } from '../replace-data.js';
import { cancellable, type Job, runProgram } from './run-program.js';

const LOOK_EVERY_MS: Millis = 250;

export function requireRoom(path: string, { bytes, purpose }: Need): void {
  const { freeBytes } = spaceAt(path);
  if (freeBytes < bytes)
    throw new BackupError(
      'scratch-full',
      `${purpose} needs ${sizeText(bytes)}, and the disk of ${path} has ${sizeText(freeBytes)} free: free some space`,
    );
}

interface Watched {
  readonly path: string;
  readonly fault: 'scratch-full' | 'storage-full';
  readonly purpose: string;
}

/** Cancels the work when only the reserve is left. A child measures, because the disk may be a share that hangs. */
export async function whileRoomLasts<Own extends Job, Result>(
  job: Own,
  { path, fault, purpose }: Watched,
  work: (job: Own) => Promise<Result>,
): Promise<Result> {
  const { call, cancel } = cancellable(job);
  const watched = { ...job, call };
  let shortage: BackupError | undefined;
  const watch = async (): Promise<void> => {
    for (; !call.signal.aborted; await sleep(LOOK_EVERY_MS)) {
      const { output } = await runProgram(watched, ['stat', '-f', '-c', '%a %b %S', path]);
      const [free = 0, total = 0, unit = 0] = output.split(' ').map(Number);
      if (free * unit >= reserveOf(total * unit)) continue;
      shortage = new BackupError(
        fault,
        `${purpose} was stopped, because the disk of ${path} has only ${sizeText(free * unit)} free: free some space`,
      );
      cancel();
    }
  };
  watch().catch(() => undefined);
  try {
    return await work(watched);
  } catch (error) {
    throw shortage ?? error;
  } finally {
    cancel();
  }
}
