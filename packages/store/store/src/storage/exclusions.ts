// The notes that keep a member from starting in its directory, and what it says then. Its data are kept, because they may hold the last
// copy of something.
import { JOIN_AS_NEW_MEMBER, StartError } from '../start-error.js';

export const TOMBSTONE = 'removed.json';
export const QUARANTINED = 'quarantined.json';
/** Unlike a tombstone, it rests on the word of one peer, so a person may delete it. */
export const ABANDONED = 'abandoned.json';

const JOIN_AGAIN = 'to add it again as a new member, start it with --join and another, empty --data-dir';

const removal = (path: string, reason: string): string =>
  `the member of the data directory ${path} was removed from its cluster (${reason})`;

export const removedError = (path: string, reason: string): StartError =>
  new StartError('member-removed', removal(path, reason), JOIN_AGAIN);

export const abandonedError = (path: string, branch: string): StartError =>
  new StartError(
    'member-removed',
    removal(path, `by an unsafe recovery, which began branch ${branch}`),
    `${JOIN_AGAIN}; to go on from these data instead, stop all members of that branch and delete ${path}/${ABANDONED}`,
  );

export const lostWriteError = (path: string, reason: string): StartError =>
  new StartError(
    'lost-write',
    `the disk of ${path} lost writes that this member had acknowledged (${reason})`,
    `its vote can no longer be trusted, so replace this member, on another disk if this one is to blame: ${JOIN_AS_NEW_MEMBER}`,
  );
