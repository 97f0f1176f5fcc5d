// Makes the facts of a timer's job from its properties, those of its timers, and its past runs.
import type { JobRun } from './job-runs.js';
import type { JobFailure, JobTimer, JobUnderWay, ServiceState, TimedJob } from './owner.js';
import { type Properties, textOf, typeOf, wordsOf } from './systemctl.js';
import { triggeredAtMs } from './timers.js';
import type { EnabledUnits } from './unit-purpose.js';

/** `Restart=on-failure` is there for a failure that passes, so the first attempts count as one run. */
const RETRIES_MAX = 2;

/** systemd forgets a stopped timer that no loaded unit wants. Its name then is the only link to its job. */
export function timersOf(unit: Properties, enabled: EnabledUnits): readonly string[] {
  const id = textOf(unit, 'Id');
  if (typeOf(id) !== 'service') return [];
  const loaded = wordsOf(unit, 'TriggeredBy').filter((other) => typeOf(other) === 'timer');
  const namesake = id.replace(/\.service$/, '.timer');
  return [...new Set([...loaded, ...(enabled.has(namesake) ? [namesake] : [])])];
}

/** A timer may also delay the start of a daemon, or make sure that it runs. */
export function isJob(unit: Properties, timers: readonly JobTimer[], enabled: EnabledUnits): boolean {
  if (textOf(unit, 'Type') === 'oneshot') return timers.length > 0;
  const isDaemon = enabled.has(textOf(unit, 'Id')) || ['always', 'on-success'].includes(textOf(unit, 'Restart'));
  return !isDaemon && timers.some(({ repeats }) => repeats);
}

export interface JobSources {
  readonly unit: Properties;
  readonly timers: readonly JobTimer[];
  readonly timerUnits: readonly Properties[];
  /** The journal has a line of this boot about it. */
  readonly isOnRecord: boolean;
  runs(): Promise<readonly JobRun[]>;
  periodMs(): Promise<number | undefined>;
}

export async function timedJobOf(state: ServiceState, sources: JobSources): Promise<TimedJob> {
  const [underWay, failure] = [await underWayOf(state, sources), await failureOf(state, sources)];
  return {
    timers: sources.timers,
    staysActive: state.phase === 'finished',
    ...(underWay && { underWay }),
    ...(failure && { failure }),
  };
}

async function underWayOf({ phase, job }: ServiceState, sources: JobSources): Promise<JobUnderWay | undefined> {
  const { unit, timerUnits } = sources;
  const isQueued = phase === 'down';
  if (phase === 'finished' || (isQueued && job !== 'start')) return undefined;
  const [sinceMs] = isQueued
    ? timerUnits.flatMap((timer) => triggeredAtMs(timer) ?? [])
    : [Number(textOf(unit, 'InactiveExitTimestampMonotonic')) / 1000];
  if (sinceMs === undefined) return undefined;
  const pastMs = (await sources.runs()).flatMap(({ hasFailed, tookMs }) => (hasFailed || tookMs === undefined ? [] : tookMs));
  return { sinceMs, isQueued, pastMs, periodMs: await sources.periodMs(), mayBeDaemon: textOf(unit, 'Type') !== 'oneshot' };
}

async function failureOf(state: ServiceState, sources: JobSources): Promise<JobFailure | undefined> {
  const { phase, end, invocation, since: at = 0, restarts } = state;
  // `reset-failed` takes the detail away, and so dismisses the failure.
  const hasFailed = end?.reason === 'failure' && end.detail !== undefined;
  if (hasFailed && (phase === 'down' || restarts >= RETRIES_MAX)) return { end, at, invocation: invocation ?? `at ${at}` };
  // systemd forgets a failure at the next start, and at a reboot.
  if (phase === 'finished' || (phase === 'down' && (sources.isOnRecord || invocation !== undefined))) return undefined;
  const last = (await sources.runs()).at(-1);
  if (last?.hasFailed !== true) return undefined;
  const { exit, startedAt, endedAt } = last;
  return {
    end: { reason: 'failure', isOutOfMemory: false, ...(exit && { exit }), ...(startedAt !== undefined && { startedAt }) },
    at: endedAt,
    invocation: last.invocation ?? `at ${endedAt}`,
    isOfJournal: true,
  };
}
