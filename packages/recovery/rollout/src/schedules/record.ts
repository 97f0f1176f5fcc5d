// The record of one scheduled job. A host changes it by compare-and-set, and starts a run only after it has written that run into it.
import type { Millis } from '@reknit/base';
import type { Said } from '@reknit/base/codes';
import type { EndedRun, NextDue, ScheduledRun } from '@reknit/model';

/** The times after `from`, up to and including `until`. */
type Span = Readonly<Record<'from' | 'until', number>>;

export interface Claim {
  readonly run: ScheduledRun;
  /** Names the process of the agent that may start it. A later agent of that host can only look for it. */
  readonly agent: string;
  /** Its host raises this to show that it lives. */
  readonly renewals: number;
  /** Its host kills it this long after the last renewal, and no other run starts until then. */
  readonly holdMs: Millis;
  readonly isLost?: true | undefined;
}

export interface ScheduleRecord {
  readonly format: 1;
  /** It rises with each change but a renewal. */
  readonly sequence: number;
  /** The due times in these have had their run. One mark would not do, because a clock that was ahead would leave it in the future. */
  readonly served: readonly Span[];
  /** Each due time up to this one is served, or was reported as missed. */
  readonly settledUntil: number;
  readonly claim?: Claim | undefined;
  readonly last?: EndedRun | undefined;
  readonly succeededAt?: number | undefined;
  /** The last run is to be repeated. */
  readonly repeats?: true | undefined;
  /** It stays until a run has succeeded and a page has told of it, so a quick success hides no failure. */
  readonly problem?:
    | { readonly reason: Said; readonly isMiss?: true | undefined; readonly isOver?: true | undefined }
    | undefined;
}

export const BLANK_RECORD: ScheduleRecord = { format: 1, sequence: 0, served: [], settledUntil: 0 };

/** Each outage and each jump of the clock adds a span. The oldest two are joined, which can only prevent a run. */
const SPANS_MAX = 16;

export function isRecord(value: unknown): value is ScheduleRecord {
  const { format, sequence, served, settledUntil } = Object(value);
  return format === 1 && Number.isFinite(sequence) && Number.isFinite(settledUntil) && Array.isArray(served);
}

export const spanAt = ({ served }: ScheduleRecord, at: number): Span | undefined =>
  served.find(({ from, until }) => from < at && at <= until);

/** Returns the first due time after this moment that has had no run. */
export function firstUnserved(record: ScheduleRecord, nextDue: NextDue, after: number): number {
  let due = nextDue(after);
  for (let span = spanAt(record, due); span !== undefined; span = spanAt(record, due)) due = nextDue(span.until);
  return due;
}

export function joinSpans(spans: readonly Span[]): readonly Span[] {
  const all: Span[] = [];
  for (const span of spans.toSorted((left, right) => left.from - right.from)) {
    const last = all.at(-1);
    if (last === undefined || span.from > last.until) all.push(span);
    else all[all.length - 1] = { from: last.from, until: Math.max(last.until, span.until) };
  }
  const excess = all.length - SPANS_MAX;
  return excess > 0 ? [{ from: all[0]!.from, until: all[excess]!.until }, ...all.slice(excess + 1)] : all;
}

/**
 * Adds what a host knows and the store does not: the job has run without the store so far, or the store was restored from a backup.
 * Only the store knows who may run the job now.
 */
export function joinRecords(stored: ScheduleRecord, own: ScheduleRecord): ScheduleRecord {
  const newer = own.sequence > stored.sequence ? own : stored;
  return { ...newer, sequence: newer.sequence + 1, served: joinSpans([...stored.served, ...own.served]), claim: stored.claim };
}
