// The types that all kinds of detector share: a round that is repeated at an interval, and the context that it gets.
import type { Millis } from '@reknit/base';
import type { Signal } from '@reknit/model';
import type { Clock } from '@reknit/runtime';
import type { ConcurrencyLimiter } from './concurrency-limiter.js';
import type { Instruments, TailPosition } from './instruments.js';
import type { SelfWatch } from './self-watch.js';

export interface RoundContext {
  readonly clock: Clock;
  readonly instruments: Instruments;
  readonly lanes: ConcurrencyLimiter;
  readonly self: SelfWatch;
  /** Returns the time stamp for a signal, in milliseconds. */
  stamp(): number;
  /** Reports a problem of a detector to a person, once. */
  readonly warn: (text: string) => void;
  /** Says why this detector cannot read its input, or with `undefined` that it can. */
  readonly noteInput: (whyUnread: string | undefined) => void;
  /** Removes secrets from a text before it goes into an incident. */
  readonly redact: (text: string) => string;
}

export interface Round {
  readonly everyMs: Millis;
  /** Returns a new signal, or undefined if this round has found out nothing. Never rejects. */
  run(): Promise<Signal | undefined>;
  end(): void;
}

/** The file with the subject's own output, and the position from which it is relevant. */
export interface OutputLog {
  readonly path: string;
  readonly from: TailPosition | 'end';
}
