// Keeps a set of logs within their limits, and reports what it did. It takes one log at a time, because instances may share a file.
import { type Runtime, type Timer, untilMultiple } from '@reknit/runtime';
import type { ProcessPlatform } from './process-platform.js';
import { type Rotation, type RotationOptions, rotate } from './rotate.js';

/** A program that writes 100 MB/s overshoots its limit by half a gigabyte. */
const LOOK_EVERY_MS = 5000;
/** The output of a program whose log was removed shows only after each look. */
const LOOK_AT_REMOVED_EVERY_MS = 500;

export interface RotatedLog extends Omit<RotationOptions, 'signal'> {
  readonly subject: string;
  readonly path: string;
}

export interface LogRotatorOptions {
  readonly runtime: Pick<Runtime, 'clock' | 'log'>;
  readonly logs: () => readonly RotatedLog[];
  /** The default rotates files on the real machine. */
  readonly rotate?: ProcessPlatform['rotate'];
}

export class LogRotator {
  readonly #options: LogRotatorOptions;
  readonly #ending: AbortController = new AbortController();
  /** The last failure of each subject, so that a lasting failure is reported once. */
  readonly #failures: Map<string, string> = new Map();
  #removed: ReadonlySet<string> = new Set();
  #timer: Timer | undefined;

  constructor(options: LogRotatorOptions) {
    this.#options = options;
    this.#plan();
  }

  end(): void {
    this.#timer?.cancel();
    this.#ending.abort();
  }

  #plan(): void {
    const pauseMs = this.#removed.size > 0 ? LOOK_AT_REMOVED_EVERY_MS : LOOK_EVERY_MS;
    const { clock } = this.#options.runtime;
    this.#timer = clock.after(untilMultiple(clock, pauseMs), () => void this.#lookAtAll());
  }

  async #lookAtAll(): Promise<void> {
    const removed = new Set<string>();
    for (const log of this.#options.logs()) {
      const rotation = await this.#rotate(log);
      if (this.#ending.signal.aborted) return;
      if (rotation !== undefined) this.#report(log, rotation);
      if (rotation?.wasRemoved) removed.add(log.subject);
    }
    this.#removed = removed;
    this.#plan();
  }

  async #rotate({ subject, path, ...limits }: RotatedLog): Promise<Rotation | undefined> {
    const { signal } = this.#ending;
    try {
      const rotation = await (this.#options.rotate ?? rotate)(path, { ...limits, signal });
      this.#failures.delete(subject);
      return rotation ?? undefined;
    } catch (error) {
      const cause = error instanceof Error ? error.message : String(error);
      const text = `the log ${path} cannot be rotated: ${cause}; check that this user can write to it and its directory`;
      if (!signal.aborted && this.#failures.get(subject) !== cause) this.#options.runtime.log.log('warn', text, { subject });
      this.#failures.set(subject, cause);
      return undefined;
    }
  }

  #report({ subject, path }: RotatedLog, { wasRemoved, rotatedBytes, droppedBytes }: Rotation): void {
    const { log } = this.#options.runtime;
    if (wasRemoved && !this.#removed.has(subject))
      log.log('warn', `the log ${path} was removed and is back; its lines come with a short delay until ${subject} restarts`, {
        subject,
      });
    if (rotatedBytes > 0) log.log('info', `the log ${path} was rotated at ${rotatedBytes} bytes`, { subject });
    if (droppedBytes > 0)
      log.log(
        'warn',
        `${droppedBytes} bytes of the log ${path} were too much to copy and are dropped; free disk space, or log less`,
        { subject },
      );
  }
}
