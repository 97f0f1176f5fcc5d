import { StartError } from '@reknit/store';
import { findOwnershipProblem } from '../own-directory.js';

/** Throws StartError if the data directory is not this user's own. Call it before anything is written there. */
export function checkDirectory(directory: string): void {
  const problem = findOwnershipProblem(directory);
  if (problem !== undefined) throw new StartError('data-directory-foreign', problem.cause, problem.cure);
}
