// What the examiner needs to know of an instance. Its driver keeps this up to date.
import type { TailPosition } from '@reknit/diagnosis';
import type { ProcessComponent } from '@reknit/kinds';
import type { ProcessInstance } from '@reknit/launch';

export interface ExaminedInstance {
  /** The newest declaration, which the next start will run. */
  readonly changes: { readonly component: ProcessComponent };
  /** The declaration of its current or last incarnation. */
  readonly component: ProcessComponent;
  readonly instance: ProcessInstance;
  /** The variables that this agent gave its latest process, beside its own. */
  variables?: Readonly<Record<string, string>>;
  /** The position at which the current incarnation's output begins. */
  outputFrom: TailPosition | undefined;
  /** The same for the last process of an earlier agent. Detectors do not use it, as they would judge old lines again. */
  readonly earlierOutputFrom?: TailPosition | undefined;
  /** The last incarnation exited with code 0 and left processes behind, as a program does that turns itself into a daemon. */
  hasDaemonised?: boolean;
}

/** What its log has before this position was written by other processes. */
export const ownOutputFrom = (managed: ExaminedInstance): TailPosition | undefined =>
  managed.outputFrom ?? managed.earlierOutputFrom;
