import type { Clock, Timer } from '@reknit/runtime';

interface Waiting {
  readonly at: number;
  readonly callback: () => void;
  cancelled: boolean;
}

/** Virtual time. `advance` runs timers in order and lets every promise settle in between. */
export class ManualClock implements Clock {
  #now = 1000;
  /** The next one is last. Timers of one moment run in the order in which they were set. */
  readonly #waiting: Waiting[] = [];

  now(): number {
    return this.#now;
  }

  wall(): number {
    return 1_790_000_000_000 + this.#now;
  }

  after(delay: number, callback: () => void): Timer {
    const waiting = { at: this.#now + Math.max(0, delay), callback, cancelled: false };
    this.#waiting.splice(this.#countAfter(waiting.at), 0, waiting);
    return { cancel: () => void (waiting.cancelled = true) };
  }

  soon(callback: () => void): void {
    this.after(0, callback);
  }

  /** This clock for an agent: its timers die with it. */
  whileAlive(agent: { readonly alive: boolean }): Clock {
    return {
      now: () => this.now(),
      wall: () => this.wall(),
      after: (delay, callback) => this.after(delay, () => agent.alive && callback()),
      soon: (callback) => this.soon(() => agent.alive && callback()),
    };
  }

  /** Time passes, and nothing of what was due in it runs before its end: as for a process that was not scheduled. */
  stall(duration: number): void {
    this.#now += duration;
  }

  async advance(duration: number): Promise<void> {
    const end = this.#now + duration;
    await settle();
    for (let next = this.#due(end); next !== undefined; next = this.#due(end)) {
      this.#now = Math.max(this.#now, next.at);
      next.callback();
      await settle();
    }
    this.#now = end;
  }

  /** Advances until the condition holds; throws after `limit`. */
  async until(condition: () => boolean, limit = 600_000): Promise<void> {
    const end = this.#now + limit;
    await settle();
    while (!condition()) {
      const next = this.#due(end);
      if (next === undefined) throw new Error(`not within ${limit} ms of virtual time: ${condition.toString()}`);
      this.#now = next.at;
      next.callback();
      await settle();
    }
  }

  #countAfter(at: number): number {
    let low = 0;
    for (let high = this.#waiting.length; low < high;) {
      const middle = (low + high) >>> 1;
      if (this.#waiting[middle]!.at > at) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #due(end: number): Waiting | undefined {
    while (this.#waiting.at(-1)?.cancelled) this.#waiting.pop();
    const next = this.#waiting.at(-1);
    return next === undefined || next.at > end ? undefined : this.#waiting.pop();
  }
}

/** Node runs a tick that a microtask has queued only when no microtask is left. */
async function settle(): Promise<void> {
  await Promise.resolve();
  await new Promise((resolve) => process.nextTick(resolve));
}
