// Only the leader of a group decides that a lease has expired, and only while it leads.
//
//  1. From the moment when it is ready it counts the TTL of every lease in full, by a clock that stands still in a stall. A lease
//     that it has not renewed yet is shortened once a majority has told its age (witnesses.ts).
//  2. A deadline that has passed is looked at again a tick later, when whatever waited in the sockets has been read.
//  3. Then it asks for a read barrier: only a leader that a majority confirms after the deadline goes on. A keep-alive that
//     comes before the confirmation still saves the lease.
//  4. Then the expiry is proposed, in the name of this leadership. From here on the lease is neither alive nor gone until
//     the entry is applied, or this leadership ends and leaves it to the next.

import type { Millis } from '@reknit/base';
import type { Lease, Leases } from '@reknit/mvcc';
import { soonIf } from '../../member-clock.js';
import type { ReadWaiter } from '../reads.js';
import { LeaseWheel, type WheelTimer } from './lease-wheel.js';

/** One tick creates or checks this many timers, in about a millisecond, so that a million leases do not block the loop. */
const TIMERS_PER_TICK = 5000;
/** Bounds the expiries that are proposed but not applied, so that a flood of them leaves capacity for clients' writes. */
const EXPIRIES_MAX = 500;

/** One grant of a lease id. The id may be granted again later. */
export type LeaseLife = Pick<Lease, 'id' | 'granted'>;

interface LeaseTimer extends WheelTimer, LeaseLife {
  readonly ttl: Millis;
  /** A 'due' timer has run out but is not yet confirmed. An 'expiring' one has its expiry proposed. */
  state: 'running' | 'due' | 'expiring' | 'gone';
  /** This leader has granted or renewed the lease, so its deadline is exact. */
  isExact: boolean;
  /** No renewal that was sent after this time has been answered, by this leader or an earlier one. */
  renewedBy: Millis;
}

/** The lease timers of one leadership. They are all dropped when it ends. */
interface LeaderTerm {
  readonly number: number;
  readonly timers: Map<bigint, LeaseTimer>;
  readonly wheel: LeaseWheel<LeaseTimer>;
  /** Leases that were there before and have no timer yet. */
  inherited: Iterator<Lease> | undefined;
  /** An earlier tick found that these timers had run out. */
  readonly due: Set<LeaseTimer>;
  /** A barrier is under way. */
  confirming: boolean;
  expiring: number;
}

export interface LessorCallbacks {
  read(waiter: ReadWaiter): void;
  /** Proposes the expiries in this term. Returns false if nothing was proposed. */
  expire(term: number, leases: readonly LeaseLife[]): boolean;
}

export class Lessor {
  readonly #leases: () => Leases;
  readonly #callbacks: LessorCallbacks;
  readonly #clock: LeaseClock;
  #term: LeaderTerm | undefined;

  /** @param leases returns the state machine's current leases */
  constructor(leases: () => Leases, now: Millis, callbacks: LessorCallbacks, clock: LeaseClock = new LeaseClock(now)) {
    this.#leases = leases;
    this.#callbacks = callbacks;
    this.#clock = clock;
  }

  /** The term in which this member leads and may serve, if any. */
  get term(): number | undefined {
    return this.#term?.number;
  }

  /** The lessor works only in ticks. It asks for one soon while leases are overdue or still lack a timer. */
  nextDeadline(): Millis {
    const term = this.#term;
    return soonIf(term !== undefined && (term.due.size > 0 || term.inherited !== undefined));
  }

  /** Tells whether no lease can run out within that time. */
  isIdleFor(span: Millis, now: Millis): boolean {
    return this.nextDeadline() > now && this.#term?.wheel.hasTimerBy(this.#clock.at(now) + span) !== true;
  }

  /** @param term a number unique to this leadership, or undefined if this member does not lead or may not serve yet */
  observe(term: number | undefined, now: Millis): void {
    if (term === this.#term?.number) return;
    this.#term = term === undefined ? undefined : newTerm(term, this.#leases(), this.#clock.at(now));
  }

  tick(now: Millis): void {
    this.#clock.tick(now);
    const term = this.#term;
    if (term === undefined) return;
    const time = this.#clock.at(now);
    this.#confirmDue(term, time);
    inherit(term, time);
    for (const timer of term.wheel.take(time, TIMERS_PER_TICK)) {
      timer.state = 'due';
      term.due.add(timer);
    }
  }

  /** A lease exists from now on. */
  granted(lease: Lease, now: Millis): void {
    if (this.#term !== undefined) start(this.#term, lease, this.#clock.at(now)).isExact = true;
  }

  /** A lease is gone. */
  gone(id: bigint): void {
    const term = this.#term;
    const timer = term?.timers.get(id);
    if (term === undefined || timer === undefined) return;
    term.timers.delete(id);
    if (timer.state === 'running') term.wheel.remove(timer);
    if (timer.state === 'due') term.due.delete(timer);
    if (timer.state === 'expiring') term.expiring--;
    timer.state = 'gone';
  }

  /** Restarts the TTL. Returns false if this member does not lead, or the expiry is already proposed. */
  renew(lease: Lease, now: Millis): boolean {
    const term = this.#term;
    if (term === undefined) return false;
    const time = this.#clock.at(now);
    const timer = term.timers.get(lease.id) ?? start(term, lease, time);
    if (timer.state === 'expiring') return false;
    timer.deadline = time + timer.ttl;
    timer.renewedBy = time;
    timer.isExact = true;
    if (timer.state === 'due') {
      term.due.delete(timer);
      term.wheel.add(timer);
    }
    timer.state = 'running';
    return true;
  }

  /** Leaves an inherited lease at most so much time, because it has at least that age. */
  shorten(lease: Lease, { left, age }: { left: Millis; age: Millis }, now: Millis): void {
    const term = this.#term;
    if (term === undefined || this.#leases().get(lease.id)?.granted !== lease.granted) return;
    const time = this.#clock.at(now);
    const timer = term.timers.get(lease.id) ?? start(term, lease, time);
    if (timer.isExact) return;
    timer.renewedBy = Math.min(timer.renewedBy, time - age);
    if (timer.deadline <= time + left) return;
    term.wheel.remove(timer);
    timer.deadline = time + left;
    term.wheel.add(timer);
  }

  /** Returns for how long the lease has certainly not been renewed. */
  ageOf(lease: Lease, now: Millis): Millis {
    const timer = this.#term?.timers.get(lease.id);
    return timer === undefined ? 0 : Math.max(0, Math.floor(this.#clock.at(now) - timer.renewedBy));
  }

  /** Returns 0 if the time is over but the expiry is not decided. */
  remaining(lease: Lease, now: Millis): Millis {
    const timer = this.#term?.timers.get(lease.id);
    return timer === undefined ? lease.ttl * 1000 : Math.max(0, timer.deadline - this.#clock.at(now));
  }

  #confirmDue(term: LeaderTerm, time: Millis): void {
    if (term.due.size === 0 || term.confirming || term.expiring >= EXPIRIES_MAX) return;
    const batch = firstOf(term.due, EXPIRIES_MAX - term.expiring);
    term.confirming = true;
    this.#callbacks.read({
      ready: () => {
        term.confirming = false;
        if (this.#term === term)
          this.#expire(
            term,
            batch.filter((timer) => term.due.has(timer) && timer.deadline <= time),
          );
      },
      failed: () => {
        term.confirming = false;
      },
    });
  }

  #expire(term: LeaderTerm, batch: readonly LeaseTimer[]): void {
    if (batch.length === 0 || !this.#callbacks.expire(term.number, batch)) return;
    term.expiring += batch.length;
    for (const timer of batch) {
      term.due.delete(timer);
      timer.state = 'expiring';
    }
  }
}

const newTerm = (number: number, leases: Leases, time: Millis): LeaderTerm => ({
  number,
  timers: new Map(),
  wheel: new LeaseWheel(time),
  inherited: leases[Symbol.iterator](),
  due: new Set(),
  confirming: false,
  expiring: 0,
});

/** Timers are created in slices, which can only lengthen the leases that come later. */
function inherit(term: LeaderTerm, time: Millis): void {
  for (let left = TIMERS_PER_TICK; left > 0 && term.inherited !== undefined; left--) {
    const next = term.inherited.next();
    if (next.done === true) term.inherited = undefined;
    else if (!term.timers.has(next.value.id)) start(term, next.value, time);
  }
}

function start(term: LeaderTerm, { id, granted, ttl }: Lease, time: Millis): LeaseTimer {
  const timer: LeaseTimer = {
    id,
    granted,
    ttl: ttl * 1000,
    deadline: time + ttl * 1000,
    bucket: 0,
    state: 'running',
    isExact: false,
    renewedBy: time,
  };
  term.timers.set(id, timer);
  term.wheel.add(timer);
  return timer;
}

function firstOf<T>(set: ReadonlySet<T>, max: number): T[] {
  const found: T[] = [];
  for (const each of set) {
    if (found.length === max) break;
    found.push(each);
  }
  return found;
}

// Leases run by a clock that stands still while this process does. A process that was stopped, swapped out or busy has not read
// the keep-alives that came meanwhile, so a stall counts as 100 ms at most. The clock never runs ahead of real time: a lease may live
// longer than granted, but never shorter.

/** A tick comes every 10 ms; one that is later than this means that nothing was read for as long. */
const TICK_COUNTS_MAX: Millis = 100;

export class LeaseClock {
  #time: Millis = 0;
  #tickedAt: Millis;

  constructor(now: Millis) {
    this.#tickedAt = now;
  }

  tick(now: Millis): void {
    this.#time = this.at(now);
    this.#tickedAt = now;
  }

  /** @param now the real clock's time, not before the last tick */
  at(now: Millis): Millis {
    return this.#time + Math.min(now - this.#tickedAt, TICK_COUNTS_MAX);
  }
}
