// Bounds calls that may hang in the kernel. Such a call holds one of libuv's four threads, which the journal needs too. A lane
// runs one call at a time, and there are two: one for local disks, and one for network file systems and the resolver.
import { randomBytes } from 'node:crypto';
import type { Millis } from '@reknit/base';
import { answerTimeout } from '../answer-timeout.js';

/** A call hangs once it has outlasted this many looks. The clock would also count the time in which the agent itself was late. */
const LOOKS_MAX = 32;
const LOOK_EVERY_MS: Millis = 25;
const WAIT_MS: Millis = 250;
const WAITS_MAX = 12;

/** Returns undefined if the work fails or is late. It is not cancelled. */
export function within<Value>(ms: Millis, work: Promise<Value>): Promise<Value | undefined> {
  return new Promise((resolve) => {
    const timer = answerTimeout(Math.max(0, ms), () => resolve(undefined));
    void work.then(resolve, () => resolve(undefined)).finally(() => timer.cancel());
  });
}

export class Lane {
  #queue: Promise<unknown> = Promise.resolve();
  #stuckOn: string | undefined;

  /** The label of the call that hangs. */
  get stuckOn(): string | undefined {
    return this.#stuckOn;
  }

  /** Returns undefined if the call fails, is late, or cannot begin because another one hangs. */
  async run<Value>(label: string, call: () => Promise<Value>): Promise<Value | undefined> {
    if (this.stuckOn !== undefined) return undefined;
    let isWanted = true;
    const work = this.#queue.then(() => (isWanted ? this.#watch(label, call) : undefined));
    const settled = work.catch(() => undefined).then((value) => ({ value }));
    this.#queue = settled;
    let result: Awaited<typeof settled> | undefined;
    // Many programs may fail at once, and a long queue that moves is worth the wait.
    for (let waits = 0; waits < WAITS_MAX && result === undefined && this.stuckOn === undefined; waits++)
      result = await within(WAIT_MS, settled);
    isWanted = false;
    return result?.value;
  }

  /** Each look sends a trivial job through libuv's threads, so a call that only waits for a thread is not blamed either. */
  async #watch<Value>(label: string, call: () => Promise<Value>): Promise<Value> {
    let timer: NodeJS.Timeout | undefined;
    let isOver = false;
    const look = (looks: number): void => {
      if (isOver) return;
      if (looks === LOOKS_MAX) this.#stuckOn = label;
      else timer = setTimeout(() => randomBytes(1, () => look(looks + 1)), LOOK_EVERY_MS);
    };
    look(0);
    try {
      return await call();
    } finally {
      isOver = true;
      clearTimeout(timer);
      this.#stuckOn = undefined;
    }
  }
}

export const LOCAL: Lane = new Lane();
export const REMOTE: Lane = new Lane();
