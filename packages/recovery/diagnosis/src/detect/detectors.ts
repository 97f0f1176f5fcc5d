// All detectors of an agent's components. After `watch`, the newest signal of each of a subject's detectors can be read
// at any time, and a listener hears when one turns bad or good.
//
// A new process of a subject begins with no signals. Those of its predecessor are no evidence against it, so the caller
// has to call `watch` again after each start.
import { assert, createRedactor, type KnownSecret, type Millis } from '@reknit/base';
import { isBadSignal, type Signal, signalKey } from '@reknit/model';
import type { Runtime } from '@reknit/runtime';
import { ConcurrencyLimiter } from './concurrency-limiter.js';
import { Detector, roundOf } from './detector.js';
import type { Instruments } from './instruments.js';
import type { OutputLog, RoundContext } from './round.js';
import { SelfWatch } from './self-watch.js';
import type { DetectSpec, ProbeSpec } from './spec.js';
import { steadyStamp } from './stamp.js';

export interface DetectorsOptions {
  readonly runtime: Runtime;
  readonly instruments: Instruments;
  /** Called when a signal turns bad or good again, but not when its first reading is good. */
  readonly onTurn?: (subject: string, signal: Signal) => void;
  /** The number of probes that may run at a time. The default is 16. */
  readonly lanes?: number;
}

export interface Watch {
  readonly specs: readonly DetectSpec[];
  /** The subject's own output. Without it, patterns on the output are never tried. */
  readonly output?: OutputLog;
  /**
   * Values to redact from signals, in addition to anything that looks like a secret. Signals end up in incidents, and
   * those in the store.
   */
  readonly secrets?: readonly KnownSecret[];
  /** It takes the place of `secrets` if those can change while the subject runs. */
  readonly redact?: (text: string) => string;
}

/** One subject has a handful of detectors. A file with more than this is a mistake. */
const DETECTORS_MAX = 64;

/** A program may take a moment to create its log, a rotation removes it briefly, and one scrape may time out. */
const UNREAD_MS_MAX: Millis = 15_000;

interface Unread {
  readonly since: Millis;
  /** It is set once a later round has failed too. */
  readonly problem: string | undefined;
}

interface Watched {
  readonly unread: ReadonlyMap<DetectSpec, Unread>;
  readonly specs: readonly DetectSpec[];
  readonly detectors: readonly Detector[];
  /** The newest signal of each detector, by `signalKey`. */
  readonly newest: ReadonlyMap<string, Signal>;
  readonly goodAt: ReadonlyMap<ProbeSpec, Millis | undefined>;
}

export class Detectors {
  readonly #options: DetectorsOptions;
  readonly #context: Omit<RoundContext, 'warn' | 'redact' | 'noteInput'>;
  readonly #subjects: Map<string, Watched> = new Map();

  constructor(options: DetectorsOptions) {
    const { runtime, instruments, lanes } = options;
    const { clock } = runtime;
    this.#options = options;
    const stamp = steadyStamp(clock);
    this.#context = { clock, instruments, lanes: new ConcurrencyLimiter(lanes), stamp, self: new SelfWatch(clock) };
  }

  /** Begins anew with a subject: its earlier signals are forgotten. */
  watch(subject: string, { specs, output, secrets = [], redact }: Watch): void {
    assert(specs.length <= DETECTORS_MAX, 'a component has a handful of detectors', () => specs.length);
    this.unwatch(subject);
    if (specs.length === 0) return;
    const warn = (text: string): void => this.#options.runtime.log.log('warn', text, { subject });
    const context = { ...this.#context, warn, redact: redact ?? createRedactor(secrets) };
    const newest = new Map<string, Signal>();
    const goodAt = new Map<ProbeSpec, Millis | undefined>();
    const unread = new Map<DetectSpec, Unread>();
    const detectors = specs.map((spec, at) => {
      const noteInput = (why: string | undefined): void => {
        if (why === undefined) return void unread.delete(spec);
        const now = context.clock.now();
        const { since = now, problem } = unread.get(spec) ?? {};
        unread.set(spec, { since, problem: problem ?? (now - since < UNREAD_MS_MAX ? undefined : context.redact(why)) });
      };
      const round = roundOf(spec, { noteInput, ...context }, output);
      return new Detector(round, context.clock, (round.everyMs * at) / specs.length, (signal) => {
        if (spec.kind === 'probe' && signal.kind === 'probe')
          goodAt.set(spec.probe, signal.outcome === 'good' ? context.clock.now() : undefined);
        const before = newest.get(signalKey(signal));
        newest.set(signalKey(signal), signal);
        if (isBadSignal(signal) !== (before !== undefined && isBadSignal(before))) this.#options.onTurn?.(subject, signal);
      });
    });
    this.#subjects.set(subject, { specs, detectors, newest, goodAt, unread });
  }

  /** Stops the subject's detectors and forgets its signals. */
  unwatch(subject: string): void {
    for (const detector of this.#subjects.get(subject)?.detectors ?? []) detector.end();
    this.#subjects.delete(subject);
  }

  /** Returns the newest signal of each detector, or nothing if the subject is not watched. */
  signals(subject: string): readonly Signal[] {
    return [...(this.#subjects.get(subject)?.newest.values() ?? [])];
  }

  /** Returns why one of its detectors keeps failing to read its input. Such a detector would miss a fault. */
  whyBlind(subject: string): string | undefined {
    for (const { problem } of this.#subjects.get(subject)?.unread.values() ?? []) if (problem !== undefined) return problem;
    return undefined;
  }

  /** Returns the monotonic time of this probe's last answer, or undefined unless that answer was good. */
  goodAt(subject: string, probe: ProbeSpec): Millis | undefined {
    return this.#subjects.get(subject)?.goodAt.get(probe);
  }

  /** Returns the round of this detector that is under way. */
  underWay(subject: string, spec: DetectSpec): Promise<void> | undefined {
    const watched = this.#subjects.get(subject);
    return watched?.detectors[watched.specs.indexOf(spec)]?.underWay;
  }

  /** This observer's own recent lateness in milliseconds, which fades over time. */
  get lateMs(): number {
    return this.#context.self.lateMs;
  }

  end(): void {
    for (const subject of [...this.#subjects.keys()]) this.unwatch(subject);
    this.#context.self.end();
  }
}
