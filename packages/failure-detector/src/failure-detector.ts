// Suspects any number of subjects by their phi. The observer doubts itself first:
// - Time during which the observer did not run counts against nobody, because its own clock stands still.
// - Its worst recent lateness is added to every subject's acceptable pause, within limits.
// - So is the lateness that a subject has recently reported of itself.
// - If all of several subjects fall silent at once, the observer suspects itself for a while.
// The next sign of life withdraws a suspicion.
import { assert, type Millis } from '@reknit/base';
import { FadingMax } from './fading-max.js';
import { deviationsAt } from './normal-tail.js';
import { OwnClock } from './own-clock.js';
import { PhiAccrual } from './phi-accrual.js';

export interface DetectorOptions {
  /** Each subject gives a sign of life at least this often while it is well, in ms. */
  readonly interval: Millis;
  /** How often `check` is called, in ms: what comes later than that is the observer's own delay. */
  readonly checkEvery: Millis;
  /** Phi from which a subject is suspected. Default 8: one silence in 10^8, if intervals were normally distributed. */
  readonly threshold?: number;
  /** The silence in ms beyond the usual interval that is always tolerated. The default is 3 intervals. */
  readonly acceptablePause?: Millis;
  /** The floor of the deviation in ms. The default is half an interval. */
  readonly deviationMin?: Millis;
  /** The number of intervals that are remembered. The default is 200. */
  readonly samplesMax?: number;
  /** How long all subjects' silence counts as the observer's own fault, in ms of its own time. Default 20 intervals. */
  readonly selfDoubt?: Millis;
}

export interface Change<Subject> {
  readonly subject: Subject;
  readonly to: 'suspected' | 'trusted';
  readonly phi: number;
  /** The time since the previous sign of life, in ms of the observer's own time. */
  readonly silence: Millis;
}

interface Watched {
  readonly accrual: PhiAccrual;
  /** The recent lateness that the subject has reported of itself. */
  ownLateness: Millis;
  suspected: boolean;
}

const THRESHOLD = 8;
const PAUSE_INTERVALS = 3;
const DEVIATION_MIN_INTERVALS = 0.5;
const SAMPLES_MAX = 200;
const SELF_DOUBT_INTERVALS = 20;
/** However late the observer itself was, everybody's acceptable pause grows by this share of it at most. */
const LENIENCE_MAX_PAUSES = 0.5;
/** The lenience fades from that limit, so that one long stall does not slow the observer down for many seconds. */
const LENIENCE_HALF_LIFE: Millis = 1000;
/** However late a subject says it was, its own acceptable pause grows by this many times as much at most. */
const ADMITTED_MAX_PAUSES = 2;

/** The phi of a silence of exactly the expected length, which half of all silences exceed. */
const PHI_ON_TIME = Math.log10(2);

export class FailureDetector<Subject> {
  readonly #options: Required<DetectorOptions>;
  readonly #clock: OwnClock;
  readonly #lenience = new FadingMax(LENIENCE_HALF_LIFE);
  /** A subject is suspected this many deviations beyond the expected silence. */
  readonly #deviations: number;
  readonly #watched = new Map<Subject, Watched>();
  /** The observer's own time since which all subjects have been late. */
  #allLateSince: Millis | undefined;

  /** @param now the time in ms on any monotonic clock, which all calls must share */
  constructor(options: DetectorOptions, now: Millis) {
    const { interval, checkEvery } = options;
    this.#options = {
      threshold: THRESHOLD,
      acceptablePause: PAUSE_INTERVALS * interval,
      deviationMin: DEVIATION_MIN_INTERVALS * interval,
      samplesMax: SAMPLES_MAX,
      selfDoubt: SELF_DOUBT_INTERVALS * interval,
      ...options,
    };
    assert(this.#options.threshold > 0, 'a threshold of nothing suspects everybody', () => options);
    this.#deviations = deviationsAt(this.#options.threshold);
    this.#clock = new OwnClock(checkEvery, checkEvery, now);
  }

  /** Starts or restarts watching a subject that has just given a sign of life. */
  watch(subject: Subject, now: Millis): void {
    this.#watched.set(subject, {
      accrual: new PhiAccrual(this.#options, this.#clock.own(now)),
      ownLateness: 0,
      suspected: false,
    });
  }

  /** Stops watching a subject, because it is known to have ended or no longer matters. */
  forget(subject: Subject): void {
    this.#watched.delete(subject);
  }

  /** Records a sign of life, and returns the withdrawal of a suspicion if there was one. Unwatched subjects are ignored. */
  heard(subject: Subject, now: Millis): Change<Subject> | undefined {
    const watched = this.#watched.get(subject);
    if (watched === undefined) return undefined;
    const refuted = watched.suspected ? this.#change(subject, watched, now, 'trusted') : undefined;
    watched.accrual.heard(this.#clock.own(now));
    watched.suspected = false;
    return refuted;
  }

  /** Records the event loop delay in ms that a subject has reported. A subject that is short of CPU is late, not gone. */
  admitted(subject: Subject, lateness: Millis): void {
    const watched = this.#watched.get(subject);
    if (watched !== undefined) watched.ownLateness = lateness;
  }

  /** Returns the subjects that have become suspected. Call it every `checkEvery`, or at the time given to `expect`. */
  check(now: Millis): readonly Change<Subject>[] {
    const ownLateness = this.#clock.tick(now);
    if (ownLateness > 0) this.#lenience.add(Math.min(LENIENCE_MAX_PAUSES * this.#options.acceptablePause, ownLateness), now);
    const late: [Subject, Watched][] = [];
    for (const [subject, watched] of this.#watched) if (this.#isLate(watched, now)) late.push([subject, watched]);
    if (this.#doubtsItself(late.length, now)) return [];
    return late.flatMap(([subject, watched]) => {
      if (watched.suspected) return [];
      watched.suspected = true;
      return [this.#change(subject, watched, now, 'suspected')];
    });
  }

  /** Announces the time of the next `check`, which does not count as late before then. It must not be after `quietUntil`. */
  expect(at: Millis): void {
    this.#clock.expect(at);
  }

  /**
   * Returns the time before which no subject can become suspected. A result at or before `now` means that any may be.
   * @param most the caller has no use for a later time than this
   */
  quietUntil(now: Millis, most: Millis = Number.POSITIVE_INFINITY): Millis {
    const lost = now - this.#clock.own(now);
    let until = most - lost;
    for (const { accrual, suspected } of this.#watched.values()) {
      // Nearly always the acceptable pause alone reaches beyond the time that matters.
      if (!suspected && (this.#deviations < 0 || accrual.expectedBy < until))
        until = Math.min(until, accrual.reachedAt(this.#deviations));
    }
    return until + lost;
  }

  /** Returns 0 for a subject that is not watched. */
  phi(subject: Subject, now: Millis): number {
    const watched = this.#watched.get(subject);
    return watched === undefined ? 0 : this.#phiOf(watched, now);
  }

  isSuspected(subject: Subject): boolean {
    return this.#watched.get(subject)?.suspected ?? false;
  }

  /** The observer's own time, in ms: it stands still while the observer does not run, and never jumps. */
  ownTime(now: Millis): Millis {
    return this.#clock.own(now);
  }

  /** Returns the observer's own recent lateness in ms, which fades over time. */
  ownLateness(now: Millis): Millis {
    return this.#clock.recentLateness(now);
  }

  /**
   * One silent subject is probably at fault itself. If several fall silent at once, the fault is more likely here, until it has
   * lasted.
   */
  #doubtsItself(late: number, now: Millis): boolean {
    const all = late === this.#watched.size && late > 1;
    if (!all) {
      this.#allLateSince = undefined;
      return false;
    }
    const own = this.#clock.own(now);
    this.#allLateSince ??= own;
    return own - this.#allLateSince < this.#options.selfDoubt;
  }

  readonly #isLate = (watched: Watched, now: Millis): boolean => {
    const { acceptablePause, threshold } = this.#options;
    // No subject is late before that time. Nearly every check ends here, which avoids the costly tail of the distribution.
    if (threshold > PHI_ON_TIME && watched.accrual.silence(this.#clock.own(now)) <= acceptablePause) return false;
    return this.#phiOf(watched, now) >= threshold;
  };

  #phiOf({ accrual, ownLateness }: Watched, now: Millis): number {
    const { acceptablePause } = this.#options;
    const own = this.#lenience.value(now);
    const admitted = Math.min(ADMITTED_MAX_PAUSES * acceptablePause, ownLateness);
    return accrual.phi(this.#clock.own(now), own + admitted);
  }

  #change(subject: Subject, watched: Watched, now: Millis, to: Change<Subject>['to']): Change<Subject> {
    return { subject, to, phi: this.#phiOf(watched, now), silence: watched.accrual.silence(this.#clock.own(now)) };
  }
}
