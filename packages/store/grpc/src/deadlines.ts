// A timer wheel keeps the deadlines of thousands of calls under one timer. Each slot is a linked list, so setting or clearing a
// deadline costs a few assignments. The tick at which a deadline is due counts from the time at which it was set, not from the
// wheel's last turn. So it never fires early, however long the wheel stood still. If the wheel turns every tick, a deadline
// fires at most two ticks late.
import type { Millis } from '@reknit/base';

export const TICK_MS: Millis = 10;
const SLOTS = 1024;

export interface Expiring {
  expire(): void;
}

export class Deadline {
  readonly #owner: Expiring;
  /** The first tick at which the deadline has passed. */
  readonly dueTick: number;
  previous: Deadline = this;
  next: Deadline = this;

  constructor(owner: Expiring, dueTick: number) {
    this.#owner = owner;
    this.dueTick = dueTick;
  }

  expire(): void {
    this.#owner.expire();
  }
}

export class Deadlines {
  readonly #now: () => Millis;
  readonly #slots: readonly Deadline[];
  /** The last tick whose slot was examined. */
  #tick: number;
  #count = 0;

  /** @param now a monotonic clock, and the only source of time */
  constructor(now: () => Millis) {
    this.#now = now;
    this.#tick = tickOf(now());
    const nobody = { expire: () => undefined };
    this.#slots = Array.from({ length: SLOTS }, () => new Deadline(nobody, 0));
  }

  /** While it is zero nobody needs to call `advance`. */
  get size(): number {
    return this.#count;
  }

  set(owner: Expiring, delay: Millis): Deadline {
    const deadline = new Deadline(owner, tickOf(this.#now() + delay) + 1);
    insertBefore(this.#slotOf(deadline.dueTick), deadline);
    this.#count++;
    return deadline;
  }

  /** Does nothing if the deadline is not set. */
  clear(deadline: Deadline): void {
    if (!isSet(deadline)) return;
    remove(deadline);
    this.#count--;
  }

  /** Expires what is due by now. */
  advance(): void {
    const now = tickOf(this.#now());
    const first = Math.max(this.#tick + 1, now - SLOTS + 1);
    this.#tick = now;
    for (let tick = first; tick <= now; tick++) this.#expire(dueOf(this.#slotOf(tick), now));
  }

  #slotOf(tick: number): Deadline {
    return this.#slots[tick % SLOTS]!;
  }

  #expire(due: readonly Deadline[]): void {
    for (const deadline of due) {
      if (!isSet(deadline)) continue;
      this.clear(deadline);
      deadline.expire();
    }
  }
}

const tickOf = (time: Millis): number => Math.floor(time / TICK_MS);

/** The due deadlines are collected first, because expiring one may clear or set others in the same slot. */
function dueOf(slot: Deadline, now: number): Deadline[] {
  const due: Deadline[] = [];
  for (let deadline = slot.next; deadline !== slot; deadline = deadline.next) if (deadline.dueTick <= now) due.push(deadline);
  return due;
}

const isSet = (deadline: Deadline): boolean => deadline.next !== deadline;

function insertBefore(place: Deadline, deadline: Deadline): void {
  deadline.next = place;
  deadline.previous = place.previous;
  place.previous.next = deadline;
  place.previous = deadline;
}

function remove(deadline: Deadline): void {
  deadline.previous.next = deadline.next;
  deadline.next.previous = deadline.previous;
  deadline.next = deadline;
  deadline.previous = deadline;
}
