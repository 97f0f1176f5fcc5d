// Runs a task for another host. A task reads this host's files, which may take seconds, so it gets a thread: a stalled agent would
// lose its leases. The thread has the agent's own script, which lists the tasks, because they lie on a higher floor.
import { once } from 'node:events';
import { realpathSync } from 'node:fs';
import type { Readable } from 'node:stream';
import { Worker } from 'node:worker_threads';
import type { TaskRequest } from '../commands/entry.js';

export interface JobOptions {
  readonly dataDir: string;
  /** The script of the command `reknit`. */
  readonly script: string;
}

export interface Job {
  readonly stdout: Readable;
  /** Resolves with the exit code, once all output is read. */
  readonly ended: Promise<number>;
  kill(): void;
}

const HEAP_MB_MAX = 1024;

export function startTask(task: TaskRequest, { dataDir, script }: JobOptions): Job {
  const thread = new Worker(realpathSync(script), {
    workerData: { task },
    env: { ...process.env, REKNIT_DATA: dataDir },
    resourceLimits: { maxOldGenerationSizeMb: HEAP_MB_MAX },
    stdout: true,
  });
  const ended = Promise.all([once(thread, 'exit'), once(thread.stdout, 'end')]).then(([[code]]) => code);
  return { stdout: thread.stdout, ended, kill: () => void thread.terminate() };
}
