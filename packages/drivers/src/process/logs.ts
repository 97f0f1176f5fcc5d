// Manages the output files of all instances: their paths, where the current incarnation's output begins, and their
// rotation.
import { dirname, join } from 'node:path';
import type { Runtime } from '@reknit/runtime';
import type { ProcessInstance } from './instantiate.js';
import { LogRotator } from './log-rotator.js';
import type { ProcessPlatform } from './process-platform.js';

export interface LogsOptions {
  readonly runtime: Pick<Runtime, 'clock' | 'disk' | 'log'>;
  readonly rotate: ProcessPlatform['rotate'];
  /** The directory for logs without a path of their own. */
  readonly directory: string;
  readonly instances: () => readonly ProcessInstance[];
  /** Returns undefined while the instance does not run. */
  readonly pidOf: (subject: string) => number | undefined;
}

export class Logs {
  readonly #options: LogsOptions;
  readonly #rotator: LogRotator;

  constructor(options: LogsOptions) {
    this.#options = options;
    const { runtime, rotate, instances, pidOf } = options;
    this.#rotator = new LogRotator({
      runtime,
      rotate,
      logs: () =>
        instances().map((each) => ({ ...each.log, subject: each.subject, path: this.#pathOf(each), pid: pidOf(each.subject) })),
    });
  }

  /** Returns the log's path and creates its directory. */
  fileOf(instance: ProcessInstance): string {
    const { runtime } = this.#options;
    const file = this.#pathOf(instance);
    // An existing directory is left as it is, because it may belong to another user and not even be readable.
    if (!runtime.disk.exists(dirname(file))) runtime.disk.makeDirectory(dirname(file));
    return file;
  }

  end(): void {
    this.#rotator.end();
  }

  #pathOf({ subject, log }: ProcessInstance): string {
    return log.file ?? join(this.#options.directory, `${subject}.log`);
  }
}
