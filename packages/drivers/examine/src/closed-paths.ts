// Reads which destinations a proxy of this host cannot connect to.
import { type Millis, readJson } from '@reknit/base';
import { steadyStamp } from '@reknit/diagnosis';
import { noticesOfPaths, type ProxyFacts } from '@reknit/diagnosis/causes';
import { readText } from '@reknit/linux';
import type { SubjectNotice } from '@reknit/model';
import { type ClosedPaths, SERIES_GAP_MS } from '@reknit/proxy';
import type { Clock } from '@reknit/runtime';
import * as v from 'valibot';

/** A restart or a failover is over by then, or has been reported by its own host. */
const CLOSED_FOR_MS: Millis = 8000;
/** A proxy that runs writes the file more often while a path is closed. */
const FRESH_MS: Millis = 15_000;
const PATHS_MAX = 8;
/** Each report and each look at the health asks for the notices, which is far more often. */
const READ_EVERY_MS: Millis = 2000;

const PATH = { address: v.string(), error: v.string(), since: v.number(), routeOf: v.optional(v.string()) };
const FILE: v.GenericSchema<unknown, ClosedPaths> = v.object({
  at: v.number(),
  closed: v.array(v.object(PATH)),
  flapping: v.optional(v.array(v.object({ ...PATH, count: v.number(), lastAt: v.number() }))),
});

/** Its times are stamps. */
export function closedPathsIn(file: string, clock: Pick<Clock, 'now' | 'wall'>): ProxyFacts {
  const read = readJson(FILE, () => readText(file));
  const now = clock.wall();
  if (read === undefined) return { closed: [] };
  const skewMs = now - steadyStamp(clock)();
  const flapping = (read.flapping ?? []).filter(({ lastAt }) => Math.abs(now - lastAt) < SERIES_GAP_MS);
  const lasting = (Math.abs(now - read.at) > FRESH_MS ? [] : read.closed).filter(
    ({ address, since }) => read.at - since >= CLOSED_FOR_MS && !flapping.some((each) => each.address === address),
  );
  const closed = [...lasting, ...flapping]
    .slice(0, PATHS_MAX)
    .map((each) => ({ ...each, since: Math.round(each.since - skewMs) }));
  return { closed };
}

export class PathNotices {
  readonly #clock: Clock;
  readonly #last: Map<string, { readonly at: Millis; readonly notices: readonly SubjectNotice[] }> = new Map();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  of(subject: string, file: string): readonly SubjectNotice[] {
    const [at, last] = [this.#clock.now(), this.#last.get(subject)];
    if (last !== undefined && at - last.at < READ_EVERY_MS) return last.notices;
    const notices = noticesOfPaths(subject, closedPathsIn(file, this.#clock));
    this.#last.set(subject, { at, notices });
    return notices;
  }
}
