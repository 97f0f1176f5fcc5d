// A fault that heals itself again and again is one incident. These limits say when single failures become such a series.
import type { Millis } from '@reknit/base';
import type { Name } from './report-fields.js';

/** Failures belong together within this time, and their series is over once it has passed without another one. */
const SERIES_MS: Millis = 600_000;
/** Reports and records carry the list, and a higher count changes no decision. */
const FAILURES_MAX = 32;

/** Every outage of a primary ends the sessions of all clients. */
export const OUTAGES_MIN = 2;
/** A host that is only busy may miss its reports too, so it takes one more. */
export const DROPOUTS_MIN = 3;

export interface Series {
  readonly count: number;
  /** The time from the first failure to the last, and since then. */
  readonly spanMs: Millis;
  readonly agoMs: Millis;
}

/** How often one agent has stopped hearing another host, without a stop or a maintenance to explain that. Its own name stands for all others at once. */
export interface Dropouts extends Series {
  readonly host: Name;
}

interface Failure {
  readonly at: number;
}

/** A clock may have been set back, so a failure far in the future is as void as an old one. */
const isNear = ({ at }: Failure, now: number): boolean => Math.abs(now - at) < SERIES_MS;

export const withFailure = <Each extends Failure>(earlier: readonly Each[], next: Each): readonly Each[] =>
  [...earlier.filter((each) => isNear(each, next.at)), next].slice(-FAILURES_MAX);

/** Returns undefined if there is no series, or if it is over. */
export function seriesOf(failures: readonly Failure[], now: number): Series | undefined {
  const [first, last] = [failures[0], failures.at(-1)];
  if (first === undefined || last === undefined || !isNear(last, now)) return undefined;
  return { count: failures.length, spanMs: Math.round(Math.abs(last.at - first.at)), agoMs: Math.round(Math.abs(now - last.at)) };
}

/** Returns a series from a report of that age as it is now, or nothing if it is over by now. */
export const olderBy = <Each extends Series>(series: Each, ageMs: Millis): readonly Each[] =>
  series.agoMs + ageMs < SERIES_MS ? [{ ...series, agoMs: series.agoMs + ageMs }] : [];
