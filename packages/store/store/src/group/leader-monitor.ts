// Ends the streams whose clients require a leader (metadata `hasleader`). As in etcd, that happens once there was none at three
// election time-outs in a row. A group's streams share one timer, which runs only while there are any.
import type { Millis } from '@reknit/base';
import type { Clock, Timer } from '@reknit/runtime';

const MISSED_MAX = 3;

export class LeaderMonitor {
  readonly #clock: Clock;
  readonly #interval: Millis;
  readonly #hasLeader: () => boolean;
  readonly #streams = new Set<() => void>();
  #timer: Timer | undefined;
  #missed = 0;

  /** @param interval the election time-out */
  constructor(clock: Clock, interval: Millis, hasLeader: () => boolean) {
    this.#clock = clock;
    this.#interval = interval;
    this.#hasLeader = hasLeader;
  }

  /** @param lost called at most once @returns a function that ends the monitoring */
  add(lost: () => void): () => void {
    this.#streams.add(lost);
    this.#timer ??= this.#clock.after(this.#interval, this.#look);
    return () => this.#remove(lost);
  }

  readonly #look = (): void => {
    this.#timer = this.#clock.after(this.#interval, this.#look);
    this.#missed = this.#hasLeader() ? 0 : this.#missed + 1;
    if (this.#missed < MISSED_MAX) return;
    for (const lost of this.#streams) {
      this.#remove(lost);
      lost();
    }
  };

  #remove(lost: () => void): void {
    this.#streams.delete(lost);
    if (this.#streams.size > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#missed = 0;
  }
}
