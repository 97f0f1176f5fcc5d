import { StartError } from '@reknit/store';
import { objectionTo } from '../own-directory.js';

/** Throws StartError if the data directory is not this user's own. Call it before anything is written there. */
export function checkDirectory(directory: string): void {
  const objection = objectionTo(directory);
  if (objection !== undefined) throw new StartError('data-directory-foreign', objection.cause, objection.cure);
}
