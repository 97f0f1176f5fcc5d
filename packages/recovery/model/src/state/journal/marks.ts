// What the journal keeps about restarts and modes, because it must bind the next agent too.
import type { Mode } from '../../actions.js';

/** The journal's record of a subject's restarts, so that a new agent does not start a fresh storm. */
export interface RestartBudget {
  /** Restarts since the last healthy soak. */
  readonly restarts: number;
  readonly lastAt: number;
}

export const FULL_BUDGET: RestartBudget = { restarts: 0, lastAt: 0 };

/** A mode that an operator has set for one subject or for everything. It is kept in the journal. */
export interface ModeMark {
  readonly mode: Mode;
  readonly by: string;
}
