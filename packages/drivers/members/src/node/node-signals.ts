// Derives the signals of store members from their answers to liveness probes: disk, event loop, clock and alarms. Free
// disk space is measured from outside, because a member that has none may be unable to report it.
//
// A store alarm remains a signal for as long as a member reports it, and only that member can clear it. If the alarm is
// about another member, it becomes that member's signal.
import {
  againstMedian,
  type ClockReading,
  DiskSpaceJudge,
  Hysteresis,
  type Instruments,
  steadyStamp,
  WallStep,
} from '@reknit/diagnosis';
import { type Signal, signalKey } from '@reknit/model';
import type { Clock } from '@reknit/runtime';
import type { NodeAlarm, NodeVitals } from './node-vitals.js';

export interface NodeSignalsOptions {
  readonly clock: Clock;
  readonly instruments: Pick<Instruments, 'room'>;
  /** The clocks of other machines, relative to this machine's wall clock. */
  readonly otherClocks?: (() => readonly ClockReading[]) | undefined;
}

/** This is far above the worst moments of a busy disk. A sync that takes this long delays every client. */
const SLOW_SYNC_MS = 500;
/** A disk counts as slow after this many probes, a quarter of a second apart, and as well again after as many. */
const SLOW_LOOKS = 4;
/** Clients time out at about this delay. The reported value halves every second, so one stall of two seconds counts too. */
const LATE_LOOP_MS = 500;
const LATE_LOOKS = 8;
/** This is room for two log segments. The store raises its own alarm below one. */
const FREE_BYTES_MIN = 128 * 1024 * 1024;
const ROOM_EVERY_MS = 2000;
/** Clocks are compared only if all readings are recent, because clocks drift and this one may have been set meanwhile. */
const CLOCK_FRESH_MS = 2000;

/** After a stall a member answers the waiting probe and reports at once. Within this time the two count as one look. */
const SAME_LOOK_MS = 125;

export type VitalsSource = 'probe' | 'report';

export class NodeSignals {
  readonly #options: NodeSignalsOptions;
  readonly #stamp: () => number;
  readonly #members: Map<string, MemberSignals> = new Map();
  /** Each member's report on how its previous process ended. */
  readonly #inherited: Map<string, Signal> = new Map();
  /** The alarms, keyed by the member that reports them. */
  readonly #alarms: Map<string, { readonly at: number; readonly alarms: readonly NodeAlarm[] }> = new Map();

  constructor(options: NodeSignalsOptions) {
    this.#options = options;
    this.#stamp = steadyStamp(options.clock);
  }

  /** Call this when a new process of the member starts. */
  forget(subject: string): void {
    this.#members.delete(subject);
    this.#alarms.delete(subject);
    this.#inherited.delete(subject);
  }

  /** @param askedAt the monotonic time at which the probe was sent */
  note(subject: string, said: NodeVitals, askedAt: number, source: VitalsSource = 'probe'): void {
    const { clock } = this.#options;
    const signs = this.#of(subject);
    const read = { now: clock.now(), wall: clock.wall() };
    signs.note(said, { source, ...read, tookMs: read.now - askedAt, at: this.#stamp() });
    this.#alarms.set(subject, { at: this.#stamp(), alarms: said.alarms });
    if (said.tornAtStart !== undefined)
      this.#inherited.set(subject, { kind: 'store', at: this.#stamp(), alarm: 'torn', detail: said.tornAtStart });
    this.#compareClocks(read.now);
  }

  /** Records why the member has ended or does not start. */
  ended(subject: string, alarm: NodeAlarm): void {
    // The last entry prevails over what other members report about this one.
    this.#alarms.delete(subject);
    this.#alarms.set(subject, { at: this.#stamp(), alarms: [alarm] });
  }

  /** Measures the free disk space if it is time. */
  lookAtDisk(subject: string, path: string): void {
    const signs = this.#of(subject);
    if (!signs.wantsRoom(this.#options.clock.now())) return;
    void this.#options.instruments.room(path).then((room) => {
      if (room !== undefined) signs.set(signs.room.note(room, this.#stamp()));
    });
  }

  /** These signals describe how the previous process ended, not a current problem. */
  inheritedBy(subject: string): readonly Signal[] {
    const signal = this.#inherited.get(subject);
    return signal === undefined ? [] : [signal];
  }

  of(subject: string): readonly Signal[] {
    const told = [...this.#alarms].flatMap(([speaker, { at, alarms }]) =>
      alarms
        .filter(({ member = speaker }) => member === subject)
        .map(({ member: _, ...alarm }): Signal => ({ kind: 'store', at, ...alarm })),
    );
    const newest = new Map(told.map((signal) => [signalKey(signal), signal]));
    return [...(this.#members.get(subject)?.signals ?? []), ...newest.values()];
  }

  /** Tells whether the member's disk is short of space, as opposed to a quota. */
  lacksDiskSpace(subject: string): boolean {
    const isOfDisk = ({ alarm, refusesWrites, shards }: NodeAlarm): boolean =>
      alarm === 'nospace' && refusesWrites === undefined && shards === undefined;
    const isLow = this.of(subject).some((signal) => signal.kind === 'disk-space' && signal.low);
    return isLow || this.#alarms.get(subject)?.alarms.some(isOfDisk) === true;
  }

  #of(subject: string): MemberSignals {
    const known = this.#members.get(subject);
    if (known !== undefined) return known;
    const signs = new MemberSignals();
    this.#members.set(subject, signs);
    return signs;
  }

  #compareClocks(now: number): void {
    const own: ClockReading = { name: 'this machine', offsetMs: 0, uncertaintyMs: 0 };
    const members = [...this.#members].flatMap(([name, { clock }]) =>
      clock !== undefined && now - clock.readAt <= CLOCK_FRESH_MS ? [{ name, ...clock }] : [],
    );
    const readings = [own, ...members, ...(this.#options.otherClocks?.() ?? [])];
    for (const [name, signal] of againstMedian(readings, this.#stamp())) this.#members.get(name)?.set(signal);
  }
}

interface Moment {
  readonly source: VitalsSource;
  readonly now: number;
  readonly wall: number;
  readonly tookMs: number;
  readonly at: number;
}

class MemberSignals {
  readonly room: DiskSpaceJudge = new DiskSpaceJudge({ name: 'data', minFreeBytes: FREE_BYTES_MIN, minFreeShare: 0 });
  readonly #slow = new Hysteresis({ failures: SLOW_LOOKS, successes: SLOW_LOOKS });
  readonly #late = new Hysteresis({ failures: LATE_LOOKS, successes: 1 });
  readonly #step = new WallStep();
  readonly #signals: Map<string, Signal> = new Map();
  #roomAt = 0;
  #lastLook: Moment | undefined;
  clock: { readonly offsetMs: number; readonly uncertaintyMs: number; readonly readAt: number } | undefined;

  get signals(): readonly Signal[] {
    return [...this.#signals.values()];
  }

  set(signal: Signal): void {
    this.#signals.set(signalKey(signal), signal);
  }

  wantsRoom(now: number): boolean {
    if (now < this.#roomAt) return false;
    this.#roomAt = now + ROOM_EVERY_MS;
    return true;
  }

  note({ vitals, logSyncP99Ms, logPendingMs, wall }: NodeVitals, moment: Moment): void {
    const { at, now, source } = moment;
    const last = this.#lastLook;
    if (last !== undefined && last.source !== source && now - last.now < SAME_LOOK_MS) return;
    this.#lastLook = moment;
    const { loopDelayMs } = vitals;
    this.#late.note(loopDelayMs > LATE_LOOP_MS ? 'bad' : 'good');
    this.set({ kind: 'loop', at, delayMs: loopDelayMs, late: this.#late.failing });
    if (logSyncP99Ms !== undefined) this.#noteDisk(Math.max(logSyncP99Ms, logPendingMs), at);
    if (wall !== undefined) this.#noteClock(wall, moment);
  }

  #noteDisk(p99Ms: number, at: number): void {
    this.#slow.note(p99Ms > SLOW_SYNC_MS ? 'bad' : 'good');
    this.set({ kind: 'disk-latency', at, p99Ms, slow: this.#slow.failing });
  }

  /** The clock was read between request and answer, so the midpoint is wrong by at most half of the round trip. */
  #noteClock(wall: number, { now, wall: ownWall, tookMs, at }: Moment): void {
    const uncertaintyMs = tookMs / 2;
    this.clock = { offsetMs: wall - (ownWall - uncertaintyMs), uncertaintyMs, readAt: now };
    this.set(this.#step.note({ now: now - uncertaintyMs, wall }, at));
  }
}
