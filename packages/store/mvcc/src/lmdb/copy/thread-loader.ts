// Hands the pieces of a snapshot to the copy thread, which checks them and builds the file. What is left for this thread is one copy
// of each piece, the leases and long keys that it keeps in memory, and opening the finished file.
import { assert } from '@reknit/base';
import type { Pages } from '../../pages.js';
import type { Loaded, LoadOptions, SnapshotLoader } from '../../snapshot-loader.js';
import type { BuildTarget } from '../build/file-builder.js';
import { copyBytes } from '../copy-bytes.js';
import { writeError } from '../write-error.js';
import type { Results } from './messages.js';
import type { CopyJob, CopyThread } from './thread.js';

type Done = (error: Error | undefined) => void;

export class ThreadLoader implements SnapshotLoader {
  readonly #job: CopyJob;
  readonly #target: BuildTarget<Pages>;
  readonly #options: LoadOptions;
  /** These get the error if the generation is given up. */
  readonly #unanswered = new Set<{ readonly done: (error: Error) => void }>();
  #failure: Error | undefined;
  #ended = false;

  /** @param thread must have started */
  constructor(thread: CopyThread, target: BuildTarget<Pages>, options: LoadOptions) {
    const { salt, position } = options;
    const job = thread.begin({ kind: 'load', file: target.file, path: target.path, salt, position });
    assert(job !== undefined, 'a thread that has started takes a job');
    this.#job = job;
    this.#target = target;
    this.#options = options;
  }

  add(piece: Uint8Array, done: Done): void {
    if (this.#failure !== undefined) return done(this.#failure);
    const buffer = this.#job.buffers.take(piece.length);
    const shared = new Uint8Array(buffer, 0, piece.length);
    copyBytes(shared, piece);
    const waiter = { done };
    this.#unanswered.add(waiter);
    this.#job.call({ kind: 'add', piece: shared }, (result) => {
      this.#unanswered.delete(waiter);
      this.#job.buffers.giveBack(buffer);
      done(result instanceof Error ? result : this.#keep(result));
    });
  }

  finish(done: (loaded: Loaded | Error) => void): void {
    if (this.#failure !== undefined) return done(this.#failure);
    const waiter = { done };
    this.#unanswered.add(waiter);
    this.#job.call({ kind: 'finish' }, (result) => {
      this.#unanswered.delete(waiter);
      if (result instanceof Error) return done(result);
      assert(this.#unanswered.size === 0, 'the leases and long keys of all pieces arrive before the end');
      done(this.#open(result));
    });
  }

  abort(): void {
    if (this.#ended) return;
    const failure = new Error('the new generation was given up');
    this.#failure = failure;
    // The file is removed while the copy thread has it open, so that its space is freed there.
    this.#target.remove();
    this.#end();
    for (const { done } of this.#unanswered) process.nextTick(done, failure);
  }

  /** The lease table refuses a key whose lease has not come. */
  #keep({ leases, longKeys }: Results['add']): Error | undefined {
    try {
      for (const key of longKeys) this.#options.longKeys.idFor(key);
      for (const row of leases) this.#options.lease(row);
      return undefined;
    } catch (error) {
      return asError(error);
    }
  }

  #open({ state }: Results['finish']): Loaded | Error {
    try {
      const pages = this.#target.open();
      this.#end();
      return { pages, state };
    } catch (error) {
      return writeError(asError(error));
    }
  }

  #end(): void {
    this.#ended = true;
    this.#job.end();
  }
}

const asError = (error: unknown): Error => (error instanceof Error ? error : new Error(String(error)));
