// A loaded state counts as entry 1 of its group, which no log holds. Every log of a restored cluster therefore begins after it. So
// a member that joins gets a snapshot, and a damaged state is never rebuilt from the log alone.
//
// The state learns its branch and its jump when it is opened after the genesis. That happens in memory, and is repeated at each
// start until the first flush has stored it.
import type { AppliedPosition, KeySpace } from '@reknit/mvcc';
import type { GroupName } from '../options.js';
import { StartError } from '../start-error.js';
import type { DataDirectory } from '../storage/data-directory.js';

/** The position of a state that has no branch yet. Its round is 0, as at the start of every epoch. */
export const LOADED: AppliedPosition = { branch: 'restored', epoch: 1, index: 1, round: 0 };

export const isJustLoaded = ({ branch }: AppliedPosition): boolean => branch === LOADED.branch;

export type RestoredDirectory = Pick<DataDirectory, 'path' | 'genesis' | 'restored'>;

/** It changes only a state that was loaded and not flushed since. Throws StartError, and closes the state then. */
export function adoptLoadedState(space: KeySpace, name: GroupName, branch: string, directory: RestoredDirectory): void {
  const { restored, genesis, path } = directory;
  const refuse = (cause: string): never => {
    space.close();
    throw new StartError('data-directory-damaged', cause, 'keep this directory, and restore all members again with --force');
  };
  if (restored !== undefined && space.flushed.index === 0) refuse(`the restored keyspace ${name} in ${path} is missing`);
  if (!isJustLoaded(space.flushed)) return;
  const jumpTo = genesis?.jumpTo;
  if (restored === undefined || jumpTo === undefined)
    return refuse(`${path} holds restored data, but not the record of the restore`);
  if (name === '_system' || restored.revisions === 'jump') space.leap(jumpTo);
  space.end({ ...LOADED, branch });
}
