// Deadlines in buckets of a tenth of a second. A keep-alive only writes the new deadline into its timer: the timer is moved
// when its bucket comes up, once in a TTL, however often it was renewed.
import type { Millis } from '@reknit/base';

const BUCKET: Millis = 100;

export interface WheelTimer {
  deadline: Millis;
  /** Only the wheel sets this. */
  bucket: number;
}

export class LeaseWheel<Timer extends WheelTimer> {
  readonly #buckets = new Map<number, Set<Timer>>();
  #next: number;

  /** @param time the present time; no deadline lies before it */
  constructor(time: Millis) {
    this.#next = Math.floor(time / BUCKET);
  }

  add(timer: Timer): void {
    timer.bucket = Math.max(Math.floor(timer.deadline / BUCKET) + 1, this.#next);
    const bucket = this.#buckets.get(timer.bucket);
    if (bucket === undefined) this.#buckets.set(timer.bucket, new Set([timer]));
    else bucket.add(timer);
  }

  remove(timer: Timer): void {
    const bucket = this.#buckets.get(timer.bucket);
    bucket?.delete(timer);
    if (bucket?.size === 0) this.#buckets.delete(timer.bucket);
  }

  /** Tells whether `take` will have a timer to look at by that time. */
  hasTimerBy(time: Millis): boolean {
    if (this.#buckets.size === 0) return false;
    for (let bucket = this.#next; bucket * BUCKET <= time; bucket++) if (this.#buckets.has(bucket)) return true;
    return false;
  }

  /** Removes and returns the timers that are due. It looks at `max` timers at most, and leaves the rest for the next call. */
  take(time: Millis, max: number): Timer[] {
    const due: Timer[] = [];
    let left = max;
    for (; this.#next * BUCKET <= time; this.#next++) {
      for (const timer of this.#buckets.get(this.#next) ?? []) {
        if (left === 0) return due;
        left--;
        this.remove(timer);
        if (timer.deadline > time) this.add(timer);
        else due.push(timer);
      }
    }
    return due;
  }
}
