// Schedules a member's next tick. An idle member sleeps until its next pulse, and any input may bring the tick forward. Before
// input is handled, the groups' time is advanced to the present. A tick that comes much too late shows that the process stood
// still.
import type { Millis } from '@reknit/base';
import { type NodeId, nextBeat, type Schedulable } from '@reknit/consensus';
import type { Clock, Timer } from '@reknit/runtime';
import type { PeerMonitor } from './health/peer-monitor.js';

/** The tick interval while there is work. It is a tenth of the shortest heartbeat interval in use. */
export const TICK: Millis = 10;
/** Request time-outs and other work that is not urgent are checked this often. */
const EXPIRE_EVERY: Millis = 100;
/** This is the longest sleep, after which leases and flushes are checked. A leader's pulse at the default rate comes just before. */
const SLEEP_MAX: Millis = 55;
/** Timers and sums of times are inexact. Waking this much later makes sure that the deadline has passed. */
const GRAIN: Millis = 0.01;
/** A tick that is so late says that the process stood still. */
const STALL: Millis = 100;

/** Returns the deadline of a part that needs either the next tick or none at all. */
export const soonIf = (needsTick: boolean): Millis => (needsTick ? Number.NEGATIVE_INFINITY : Number.POSITIVE_INFINITY);

/** A group, as far as the clock drives it. Its deadline is in own time, and omits work that can wait for SLEEP_MAX. */
export interface Timed extends Schedulable {
  /** Sets the time at which the next input is handled. */
  advance(own: Millis): void;
}

/** Periodic work outside the member that shares its wake-ups. */
export interface TickListener {
  tick(now: Millis): void;
  /** The member has closed. */
  close(): void;
}

export class MemberClock {
  readonly #clock: Clock;
  readonly #monitor: PeerMonitor;
  readonly #groups: Iterable<Timed>;
  readonly #tick: () => void;
  #timer: Timer | undefined;
  /** The time of the next tick. It lies in the past while a tick runs. */
  #tickAt: Millis = Number.NEGATIVE_INFINITY;
  /** The time from which a stall is measured: that of the next tick, or of the turn that last noticed a stall. */
  #expectedAt: Millis = Number.POSITIVE_INFINITY;
  #stoodStill = false;
  #expiryAt: Millis = 0;

  constructor(clock: Clock, monitor: PeerMonitor, groups: Iterable<Timed>, tick: () => void) {
    this.#clock = clock;
    this.#monitor = monitor;
    this.#groups = groups;
    this.#tick = tick;
  }

  /** The clock minus this process's stalls. Input that came during a stall is still unread, so nobody's silence counts then. */
  get own(): Millis {
    return this.#monitor.ownTime(this.#clock.now());
  }

  /** Call this before passing any input to the groups. */
  advance(): void {
    this.#advance(this.#clock.now());
  }

  /** Call this when a frame arrives, before acting on anything in it. */
  heard(peer: NodeId): void {
    const now = this.#clock.now();
    this.#advance(now);
    this.#monitor.onFrame(peer, now);
  }

  /** Call this at the start of a tick. */
  ticks(late: Millis): void {
    this.#tickAt = Number.NEGATIVE_INFINITY;
    this.#stoodStill ||= late > STALL;
  }

  /** Returns true for one tick in each EXPIRE_EVERY. */
  takeExpiry(now: Millis): boolean {
    if (now < this.#expiryAt) return false;
    this.#expiryAt = nextBeat(now, EXPIRE_EVERY);
    return true;
  }

  /** A late tick has shown a stall, and `takeStop` has not been called since. */
  get stoodStill(): boolean {
    return this.#stoodStill;
  }

  /** Returns true once for each stall, which a late or overdue tick shows. */
  takeStop(): boolean {
    const now = this.#clock.now();
    if (!this.#stoodStill && now - this.#expectedAt <= STALL) return false;
    this.#stoodStill = false;
    this.#expectedAt = now;
    return true;
  }

  /** Schedules the next tick. Call this at the end of a tick. */
  sleep(now: Millis): void {
    this.#set(now, Math.min(now + SLEEP_MAX, this.#monitor.quietUntil(now), this.#groupsDeadline(now)));
  }

  /** Brings the next tick forward if a deadline has moved. Call this at the end of a turn. */
  sleepNoLonger(): void {
    const now = this.#clock.now();
    const at = this.#groupsDeadline(now);
    if (at + GRAIN < this.#tickAt) this.#set(now, at);
  }

  close(): void {
    this.#timer?.cancel();
  }

  #advance(now: Millis): void {
    const own = this.#monitor.ownTime(now);
    for (const group of this.#groups) group.advance(own);
  }

  #set(now: Millis, at: Millis): void {
    this.#timer?.cancel();
    this.#tickAt = at + GRAIN;
    this.#expectedAt = this.#tickAt;
    this.#monitor.expect(this.#tickAt);
    this.#timer = this.#clock.after(this.#tickAt - now, this.#tick);
  }

  #groupsDeadline(now: Millis): Millis {
    const own = this.#monitor.ownTime(now);
    let at = Number.POSITIVE_INFINITY;
    for (const group of this.#groups) {
      const deadline = group.nextDeadline();
      at = Math.min(at, deadline > own ? now + deadline - own : now + TICK);
    }
    return at;
  }
}
