// What a person on call would look up first: the error, the change, the probe, the waiting, and what differs from the healthy time.
// No cause replaces or hides these. The comments on the fields become the descriptions in the schemas of `--json`.
import type { Coded } from '@reknit/base/codes';
import type { OpenSet } from './report-fields.js';

export interface BaseFact extends Coded {
  /**
   * `output` is a warning, or a new line that has none of the words of an error. `difference` compares it with its healthy time.
   * `unchecked` is what the last examination did not get to.
   */
  readonly kind: OpenSet<'error' | 'output' | 'difference' | 'change' | 'probe' | 'waiting' | 'unchecked'>;
  /** The instance at which it was seen. */
  readonly subject: string;
  /** When it was last seen, or when the change was made. */
  readonly at: number;
  /** Reknit's own words, such as how often an error has come. */
  readonly text: string;
  /** What the program has written, without secrets: the lines of an error with its message first, or the body of a failed probe. */
  readonly quote?: readonly string[] | undefined;
  /** The frames of an error, the innermost first. Of those in libraries only the innermost is kept. */
  readonly frames?: readonly string[] | undefined;
  /** The paths of the requests during which an error has come, the most frequent first. Clients have chosen them. */
  readonly requests?: readonly string[] | undefined;
  /** A line of the log is old, a probe passes in its usual time, or a healthy service may differ as much. Such a fact is told last. */
  readonly isCalm?: true | undefined;
  /** It was seen at another instance than the failing one, such as the root of its chain. */
  readonly isElsewhere?: true | undefined;
  /** Whether a program has been worse since this change. It is absent while none is worse. */
  readonly isBlamed?: boolean | undefined;
}

/** Converts the times to another clock. Between hosts they count from the moment of the message, so that no clocks are compared. */
export const shiftedFacts = (facts: readonly BaseFact[] | undefined, byMs: number): readonly BaseFact[] | undefined =>
  facts?.map((fact) => ({ ...fact, at: Math.round(fact.at + byMs) }));
