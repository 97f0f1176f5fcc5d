// What a rollout learns of the writes that a primary verifies.
import type { Millis } from '@reknit/base';
import type { RoleReport } from './contract.js';

export interface Writes {
  readonly dataset?: string | undefined;
  readonly isVerified: boolean;
  /** The primary serves, and its last write has failed. */
  readonly isRefused?: boolean | undefined;
  /** It changes with each write that passes. */
  readonly verifiedAt?: Millis | undefined;
  readonly problem?: string | undefined;
}

export const writesOf = ({ observation, term, problem }: RoleReport): Writes => ({
  dataset: observation?.dataset,
  isVerified: term?.isVerified === true,
  isRefused: term?.serves === true ? term.refusesWrites : undefined,
  verifiedAt: term?.verifiedAt,
  problem,
});
