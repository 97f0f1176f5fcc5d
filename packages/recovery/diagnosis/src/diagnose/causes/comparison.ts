// Compares a program with itself before a change. A new release may pass its probes and still be much worse. It is pure, and its
// state is plain data, so the next agent can go on with it.
//
// A finding is weak at first, and is derived anew from each sample. Once it has lasted, only evidence of the contrary ends it.
import type { Millis } from '@reknit/base';
import { type Said, say } from '@reknit/base/codes';
import type { MeasuredAnswer, MeasuredError, Measures } from '@reknit/model';
import { formatSeconds } from '@reknit/model';
import { describeSpan } from './cause-entry.js';

/** What gets worse later than this is not blamed on a change. The time before it is as long. */
export const COMPARED_FOR_MS: Millis = 10 * 60_000;
/** Caches and compilers have warmed up by then, and clients have reconnected. */
const LASTING_MS: Millis = 30_000;
/** A shorter life shows too little of what is usual. */
const BASELINE_MS_MIN: Millis = 5000;
/** `beyondHost` is how much more it must have slowed down than the rest of its host. Below `noiseMs` a ratio means nothing. */
const SLOWER = { factor: 10, msMin: 1000, beyondHost: 3, noiseMs: 20 };
/** The first reading of the log after a start may hold the last lines of the previous process. */
const ERRORS = { factor: 5, countMin: 3, windowMs: 120_000, overlapMs: 1500 };
/** Exits that come closer together than `spanMsMin` are one stumble. */
const EXITS = { factor: 3, weightMin: 2, spanMsMin: 10_000, quietMsMin: 60_000 };
/** Errors and exits have stopped after this many of their usual pauses. */
const QUIET = { pauses: 3, msMin: 3000, msMax: 60_000 };
/** A weak finding that was seen this shortly before a disturbance has not ended, but was interrupted. */
const INTERRUPTED_MS: Millis = 10_000;

export interface WeighedExit {
  readonly at: number;
  readonly weight: number;
}

export interface Baseline {
  readonly spanMs: Millis;
  readonly probes: Readonly<Record<string, Omit<MeasuredAnswer, 'at'>>>;
  /** The count of each error. */
  readonly errors: Readonly<Record<string, number>>;
  readonly exits: number;
  readonly load: number;
}

export interface Finding<Change> {
  /** The change after which it has begun. */
  readonly change: Change;
  readonly since: number;
  readonly isLasting: boolean;
  /** It has both figures. */
  readonly summary: Said;
  /** Only an error has it. */
  readonly line?: string | undefined;
  /** Errors and exits have ended after this long without one. */
  readonly quietMs?: Millis | undefined;
}

/** What is left of a weak finding while a further change makes it begin again. */
interface Suspicion<Change> {
  readonly change: Change;
  /** When it was last seen, or could not be seen. */
  readonly at: number;
}

export interface Comparison<Change> {
  readonly change: Change;
  readonly baseline: Baseline;
  /** After this nothing new is looked for. */
  readonly endsAt: number;
  /** What is worse, by signal. */
  readonly findings: Readonly<Record<string, Finding<Change>>>;
  readonly suspicions?: Readonly<Record<string, Suspicion<Change>>> | undefined;
  /** When the host was last so busy that it explained a slow probe. */
  readonly excusedAt?: number | undefined;
}

export interface Sample {
  readonly at: number;
  /** Nothing earlier counts: the change was under way, something that it calls was away, or this agent did not run. */
  readonly settledAt: number;
  readonly measures: Measures;
  readonly exits: readonly WeighedExit[];
  /** The latencies of the programs on its host that the change has not touched. */
  readonly unchanged: () => readonly NonNullable<Measures['latency']>[];
}

type Evidence = Omit<Finding<never>, 'change'>;
type Verdict = Evidence | 'fine' | 'unknown';

const sum = (values: readonly number[]): number => values.reduce((total, each) => total + each, 0);
const lowerMedian = (values: readonly number[]): number | undefined => values.toSorted((a, b) => a - b)[(values.length - 1) >> 1];
const countOf = ({ readings }: Pick<MeasuredError, 'readings'>): number => sum(readings.map(({ count }) => count));
const weightOf = (exits: readonly WeighedExit[]): number => sum(exits.map(({ weight }) => weight));
const classOf = (status = 0): number => Math.floor(status / 100);
const slowdownOf = (nowMs: Millis, usualMs: Millis): number => nowMs / Math.max(usualMs, SLOWER.noiseMs);
const millis = (ms: Millis): string => (ms < 1000 ? `${Math.ceil(ms)} ms` : formatSeconds(ms));

/** Returns undefined if it has not been well for long enough. */
export function baselineOf({ wellMs, probes, errors, load }: Measures, exits: readonly WeighedExit[]): Baseline | undefined {
  if (wellMs < BASELINE_MS_MIN) return undefined;
  const usual = (answers: readonly MeasuredAnswer[]): Baseline['probes'][string] => ({
    tookMs: lowerMedian(answers.map(({ tookMs }) => tookMs))!,
    status: Math.max(...answers.map(({ status = 0 }) => status)),
  });
  const asked = Object.entries(probes).filter(([, answers]) => answers.length > 0);
  return {
    spanMs: wellMs,
    probes: Object.fromEntries(asked.map(([key, answers]) => [key, usual(answers)])),
    errors: Object.fromEntries(errors.map((error) => [error.key, countOf(error)])),
    exits: weightOf(exits),
    load,
  };
}

/** One that has found something goes on for as long as that lasts. */
export const isOver = ({ findings, endsAt }: Comparison<unknown>, at: number): boolean =>
  at > endsAt && Object.keys(findings).length === 0;

/** Returns the finding to tell: the oldest of those that have lasted. */
export const worstOf = <Change>({ findings }: Comparison<Change>): Finding<Change> | undefined =>
  Object.values(findings).sort((a, b) => Number(b.isLasting) - Number(a.isLasting) || a.since - b.since)[0];

/** The time in which it seemed worse is no measure for a change at `at`. */
export const isSuspected = ({ findings, suspicions = {} }: Comparison<unknown>, at: number): boolean =>
  Object.keys(findings).length > 0 || Object.values(suspicions).some((each) => at - each.at <= INTERRUPTED_MS);

function suspicionsAt<Change>({ suspicions = {} }: Comparison<Change>, sample: Sample): Record<string, Suspicion<Change>> {
  const standing = Object.entries(suspicions).filter(
    ([, { at }]) => sample.settledAt - at <= INTERRUPTED_MS && sample.at - at <= ERRORS.windowMs,
  );
  return Object.fromEntries(standing.map(([signal, each]) => [signal, { ...each, at: Math.max(each.at, sample.settledAt) }]));
}

export function withSample<Change>(before: Comparison<Change>, sample: Sample): Comparison<Change> {
  const comparison = isHostToBlame(before, sample) ? { ...before, excusedAt: sample.at } : before;
  const findings: Record<string, Finding<Change>> = {};
  const suspicions = suspicionsAt(comparison, sample);
  for (const signal of new Set([...Object.keys(comparison.findings), ...signalsIn(sample.measures)])) {
    const known = comparison.findings[signal]?.isLasting ? comparison.findings[signal] : undefined;
    const verdict = judge(signal, comparison, sample, known);
    if (verdict === 'fine') delete suspicions[signal];
    else if (verdict === 'unknown') {
      if (known !== undefined) findings[signal] = known;
    } else if (known !== undefined) findings[signal] = { ...known, ...verdict, since: known.since, isLasting: true };
    else if (verdict.since <= comparison.endsAt) {
      const { change } = suspicions[signal] ?? comparison;
      findings[signal] = { change, ...verdict };
      suspicions[signal] = { change, at: sample.at };
    }
  }
  return { ...comparison, findings, suspicions };
}

/** An error with a stack trace says more than one without. */
const signalsIn = ({ probes, errors }: Measures): readonly string[] => [
  ...Object.keys(probes).flatMap((key) => [`status ${key}`, `time ${key}`]),
  ...errors.toSorted((a, b) => Number(b.isTrace) - Number(a.isTrace)).map(({ key }) => `error ${key}`),
  'exits',
];

function judge(signal: string, { baseline, excusedAt = 0 }: Comparison<unknown>, sample: Sample, known?: Evidence): Verdict {
  const [kind, key = ''] = signal.split(' ');
  if (kind === 'exits') return ofExits(baseline, sample, known);
  if (kind === 'error') return ofError(key, baseline, sample, known);
  const [usual, answers] = [baseline.probes[key], sample.measures.probes[key]];
  if (usual === undefined || answers === undefined) return 'fine';
  // A host that becomes busy does not cure what was slow before.
  const from = Math.max(sample.settledAt, kind === 'time' && known === undefined ? excusedAt : 0);
  const recent = answers.filter(({ at }) => at > from);
  const isWorse = ({ tookMs, status }: MeasuredAnswer): boolean =>
    kind === 'time' ? isMuchSlower(tookMs, usual.tookMs) : classOf(status) > classOf(usual.status);
  const series = recent.slice(recent.findLastIndex((each) => !isWorse(each)) + 1);
  // A single answer proves nothing, either way.
  if (series.length < 2) return recent.length >= 2 && !recent.slice(-2).some(isWorse) ? 'fine' : 'unknown';
  const since = series[0]!.at;
  const summary =
    kind === 'time'
      ? say('notice.slower', { now: millis(lowerMedian(series.map(({ tookMs }) => tookMs))!), before: millis(usual.tookMs) })
      : say('notice.other-status', { now: series.at(-1)!.status, before: usual.status });
  return { since, isLasting: series.length > 2 && sample.at - since >= LASTING_MS, summary };
}

const isMuchSlower = (ms: Millis, usualMs: Millis): boolean => ms >= Math.max(SLOWER.msMin, SLOWER.factor * usualMs);

/** Work slows down with the load, and the unchanged programs also show what the load does not, such as a slow disk. */
function isHostToBlame({ baseline }: Comparison<unknown>, { measures, unchanged }: Sample): boolean {
  const slowdowns = Object.entries(baseline.probes).flatMap(([key, usual]) => {
    const { tookMs = 0 } = measures.probes[key]?.at(-1) ?? {};
    return isMuchSlower(tookMs, usual.tookMs) ? slowdownOf(tookMs, usual.tookMs) : [];
  });
  if (slowdowns.length === 0) return false;
  const ofOthers = lowerMedian(unchanged().map(({ nowMs, usualMs }) => slowdownOf(nowMs, usualMs))) ?? 1;
  const ofLoad = measures.load / Math.max(1, baseline.load);
  return Math.max(...slowdowns) < SLOWER.beyondHost * Math.max(ofOthers, ofLoad);
}

function ofError(key: string, baseline: Baseline, { at, settledAt, measures }: Sample, known?: Evidence): Verdict {
  const { readyAt = at, readAt } = measures;
  const start = Math.max(Math.max(settledAt, readyAt) + ERRORS.overlapMs, at - ERRORS.windowMs);
  const error = measures.errors.find((each) => each.key === key);
  const readings = error?.readings.filter(({ from }) => from >= start) ?? [];
  const [first, last] = [readings[0], readings.at(-1)];
  const hasStopped = (quietMs: Millis): boolean => readAt - (last?.at ?? start) > quietMs;
  if (known !== undefined && hasStopped(known.quietMs ?? 0)) return 'fine';
  const count = countOf({ readings });
  if (error === undefined || first === undefined || last === undefined || first === last || count < ERRORS.countMin)
    return 'unknown';
  const spanMs = last.at - first.at;
  const pauseMsMax = Math.max(...readings.slice(1).map((each, index) => each.at - readings[index]!.at));
  const usualPerMs = (baseline.errors[key] ?? 0) / baseline.spanMs;
  if ((count - first.count) / spanMs < ERRORS.factor * usualPerMs) return 'fine';
  const quietMs = Math.min(QUIET.msMax, Math.max(QUIET.msMin, QUIET.pauses * pauseMsMax));
  // An error that is this rare may just not have happened in the time before.
  if (pauseMsMax >= baseline.spanMs || hasStopped(quietMs)) return 'unknown';
  const shownMs = last.at - first.from;
  const figures = { count: Math.round(count), span: describeSpan(shownMs), before: Math.round(usualPerMs * shownMs) };
  return {
    since: first.at,
    // Two bursts, such as the reconnections after two restarts, are no error that goes on.
    isLasting: spanMs >= LASTING_MS && pauseMsMax < 0.6 * spanMs,
    summary: say('notice.new-error', { error: error.name, ...figures }),
    line: error.line,
    // The log of a young process is read more often than it will be later.
    quietMs: Math.max(quietMs, known?.quietMs ?? 0),
  };
}

function ofExits(baseline: Baseline, { at, settledAt, exits: all }: Sample, known?: Evidence): Verdict {
  const exits = all.filter((each) => each.at > Math.max(settledAt, at - COMPARED_FOR_MS));
  const [first, last] = [exits[0], exits.at(-1)];
  if (known !== undefined && at - (last?.at ?? settledAt) > (known.quietMs ?? 0)) return 'fine';
  if (first === undefined || last === undefined || weightOf(exits) < EXITS.weightMin) return 'unknown';
  const [spanMs, shownMs] = [last.at - first.at, Math.min(COMPARED_FOR_MS, at - settledAt)];
  const before = (baseline.exits * shownMs) / baseline.spanMs;
  if (weightOf(exits) < EXITS.factor * before) return 'fine';
  const quietMs = Math.min(COMPARED_FOR_MS, Math.max(EXITS.quietMsMin, (QUIET.pauses * spanMs) / (exits.length - 1)));
  if (at - last.at > quietMs) return 'fine';
  return {
    since: first.at,
    isLasting: spanMs >= EXITS.spanMsMin && at - first.at >= LASTING_MS,
    summary: say('notice.more-exits', { count: exits.length, span: describeSpan(shownMs), before: Math.round(before) }),
    quietMs,
  };
}
