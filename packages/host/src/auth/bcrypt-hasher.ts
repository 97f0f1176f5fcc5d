// Hashes passwords with bcrypt in worker threads. A thread starts when it is needed and ends when it has been idle, so a member
// without users has none.

import { availableParallelism } from 'node:os';
import { clearTimeout, setImmediate, setTimeout } from 'node:timers';
import { Worker } from 'node:worker_threads';
import type { PasswordHasher } from '@reknit/store';
import type { PasswordTask } from './password-thread.js';

/** This is the default of etcd's --bcrypt-cost. */
const DEFAULT_COST = 10;
const THREADS_MAX = 4;
const IDLE_MS = 30_000;

export class BcryptHasher implements PasswordHasher {
  /** A flood of log-ins gets at most half of the processors. */
  readonly concurrency: number = Math.max(1, Math.min(THREADS_MAX, Math.floor(availableParallelism() / 2)));
  readonly #cost: number;
  readonly #threads = new Set<PasswordThread>();

  constructor(cost: number = DEFAULT_COST) {
    this.#cost = cost;
  }

  hash(password: string, done: (hash: string | Error) => void): void {
    this.#run({ password, cost: this.#cost }, (result) => done(result instanceof Error ? result : String(result)));
  }

  verify(password: string, hash: string, done: (matches: boolean | Error) => void): void {
    this.#run({ password, hash }, (result) => done(result instanceof Error ? result : result === true));
  }

  #run(task: PasswordTask, done: (result: unknown) => void): void {
    try {
      const thread = [...this.#threads].find(({ idle }) => idle) ?? new PasswordThread((ended) => this.#threads.delete(ended));
      this.#threads.add(thread);
      thread.run(task, done);
    } catch (cause) {
      setImmediate(done, new Error('no thread could be started', { cause }));
    }
  }
}

class PasswordThread {
  readonly #worker: Worker;
  readonly #ended: (thread: PasswordThread) => void;
  #done: ((result: unknown) => void) | undefined;
  #idleTimer: NodeJS.Timeout | undefined;

  constructor(ended: (thread: PasswordThread) => void) {
    this.#ended = ended;
    // The flags of an embedding application, such as --input-type, may not suit the thread.
    this.#worker = new Worker(new URL('password-thread.js', import.meta.url), { execArgv: [] });
    this.#worker.on('message', (result: unknown) => {
      this.#idleTimer = setTimeout(() => this.#end('it was idle'), IDLE_MS).unref();
      this.#settle(result);
    });
    this.#worker.on('error', (error: Error) => this.#end(error.message));
    this.#worker.on('exit', (code) => this.#end(`exit code ${code}`));
    this.#worker.unref();
  }

  get idle(): boolean {
    return this.#done === undefined;
  }

  run(task: PasswordTask, done: (result: unknown) => void): void {
    clearTimeout(this.#idleTimer);
    this.#done = done;
    this.#worker.postMessage(task);
  }

  #settle(result: unknown): void {
    const done = this.#done;
    this.#done = undefined;
    done?.(result);
  }

  #end(cause: string): void {
    this.#ended(this);
    void this.#worker.terminate();
    this.#settle(new Error(`the thread for passwords ended: ${cause}`));
  }
}
