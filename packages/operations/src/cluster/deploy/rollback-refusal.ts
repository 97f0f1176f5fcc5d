// A revision holds the declaration, and not what env files and `config` files contain. A rollback that passed over a revision which it
// cannot undo would take back an earlier change that nobody has meant.
import type { Revision } from '@reknit/host/agent';
import { filesChangedBy } from '@reknit/rollout';
import { OperationError } from '../../common/operation-error.js';

export interface Passing {
  /** The revisions since the one that has made the present declaration, the oldest first. */
  readonly passed: readonly Revision[];
  /** The revision that the rollback would return to, and the components that would change. */
  readonly target: { readonly revision: number; readonly components: readonly string[] } | undefined;
  readonly isFleet: boolean;
}

/** A restart has nothing to undo. A failed deploy has undone itself, so only the same component may go further back. */
function isPassable({ changes }: Revision, reverted: readonly string[]): boolean {
  const edits = changes.filter(({ kind, causes }) => kind !== 'restarted' || causes.length > 0);
  return edits.length === 0 || edits.some(({ component = '' }) => reverted.includes(component));
}

/** @throws OperationError */
export function refusePassing({ passed, target, isFleet }: Passing): void {
  const flag = isFleet ? ' --fleet' : '';
  const further = target && `to take ${target.components.join(', ')} back, run  reknit rollback ${target.revision}${flag}`;
  for (const each of passed.toReversed()) {
    const files = filesChangedBy(each.changes).join(', ');
    if (files !== '')
      throw new OperationError(
        `nothing was changed, because revision ${each.revision} has deployed an edit of ${files}, and Reknit keeps no copy of files`,
        `restore that, and run  reknit apply${flag}${further === undefined ? '' : ` ; ${further}`}`,
      );
    if (target !== undefined && !isPassable(each, target.components))
      throw new OperationError(`nothing was changed, because ${whyNotUndone(each)}`, further!);
  }
}

function whyNotUndone({ revision, outcome, changes }: Revision): string {
  if (outcome === 'restored') return `revision ${revision} has failed, and is undone already`;
  const names = new Set(changes.flatMap(({ component, causes }) => component ?? causes));
  return `revision ${revision} has changed only what a rollback leaves as it is (${[...names].join(', ')})`;
}

export function warningOfFiles(undone: readonly Revision[]): readonly string[] {
  const files = filesChangedBy(undone.flatMap(({ changes }) => changes)).join(', ');
  return files === '' ? [] : [`warning: a rollback restores no file, so the edit of ${files} stays`];
}
