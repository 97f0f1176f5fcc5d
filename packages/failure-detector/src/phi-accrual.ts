// The phi-accrual detector of Hayashibara, Défago, Yared and Katayama (2004), for one subject. Instead of "dead" it says how
// surprising the silence is: phi = -log10 P(a sign of life comes still later), the intervals being taken as normally distributed
// with the mean and deviation of the last ones. At phi = 3 one silence in a thousand is a false alarm, if they are.
//
// Only gaps long enough for a heartbeat count as samples. A subject under load sends a thousand messages a second; if that were
// learned as its rhythm, it would be suspected as soon as the load ends.
import { assert, type Millis } from '@reknit/base';
import { ArrivalWindow } from './arrival-window.js';
import { log10NormalTail } from './normal-tail.js';

export interface PhiOptions {
  /** The subject gives a sign of life at least this often while it is well, in ms. */
  readonly interval: Millis;
  /** Silence beyond the usual interval that is never held against it: garbage collection, a slow disk, a burst. */
  readonly acceptablePause: Millis;
  /** Floor of the deviation: a rhythm that was perfect so far must not make one late packet a catastrophe. */
  readonly deviationMin: Millis;
  /** The number of intervals that are remembered. With more it learns more slowly and judges more reliably. */
  readonly samplesMax: number;
}

/** A sign of life sooner than this share of the interval after the one before adds nothing about heartbeats. */
const SAMPLE_SHARE_MIN = 0.5;
/** Two outages count as frequent if the time between them is at most this many times the longest sample. */
const FREQUENT_WITHIN_SAMPLES = 6;
/** The first samples, around the promised interval, until there are real ones: Akka's choice. */
const FIRST_SPREAD = 0.25;

export class PhiAccrual {
  readonly #options: PhiOptions;
  readonly #window: ArrivalWindow;
  /** A longer gap is an outage, which must not delay the detection of the next. Frequent ones are a rhythm, and count as this much. */
  readonly #sampleMax: Millis;
  #outageEndedAt: Millis = Number.NEGATIVE_INFINITY;
  #heardAt: Millis;

  /** @param now the time in ms on any monotonic clock, which all calls must share. The silence counts from here. */
  constructor(options: PhiOptions, now: Millis) {
    const { interval, acceptablePause, deviationMin, samplesMax } = options;
    assert(interval > 0 && deviationMin > 0 && acceptablePause >= 0, 'a rhythm has positive times', () => options);
    this.#options = options;
    this.#window = new ArrivalWindow(samplesMax);
    this.#sampleMax = 2 * (interval + acceptablePause);
    this.#heardAt = now;
    this.#window.add(interval * (1 - FIRST_SPREAD));
    this.#window.add(interval * (1 + FIRST_SPREAD));
  }

  heard(now: Millis): void {
    const gap = now - this.#heardAt;
    this.#heardAt = Math.max(this.#heardAt, now);
    if (gap < this.#options.interval * SAMPLE_SHARE_MIN) return;
    const isOutage = gap > this.#sampleMax;
    const isSoonAfterOne = now - gap - this.#outageEndedAt <= FREQUENT_WITHIN_SAMPLES * this.#sampleMax;
    if (!isOutage || isSoonAfterOne) this.#window.add(Math.min(gap, this.#sampleMax));
    if (isOutage) this.#outageEndedAt = now;
  }

  /** @param lenience ms added to the acceptable pause */
  phi(now: Millis, lenience: Millis = 0): number {
    const expected = this.#window.mean + this.#options.acceptablePause + lenience;
    const deviation = Math.max(this.#window.deviation, this.#options.deviationMin);
    return Math.max(0, -log10NormalTail((this.silence(now) - expected) / deviation));
  }

  /** Before this time no silence is suspicious, whatever the rhythm. */
  get expectedBy(): Millis {
    return this.#heardAt + this.#options.acceptablePause;
  }

  /** Returns the time at which the silence lies this many deviations out, if nothing is heard until then. */
  reachedAt(deviations: number): Millis {
    const deviation = Math.max(this.#window.deviation, this.#options.deviationMin);
    return this.#heardAt + this.#window.mean + this.#options.acceptablePause + deviations * deviation;
  }

  /** Returns the time in ms since the last sign of life. */
  silence(now: Millis): Millis {
    return Math.max(0, now - this.#heardAt);
  }
}
