// A stamp is the wall clock at the start of this process, advanced by the monotonic clock. People can read it, and decisions may rest
// on it: setting the wall clock does not move it. It must never be compared with a wall-clock time, or with another host's stamp.
import type { Millis } from '@reknit/base';
import type { Clock } from '@reknit/runtime';

type Clocks = Pick<Clock, 'now' | 'wall'>;

/** All stamps of one clock agree, even if the wall clock is set between the first use of two of them. */
const ORIGINS: WeakMap<Clocks, number> = new WeakMap();
/** A smaller difference comes from reading the two clocks one after the other, not from setting one. */
export const SKEW_MIN_MS: Millis = 1000;

export function steadyStamp(clock: Clocks): () => number {
  const origin = ORIGINS.get(clock) ?? clock.wall() - clock.now();
  ORIGINS.set(clock, origin);
  return () => origin + clock.now();
}

/** How far the wall clock is ahead of the stamp. Add it to show a stamp; subtract it from a wall-clock time that comes from outside. */
export function wallSkew(clock: Clocks): Millis {
  const skew = Math.round(clock.wall() - steadyStamp(clock)());
  return Math.abs(skew) < SKEW_MIN_MS ? 0 : skew;
}
