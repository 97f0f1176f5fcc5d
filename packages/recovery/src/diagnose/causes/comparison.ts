// Compares a program with itself before its last orderly restart. A new release may pass its probes and still be much worse.
import type { Millis } from '@reknit/base';
import type { LoggedError } from './facts.js';

/** What gets worse later than this is not blamed on a change. */
export const COMPARED_FOR_MS: Millis = 10 * 60_000;
/** Caches and compilers have warmed up by then, and clients have reconnected. */
const LASTING_MS: Millis = 30_000;
/** A shorter life shows too little of what is usual. */
export const BASELINE_MS_MIN: Millis = 10_000;
const SLOWER = { factor: 10, msMin: 1000 };
const ERRORS_MIN = 3;
/** An error has stopped after this long without it, or after five of its usual pauses. */
const QUIET = { msMin: 3000, msMax: 60_000, pauses: 5 };
/** The first reading of the log after a start may hold the last lines of the previous process. */
const OVERLAP_MS: Millis = 1500;

export interface ProbeSample {
  readonly tookMs: Millis;
  /** The status of an HTTP answer. */
  readonly status?: number | undefined;
}

export interface Baseline {
  /** The moment of the restart. */
  readonly until: number;
  readonly probe: ProbeSample | undefined;
}

export type Regression = { readonly since: number; readonly isLasting: boolean } & (
  | { readonly kind: 'slower'; readonly nowMs: Millis; readonly beforeMs: Millis }
  | { readonly kind: 'status'; readonly now: number; readonly before: number }
  | { readonly kind: 'error'; readonly error: LoggedError }
);

export interface Sample {
  readonly at: number;
  readonly readyAt: number;
  readonly probe: ProbeSample | undefined;
  /** The errors that are new since the baseline. */
  readonly errors: readonly LoggedError[];
  /** Programs that have not changed are slow too. */
  readonly isHostSlow: boolean;
}

export const isMuchSlower = (ms: Millis, usualMs: Millis): boolean => ms >= Math.max(SLOWER.msMin, SLOWER.factor * usualMs);

const classOf = (status: number): number => Math.floor(status / 100);

export class Comparison {
  readonly baseline: Baseline;
  /** What was worse at the last sample. */
  regression: Regression | undefined;
  readonly #since: Map<'slower' | 'status', number> = new Map();

  constructor(baseline: Baseline) {
    this.baseline = baseline;
  }

  /** One that has found something goes on for as long as that lasts. */
  isOver(at: number): boolean {
    return this.regression === undefined && at - this.baseline.until > COMPARED_FOR_MS;
  }

  /** Takes a sample of a process that passes its probes. */
  add(sample: Sample): void {
    const found = [...this.#ofProbe(sample), ...ofErrors(sample)];
    this.regression = found.find(({ isLasting }) => isLasting) ?? found[0];
  }

  #ofProbe({ at, probe, isHostSlow }: Sample): readonly Regression[] {
    const before = this.baseline.probe;
    if (probe === undefined || before === undefined) return [];
    const lasting = (kind: 'slower' | 'status', isWorse: boolean): Pick<Regression, 'since' | 'isLasting'> | undefined => {
      const since = this.#since.get(kind) ?? at;
      if (isWorse) this.#since.set(kind, since);
      else this.#since.delete(kind);
      return isWorse ? { since, isLasting: at - since >= LASTING_MS } : undefined;
    };
    // A host that becomes busy does not cure what was slow before.
    const slow = lasting('slower', isMuchSlower(probe.tookMs, before.tookMs) && (!isHostSlow || this.#since.has('slower')));
    const [now = 0, usual = 0] = [probe.status, before.status];
    const other = lasting('status', usual > 0 && classOf(now) > classOf(usual));
    return [
      ...(slow === undefined ? [] : [{ kind: 'slower', nowMs: probe.tookMs, beforeMs: before.tookMs, ...slow } as const]),
      ...(other === undefined ? [] : [{ kind: 'status', now, before: usual, ...other } as const]),
    ];
  }
}

function ofErrors({ at, readyAt, errors }: Sample): readonly Regression[] {
  const goesOn = ({ count, firstAt, lastAt }: LoggedError): boolean => {
    const quietMs = Math.min(QUIET.msMax, Math.max(QUIET.msMin, (QUIET.pauses * (lastAt - firstAt)) / (count - 1)));
    return count >= ERRORS_MIN && lastAt > Math.max(firstAt, readyAt + OVERLAP_MS) && at - lastAt <= quietMs;
  };
  return errors
    .filter((error) => error.severity !== 'remark' && goesOn(error))
    .toSorted((a, b) => Number(b.severity === 'trace') - Number(a.severity === 'trace'))
    .map((error) => ({ kind: 'error', error, since: error.firstAt, isLasting: error.lastAt - error.firstAt >= LASTING_MS }));
}
