// Manages the output files of all instances: their paths, where the current incarnation's output begins, and their
// rotation.
import { dirname, join } from 'node:path';
import { attempt } from '@reknit/base';
import type { TailPosition } from '@reknit/diagnosis';
import type { ProcessInstance, Variables } from '@reknit/launch';
import { readEnd, resolveAccount, UnsafePath } from '@reknit/linux';
import type { ProcessIdentity, Runtime, SpawnOptions } from '@reknit/runtime';
import { LAST_BYTES_MAX, linesOf } from './last-output.js';
import { LogRotator, type RotatedLog } from './log-rotator.js';
import type { OutputRelays, RelayedLog } from './output-relays.js';
import type { ProcessPlatform } from './process-platform.js';

export interface LogsOptions {
  readonly runtime: Pick<Runtime, 'clock' | 'disk' | 'log' | 'processes'>;
  readonly platform: Pick<ProcessPlatform, 'rotate' | 'endOf' | 'logFiles' | 'relays' | 'chooseOutput'>;
  /** The directory for logs without a path of their own. */
  readonly directory: string;
  readonly instances: () => readonly ProcessInstance[];
  /** Returns undefined while the instance does not run. */
  readonly pidOf: (subject: string) => number | undefined;
  /** Is called at each periodic look at the logs, so that other slow checks need no timer. */
  readonly onReview?: () => void;
}

export class Logs {
  readonly #options: LogsOptions;
  readonly #rotator: LogRotator;
  readonly #relays: OutputRelays | undefined;
  readonly #refused: Set<string> = new Set();

  constructor(options: LogsOptions) {
    this.#options = options;
    const { runtime, platform, directory } = options;
    this.#relays = platform.relays?.(runtime, directory);
    this.#rotator = new LogRotator({ runtime, rotate: platform.rotate, logs: () => this.#review() });
  }

  fileOf({ subject, log }: ProcessInstance): string {
    return log.file === undefined || this.#refused.has(subject) ? join(this.#options.directory, `${subject}.log`) : log.file;
  }

  /** Returns the log of the next start. A declared file that is unsafe gives way to the default one, so that the instance still runs. */
  choose(instance: ProcessInstance, owner: SpawnOptions['ids']): string {
    const { subject, log } = instance;
    this.#refused.delete(subject);
    try {
      if (log.file !== undefined) this.withOpen(instance, owner, () => undefined);
    } catch (error) {
      if (!(error instanceof UnsafePath)) throw error;
      this.#refused.add(subject);
      this.#options.runtime.log.log('warn', `${subject} logs to ${this.fileOf(instance)}, because ${error.message}`, { subject });
    }
    return this.fileOf(instance);
  }

  /** Creates the log's directory, and calls `use` with the path to write to. */
  withOpen<Result>(instance: ProcessInstance, owner: SpawnOptions['ids'], use: (path: string) => Result): Result {
    const { runtime, platform } = this.#options;
    const file = this.fileOf(instance);
    if (platform.logFiles !== undefined && file === instance.log.file) return platform.logFiles.withLog(file, owner, use);
    if (!runtime.disk.exists(dirname(file))) runtime.disk.makeDirectory(dirname(file));
    return use(file);
  }

  /**
   * Starts a process whose output reaches the log through a pipe. Returns undefined without starting it if its program needs the
   * file, or if there can be no pipe.
   * @param variables those that were declared for it
   */
  withPipe(
    instance: ProcessInstance,
    variables: Variables,
    spawn: (output: number, more: Variables) => ProcessIdentity,
  ): ProcessIdentity | undefined {
    const { runtime, platform, directory } = this.#options;
    const { subject, command, args, cwd, log } = instance;
    const chosen = platform.chooseOutput?.({ words: [command, ...args], cwd, env: variables }, log.output, directory);
    if (chosen?.kind === 'file') return undefined;
    if (chosen?.warning !== undefined) runtime.log.log('warn', `${subject} ${chosen.warning}`, { subject });
    return this.#relays?.start(this.#relayed(instance), (output) => spawn(output, chosen?.env ?? {}));
  }

  /** Resolves once all that an ended instance has written is in its log. It is undefined if that is so already. */
  drained(subject: string, ended: ProcessIdentity): Promise<unknown> | undefined {
    return this.#relays?.drained(subject, ended);
  }

  /** @param from where the output of the incarnation in question begins */
  lastLines(instance: ProcessInstance, from: TailPosition | undefined, redact: (text: string) => string): readonly string[] {
    const { text, bytes } = this.readSince(instance, from, LAST_BYTES_MAX);
    return linesOf(text, bytes, redact);
  }

  /** Returns the end of the output since a position, and the size of all of it. */
  readSince(instance: ProcessInstance, from: TailPosition | undefined, bytesMax: number): { text: string; bytes: number } {
    const { runtime, platform } = this.#options;
    const file = this.fileOf(instance);
    const end = platform.endOf(file);
    if (end === undefined) return { text: '', bytes: 0 };
    const bytes = end.file === from?.file && end.offset >= from.offset ? end.offset - from.offset : end.offset;
    const read = platform.logFiles?.readEnd ?? readEnd.bind(undefined, runtime.disk);
    return { text: read(file, Math.min(bytes, bytesMax)) ?? '', bytes };
  }

  end(): void {
    this.#rotator.end();
  }

  /** Lists the logs with the processes that write them. */
  #review(): readonly RotatedLog[] {
    this.#options.onReview?.();
    const all = this.#options.instances().map((instance) => ({ instance, leader: this.#options.pidOf(instance.subject) }));
    const relays = this.#relays?.review(
      all.flatMap(({ instance, leader }) => (leader === undefined ? [] : [{ leader, ...this.#relayed(instance) }])),
    );
    return all.flatMap(({ instance, leader }) => {
      const { subject, log } = instance;
      const [path, pid] = [this.fileOf(instance), relays?.get(subject) ?? leader];
      // A look through the thread pool wakes the agent once for each file. Its own directory is safe to ask directly.
      const end = pid === undefined && path !== log.file ? attempt(() => this.#options.platform.endOf(path)) : undefined;
      return end !== undefined && end.offset <= log.bytesMax ? [] : { ...log, subject, path, pid };
    });
  }

  #relayed(instance: ProcessInstance): RelayedLog {
    return {
      subject: instance.subject,
      withOpen: (use) => {
        const { ids } = resolveAccount(instance);
        return this.withOpen(instance, ids, (path) => use(path, ids));
      },
    };
  }
}
