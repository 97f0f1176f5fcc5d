// Bounds calls that may hang in the kernel. Such a call holds one of libuv's four threads, which the journal needs too. A lane
// runs one call at a time, and there are two: one for local disks, and one for network file systems and the resolver.
import type { Millis } from '@reknit/base';
import { answerTimeout } from '../answer-timeout.js';

const CALL_MS_MAX: Millis = 1000;
const WAITS_MAX = 3;

/** Returns undefined if the work fails or is late. It is not cancelled. */
export function within<Value>(ms: Millis, work: Promise<Value>): Promise<Value | undefined> {
  return new Promise((resolve) => {
    const timer = answerTimeout(Math.max(0, ms), () => resolve(undefined));
    void work.then(resolve, () => resolve(undefined)).finally(() => timer.cancel());
  });
}

export class Lane {
  #queue: Promise<unknown> = Promise.resolve();
  #running: { readonly label: string; readonly since: Millis } | undefined;

  /** The label of the call that hangs. */
  get stuckOn(): string | undefined {
    return this.#running !== undefined && performance.now() - this.#running.since > 0.9 * CALL_MS_MAX
      ? this.#running.label
      : undefined;
  }

  /** Returns undefined if the call fails, is late, or cannot begin because another one hangs. */
  async run<Value>(label: string, call: () => Promise<Value>): Promise<Value | undefined> {
    if (this.stuckOn !== undefined) return undefined;
    let isWanted = true;
    const work = this.#queue.then(() => {
      this.#running = { label, since: performance.now() };
      return isWanted ? call() : undefined;
    });
    this.#queue = work.catch(() => undefined).then(() => (this.#running = undefined));
    const settled = work.catch(() => undefined).then((value) => ({ value }));
    let result: Awaited<typeof settled> | undefined;
    // Many programs may fail at once, and a long queue that moves is worth the wait.
    for (let waits = 0; waits < WAITS_MAX && result === undefined && this.stuckOn === undefined; waits++)
      result = await within(CALL_MS_MAX, settled);
    isWanted = false;
    return result?.value;
  }
}

export const LOCAL: Lane = new Lane();
export const REMOTE: Lane = new Lane();
