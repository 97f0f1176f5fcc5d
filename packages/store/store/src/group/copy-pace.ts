// Limits how fast a member copies snapshots, so that they leave processor, disk and network to the clients. A transfer pays for each
// piece and then pauses. Transfers that share a limit therefore take turns, and pieces leave evenly instead of in bursts.
import type { Millis } from '@reknit/base';
import { FadingMax } from '@reknit/failure-detector';

/** A sender that was held up may make up for this much time. Timers and the disk are not exact. */
const CREDIT_MAX: Millis = 25;
/** One record may be far larger than a piece. A longer pause after it would make the receiver give up. */
const PAUSE_MAX: Millis = 2000;
/** A garbage collection or a flush makes a tick this late in a member that copies nothing. */
const LATE_TOLERATED: Millis = 10;
/** From this lateness on, copies run at their slowest. */
const LATE_MAX: Millis = 50;
/** However busy a member is, a repair must end: this copies a gigabyte in a minute. */
const SLOWEST_BYTES_PER_SECOND = 16 * 1024 * 1024;
/** Ticks come every 10 to 50 ms. Copies are back at full speed half a second after the last late one. */
const LATE_HALF_LIFE: Millis = 200;

export interface CopyLimit {
  /** Returns how long the transfer must pause after these bytes. */
  spend(bytes: number, now: Millis): Millis;
}

class Account {
  /** What has been copied so far is paid for at this time. */
  #paidUntil: Millis = Number.NEGATIVE_INFINITY;

  pay(cost: Millis, now: Millis): Millis {
    this.#paidUntil = Math.min(Math.max(this.#paidUntil, now - CREDIT_MAX) + cost, now + PAUSE_MAX);
    return Math.max(0, this.#paidUntil - now);
  }
}

/** The fixed rate of the snapshots that a member sends to new replicas of shards. */
export class CopyRate implements CopyLimit {
  readonly #account = new Account();
  readonly #bytesPerSecond: number;

  constructor(bytesPerSecond: number) {
    this.#bytesPerSecond = bytesPerSecond;
  }

  spend(bytes: number, now: Millis): Millis {
    return this.#account.pay((1000 * bytes) / this.#bytesPerSecond, now);
  }
}

/** Slows down all snapshots that a member sends and receives while its event loop is late. */
export class CopyPace implements CopyLimit {
  readonly #account = new Account();
  readonly #late = new FadingMax(LATE_HALF_LIFE);

  onTick(late: Millis, now: Millis): void {
    if (late > LATE_TOLERATED) this.#late.add(Math.min(late, LATE_MAX), now);
  }

  spend(bytes: number, now: Millis): Millis {
    const share = Math.max(0, this.#late.value(now) - LATE_TOLERATED) / (LATE_MAX - LATE_TOLERATED);
    return this.#account.pay((share * 1000 * bytes) / SLOWEST_BYTES_PER_SECOND, now);
  }
}
