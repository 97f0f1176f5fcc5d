import type { Millis } from '@reknit/base';

/** The fencing watchdog outlives the agent, and ends the subjects that it holds unless its deadline is renewed in time. */
export interface FencingWatchdog {
  /**
   * Replaces the list of subjects that it holds. If this throws, the last list and deadline stay in force.
   * @param until the deadline on the runtime's monotonic clock
   */
  hold(subjects: readonly string[], until: Millis): void;
  /** Prepares for `hold`, so that it also works once the disk is full. */
  reserve?(): void;
  /** Call this when the agent shuts down and no other host will take its subjects. */
  release(): void;
}
