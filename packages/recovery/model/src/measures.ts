// What a driver has seen of one instance in a span of time, for the comparison after a change. Times are stamps, and no text holds a secret.
import type { Millis } from '@reknit/base';

export interface MeasuredAnswer {
  readonly at: number;
  readonly tookMs: Millis;
  /** Only an HTTP answer has it. */
  readonly status?: number | undefined;
}

export interface MeasuredError {
  /** It is the same for all messages of one template, also in another release. */
  readonly key: string;
  readonly name: string;
  readonly line: string;
  readonly isTrace: boolean;
  /** Each reading of the log that has found it, oldest first. It was written between `from` and `at`. */
  readonly readings: readonly { readonly from: number; readonly at: number; readonly count: number }[];
}

export interface Measures {
  /** `never` is for a database, a job or a proxy, which may still make its callers worse. `off` is what `rollout.compare` asks for. */
  readonly comparison: 'on' | 'off' | 'never';
  /** When its present process was first well. */
  readonly readyAt: number | undefined;
  /** For how much of the span it was well. */
  readonly wellMs: Millis;
  /** The latest good answers of each probe, oldest first, by a key that changes with what is asked. */
  readonly probes: Readonly<Record<string, readonly MeasuredAnswer[]>>;
  readonly errors: readonly MeasuredError[];
  /** When the log was last read. */
  readonly readAt: number;
  /** The last answer of its first probe beside the usual one, whatever the span. */
  readonly latency: { readonly nowMs: Millis; readonly usualMs: Millis } | undefined;
  /** The host's load average for each processor, now. */
  readonly load: number;
}
