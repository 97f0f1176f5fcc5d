// Runs one declared detector for one subject: it polls at its interval, judges the result and keeps its newest signal.
// Each kind of detector is a *round*, and this is the loop around it.
//
// A round that takes longer than the interval is followed by the next one at its next due time. Rounds never overlap, and
// missed ones are not made up for.
import { type Millis, unreachable } from '@reknit/base';
import { codeAndValues, say } from '@reknit/base/codes';
import type { ProbeSignal, Signal } from '@reknit/model';
import type { Clock, Timer } from '@reknit/runtime';
import { DiskSpaceJudge } from './disk-space.js';
import { FailureWindow } from './failure-window.js';
import { Hysteresis, type HysteresisOptions } from './hysteresis.js';
import { logRound } from './log-round.js';
import { SERIES_MAX, samplesNamed } from './prometheus-text.js';
import type { OutputLog, Round, RoundContext } from './round.js';
import { SeriesJudge } from './series-judge.js';
import type { DetectSpec } from './spec.js';

/** One good answer between failures is no recovery. Two of them take only seconds. */
const SUCCESSES = 2;
/** Slowness begins and ends only after several answers in a row, so that a program near the limit does not fill the log. */
const SLOWNESS: HysteresisOptions = { failures: 3, successes: 10 };

const SERIES_SUFFIX = /_(?:total|count|sum|bucket)$/;

export function roundOf(spec: DetectSpec, context: RoundContext, output: OutputLog | undefined): Round {
  switch (spec.kind) {
    case 'probe':
      return probeRound(spec, context);
    case 'metric':
      return metricRound(spec, context);
    case 'log':
      return logRound(spec, context, output);
    case 'disk':
      return diskRound(spec, context);
    default:
      return unreachable(spec);
  }
}

function probeRound(spec: Extract<DetectSpec, { kind: 'probe' }>, context: RoundContext): Round {
  const { probe, everyMs, timeoutMs, failures, window, slowMs = Number.POSITIVE_INFINITY } = spec;
  const judge =
    window === undefined
      ? new Hysteresis({ failures, successes: Math.min(failures, SUCCESSES) })
      : new FailureWindow(window, failures);
  const slowness = new Hysteresis(SLOWNESS);
  const onsetAfter = onsetTracker(window === undefined ? 1 : SUCCESSES);
  let lastSlowMs = 0;
  let last = { detail: '', redacted: '' };
  const name = context.redact(probe.name);
  const ask = async (): Promise<Signal | undefined> => {
    const [since, at] = [context.self.now(), context.clock.now()];
    context.self.startWaiting();
    const answer = await context.instruments.ask(probe, timeoutMs);
    const { outcome, detail } = answer;
    context.self.stopWaiting();
    if (outcome === 'silent' && !context.self.wasPresent(since, timeoutMs)) return undefined;
    const tookMs = context.clock.now() - at;
    // Time in which this observer did not run is not held against the subject.
    const waitedMs = Math.min(context.self.now() - since, timeoutMs);
    judge.note(outcome === 'good' ? 'good' : 'bad', Math.max(everyMs, waitedMs));
    if (outcome === 'good') slowness.note(waitedMs > slowMs ? 'bad' : 'good');
    if (outcome === 'good' && waitedMs > slowMs) lastSlowMs = Math.round(tookMs);
    if (detail !== last.detail) last = { detail, redacted: context.redact(detail) };
    const { failing, badInARow } = judge;
    return {
      kind: 'probe',
      name,
      at: context.stamp(),
      outcome,
      detail: last.redacted,
      tookMs,
      failuresInARow: badInARow,
      failing,
      ...(last.redacted === detail && codeAndValues(answer)),
      ...onsetAfter({ outcome, failing }, context.stamp() - tookMs),
      ...(slowness.failing ? { slowMs: lastSlowMs } : {}),
    };
  };
  return { everyMs, run: () => context.lanes.run(ask), end: () => undefined };
}

/** Remembers when the first of a probe's present failures was asked. @param successes the good answers in a row that end them */
function onsetTracker(
  successes: number,
): (answer: Pick<ProbeSignal, 'outcome' | 'failing'>, askedAt: number) => Pick<ProbeSignal, 'since'> {
  const failures = new Hysteresis({ failures: 1, successes });
  let since: number | undefined;
  return ({ outcome, failing }, askedAt) => {
    failures.note(outcome === 'good' ? 'good' : 'bad');
    since = failing || failures.failing ? (since ?? askedAt) : undefined;
    return since === undefined ? {} : { since };
  };
}

function metricRound(spec: Extract<DetectSpec, { kind: 'metric' }>, context: RoundContext): Round {
  const judge = new SeriesJudge(spec.name, spec, context.redact);
  let warned = false;
  const missed = (reason: string, isReadable = false): undefined => {
    judge.missed();
    context.noteInput(isReadable ? undefined : say('detector.no-metric', { metric: spec.metric, reason }).text);
    if (!warned) context.warn(`${spec.name}: no reading of ${spec.metric}: ${reason}`);
    warned = true;
    return undefined;
  };
  const scrape = async (): Promise<Signal | undefined> => {
    const page = await context.instruments.scrape(spec.url, spec.timeoutMs, spec.tls);
    if (page.kind === 'none') return missed(page.detail);
    const { samples, tooMany } = samplesNamed(page.text, spec.metric);
    if (tooMany) return missed(`${spec.url} shows more than ${SERIES_MAX} series of it`);
    const signal = judge.note(samples, context.stamp());
    if (judge.hasSeries) {
      warned = false;
      context.noteInput(undefined);
    } else {
      // A labelled series appears only with its first event, but its metric is announced before that.
      const isKnown = samples.length > 0 || page.text.includes(`# TYPE ${spec.metric.replace(SERIES_SUFFIX, '')}`);
      missed(`${spec.url} shows no such sample`, isKnown);
    }
    return signal;
  };
  return { everyMs: spec.everyMs, run: () => context.lanes.run(scrape), end: () => undefined };
}

function diskRound(spec: Extract<DetectSpec, { kind: 'disk' }>, context: RoundContext): Round {
  const judge = new DiskSpaceJudge(spec);
  const measure = async (): Promise<Signal | undefined> => {
    const room = await context.instruments.room(spec.path);
    context.noteInput(room === undefined ? say('detector.no-disk', { path: spec.path }).text : undefined);
    return room === undefined ? undefined : judge.note(room, context.stamp());
  };
  return { everyMs: spec.everyMs, run: measure, end: () => undefined };
}

/** Runs rounds until it is ended. */
export class Detector {
  readonly #round: Round;
  readonly #clock: Clock;
  readonly #onSignal: (signal: Signal) => void;
  #timer: Timer | undefined;
  #dueAt: Millis;
  #ended = false;
  #underWay: Promise<void> | undefined;

  /** @param firstAfterMs spreads the detectors of one subject over their interval */
  constructor(round: Round, clock: Clock, firstAfterMs: Millis, onSignal: (signal: Signal) => void) {
    this.#round = round;
    this.#clock = clock;
    this.#onSignal = onSignal;
    // Later rounds fall on the same moments as those of other subjects: an idle agent then wakes seldom, and works with warm caches.
    this.#dueAt = Math.round(clock.now() / round.everyMs) * round.everyMs + firstAfterMs;
    this.#timer = clock.after(firstAfterMs, this.#begin);
  }

  /** The round that has begun, or waits for a lane. It resolves once its signal was passed on. */
  get underWay(): Promise<void> | undefined {
    return this.#underWay;
  }

  end(): void {
    this.#ended = true;
    this.#timer?.cancel();
    this.#round.end();
  }

  readonly #begin = (): void => {
    this.#underWay = this.#run();
  };

  async #run(): Promise<void> {
    const signal = await this.#round.run();
    this.#underWay = undefined;
    if (this.#ended) return;
    if (signal !== undefined) this.#onSignal(signal);
    const { everyMs } = this.#round;
    const now = this.#clock.now();
    const missed = Math.max(0, Math.floor((now - this.#dueAt) / everyMs));
    this.#dueAt += (missed + 1) * everyMs;
    this.#timer = this.#clock.after(this.#dueAt - now, this.#begin);
  }
}
