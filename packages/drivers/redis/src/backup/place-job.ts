// Runs one job on the place in a child process. No snapshot passes through the agent, and a share that hangs blocks none of its threads.
import { fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { BackupError, type BackupFault, type Dump, type DumpLabel, type DumpListing } from '@reknit/backup/files';
import type { Millis } from '@reknit/base';
import type { DatabaseBackupSettings } from '@reknit/config';
import type { Call } from '@reknit/model';
import { nodeProgram } from '@reknit/runtime/proc';
import type { SnapshotSource } from './snapshot-stream.js';

type Owner = Pick<DumpLabel, 'origin' | 'generation'>;

export type PlaceTask =
  | { readonly kind: 'list' }
  /** It only finds `folders`. */
  | { readonly kind: 'list-folders' }
  | ({ readonly kind: 'claim' | 'check' } & Owner)
  | ({ readonly kind: 'store'; readonly source: SnapshotSource } & Omit<DumpLabel, 'time'>)
  | ({ readonly kind: 'expire'; readonly before: number; readonly verified: string } & Owner)
  /** It writes to its standard output, which is a file in `directory`. */
  | { readonly kind: 'fetch'; readonly dump: Dump; readonly directory: string; readonly output: number };

export interface PlaceJob {
  readonly task: PlaceTask;
  readonly settings: DatabaseBackupSettings;
}

export interface PlaceListing extends DumpListing {
  readonly folders?: readonly string[];
}

export type PlaceMessage =
  | { readonly kind: 'progress'; readonly text: string }
  | { readonly kind: 'done'; readonly listing: PlaceListing }
  | { readonly kind: 'failed'; readonly fault: BackupFault | undefined; readonly message: string };

/** A job that is told to end removes its unfinished file. */
const KILL_AFTER_MS: Millis = 3000;

/** Returns what the place held before the job. It settles only once the process is gone, so hanging ones do not pile up. */
export function runOnPlace(job: PlaceJob, { signal, onProgress }: Call): Promise<PlaceListing> {
  const { task, settings } = job;
  const cancelled = new BackupError(
    'storage-away',
    `the work on ${settings.to} was cancelled or took too long: check that it answers`,
  );
  if (signal.aborted) return Promise.reject(cancelled);
  return new Promise((resolve, reject) => {
    const child = fork(fileURLToPath(new URL('place-program.js', import.meta.url)), [task.kind], {
      execPath: nodeProgram(),
      execArgv: [],
      env: { ...process.env, ...(settings.caFile && { NODE_EXTRA_CA_CERTS: settings.caFile }) },
      stdio: ['ignore', task.kind === 'fetch' ? task.output : 'ignore', 'ignore', 'ipc'],
    });
    let last: PlaceMessage | undefined;
    signal.addEventListener('abort', () => {
      if (child.kill('SIGTERM')) setTimeout(() => child.kill('SIGKILL'), KILL_AFTER_MS).unref();
    });
    child.on('message', (message: PlaceMessage) => {
      last = message;
      if (message.kind === 'progress') onProgress(message.text);
    });
    child.on('error', reject);
    child.on('close', (code, name) => {
      if (last?.kind === 'done') resolve(last.listing);
      else reject(signal.aborted ? cancelled : errorOf(last, name ?? `code ${code}`));
    });
    child.send(job, () => undefined);
  });
}

function errorOf(last: PlaceMessage | undefined, exit: string): Error {
  if (last?.kind !== 'failed') return new Error(`the backup's process has exited with ${exit}: check the memory of this host`);
  return last.fault === undefined ? new Error(last.message) : new BackupError(last.fault, last.message);
}
