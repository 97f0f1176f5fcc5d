// A revision holds the declaration, and not what env files and `config` files contain. A rollback that passed over a revision which it
// cannot undo would take back an earlier change that nobody has meant.
import { joined, type Said, say } from '@reknit/base/codes';
import { filesChangedBy } from '@reknit/rollout';
import type { Revision } from '../desired/history.js';

interface Passing {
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

export function whyNotPassed({ passed, target, isFleet }: Passing): Said | undefined {
  const flag = isFleet ? ' --fleet' : '';
  const further = target
    ? [say('change.further-back', { names: target.components, command: `reknit rollback ${target.revision}${flag}` })]
    : [];
  for (const each of passed.toReversed()) {
    const { revision, outcome, changes } = each;
    const files = filesChangedBy(changes);
    if (files.length > 0)
      return joined([
        say('change.passes-files', { revision, files, command: `reknit apply${flag}${target ? ' ' : ''}` }),
        ...further,
      ]);
    if (target === undefined || isPassable(each, target.components)) continue;
    const names = [...new Set(changes.flatMap(({ component, causes }) => component ?? causes))];
    const reason =
      outcome === 'restored' ? say('change.passes-undone', { revision }) : say('change.passes-kept', { revision, names });
    return joined([reason, ...further]);
  }
  return undefined;
}
