import type { Millis } from '@reknit/base';
import type { ProcessIdentity } from '@reknit/runtime';

/** The fencing watchdog outlives the agent, and ends the subjects that it holds unless its deadline is renewed in time. */
export interface FencingWatchdog {
  /**
   * Replaces the list of subjects that it holds. If this throws, the last list and deadline stay in force.
   * @param until the deadline on the runtime's monotonic clock
   */
  hold(subjects: readonly string[], until: Millis): void;
  /** Tells it of a change in what the held subjects run. The deadline stays. */
  refresh?(): void;
  /** Prepares for `hold`, so that it also works once the disk is full. */
  reserve?(): void;
  /** Whether it has killed this process, which is gone. The watchdog of an earlier agent counts too. */
  hasKilled?(process: ProcessIdentity): boolean;
  /** Call this when the agent shuts down and no other host will take its subjects. */
  release(): void;
}
