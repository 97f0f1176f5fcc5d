// The serving thread's handle of the copy thread, which reads and loads the snapshots of all keyspaces. The thread starts with its
// first job and ends soon after its last, so a member at rest pays nothing for it.
import { clearTimeout, setTimeout } from 'node:timers';
import type { Worker } from 'node:worker_threads';
import { assert } from '@reknit/base';
import {
  type Call,
  errorOf,
  type LoadTask,
  type ReadTask,
  type Reply,
  type Request,
  type Result,
  type Results,
} from './messages.js';
import { SharedBuffers } from './shared-buffers.js';

/** The copies of a rebuild follow each other within about a second, and should find the thread's code compiled. */
const IDLE_MS_MAX = 3000;

export interface CopyJob {
  /** All jobs of the thread share them. */
  readonly buffers: SharedBuffers;
  /** @param done is not called after `end` */
  call<Made extends Call>(call: Made, done: (result: Results[Made['kind']] | Error) => void): void;
  end(): void;
}

type Waiting = Map<number, (result: Result | Error) => void>;

export class CopyThread {
  readonly #createWorker: () => Worker;
  /** The calls that wait for a reply, by job. */
  readonly #jobs = new Map<number, Waiting>();
  readonly #buffers = new SharedBuffers();
  #worker: Worker | undefined;
  #idleTimer: NodeJS.Timeout | undefined;
  #nextId = 1;
  /** A thread that has failed would fail again, so later snapshots do without one. */
  #failure: Error | undefined;

  /**
   * @param createWorker starts a program that calls `serveCopies`, with `trackUnmanagedFds: false`, because the thread closes files
   * that it has not opened
   */
  constructor(createWorker: () => Worker) {
    this.#createWorker = createWorker;
  }

  /** Starts the thread unless it runs. Returns false if there is none to be had. */
  start(): boolean {
    if (this.#worker !== undefined) return true;
    if (this.#failure !== undefined) return false;
    let worker: Worker;
    try {
      worker = this.#createWorker();
    } catch {
      // The process may start no more threads for now.
      return false;
    }
    worker.on('message', (reply: Reply) => this.#onReply(reply));
    worker.on('error', (error: Error) => this.#onEnded(worker, error.message));
    worker.on('exit', (code) => this.#onEnded(worker, `exit code ${code}`));
    this.#worker = worker;
    this.#endIfIdle();
    return true;
  }

  /** Returns undefined if there is no thread. */
  begin(task: ReadTask | LoadTask): CopyJob | undefined {
    if (!this.start()) return undefined;
    const job = this.#nextId++;
    const waiting: Waiting = new Map();
    this.#jobs.set(job, waiting);
    clearTimeout(this.#idleTimer);
    this.#worker?.ref();
    this.#post({ kind: 'begin', job, task });
    return {
      buffers: this.#buffers,
      call: (call, done) => {
        assert(this.#jobs.has(job), 'a job that has ended takes no call');
        const id = this.#nextId++;
        waiting.set(id, done as (result: Result | Error) => void);
        if (this.#failure === undefined) this.#post({ kind: 'call', job, id, call });
        else process.nextTick(() => this.#answer(job, id, this.#failure!));
      },
      end: () => {
        if (!this.#jobs.delete(job)) return;
        this.#post({ kind: 'end', job });
        this.#endIfIdle();
      },
    };
  }

  #post(request: Request): void {
    this.#worker?.postMessage(request);
  }

  #onReply(reply: Reply): void {
    this.#answer(reply.job, reply.id, 'result' in reply ? reply.result : errorOf(reply.failure));
  }

  #answer(job: number, id: number, result: Result | Error): void {
    const waiting = this.#jobs.get(job);
    const done = waiting?.get(id);
    waiting?.delete(id);
    done?.(result);
  }

  #onEnded(worker: Worker, cause: string): void {
    if (worker !== this.#worker) return;
    this.#worker = undefined;
    this.#failure = new Error(`the thread for copies has failed (${cause}); further copies run in the serving thread`);
    for (const [job, waiting] of this.#jobs) for (const id of waiting.keys()) this.#answer(job, id, this.#failure);
  }

  #endIfIdle(): void {
    const worker = this.#worker;
    if (this.#jobs.size > 0 || worker === undefined) return;
    worker.unref();
    // The thread exits by itself once its port is closed and its last file is closed too.
    this.#idleTimer = setTimeout(() => {
      this.#post({ kind: 'exit' });
      this.#buffers.clear();
      this.#worker = undefined;
    }, IDLE_MS_MAX).unref();
  }
}
