// The messages to and from the worker thread for regular expressions.
import type { LogQuestion, TailPosition } from '@reknit/diagnosis';
import type { Matching } from './bounded-matching.js';

export interface TextTask {
  readonly kind: 'text';
  readonly pattern: string;
  readonly text: string;
}

export interface LogTask extends LogQuestion {
  readonly kind: 'log';
  /** Identifies the reader, which the thread keeps between tasks. `from` is used only if the thread has no such reader. */
  readonly log: number;
}

export type Task = TextTask | LogTask | { readonly kind: 'close'; readonly log: number };

export interface LogMatching extends Matching {
  readonly skippedBytes: number;
  /** This is undefined while there is no file. */
  readonly position: TailPosition | undefined;
}

export type Answer = Matching | LogMatching;
