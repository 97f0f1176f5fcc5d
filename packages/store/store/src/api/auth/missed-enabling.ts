// Tells whether users may be on although this member has not applied the enabling. It needs no quorum, and is never true in a
// cluster that has not begun to set up users.
import { ROOT } from '../../auth/record.js';
import { Operation, operationOf } from '../../group/envelope.js';
import type { Group } from '../../group/group.js';
import type { ApiMember } from '../context.js';

const READ_BYTES_MAX = 1024 * 1024;

/** The log of a starting member is searched only once. Entries that come later are applied as soon as they are decided. */
const lastAuthIndexes = new WeakMap<Group, number>();

export function mayHaveMissedEnabling(member: ApiMember): boolean {
  const group = member.group('default');
  // The client port opens a moment before the state does.
  if (group === undefined) return member.directory.genesis?.started === true;
  if (group.caughtUpOnce && group.hasLeader) return false;
  // Users cannot be enabled without root.
  if (group.auth.access.users.has(ROOT)) return true;
  if (group.caughtUpOnce || member.closed) return false;
  const last = lastAuthIndexes.get(group) ?? lastAuthIndex(group);
  lastAuthIndexes.set(group, last);
  return group.space.applied.index < last;
}

/** Returns the last unapplied entry that changes users, or 0. */
function lastAuthIndex({ log, space }: Group): number {
  let last = 0;
  for (let next = Math.max(space.applied.index, log.base.index) + 1; next <= log.lastIndex;) {
    const entries = log.read(next, log.lastIndex, READ_BYTES_MAX);
    last = entries.findLast(({ kind, payload }) => kind === 'normal' && operationOf(payload) === Operation.auth)?.index ?? last;
    // A hole or a damaged entry is skipped.
    next = (entries.at(-1)?.index ?? next) + 1;
  }
  return last;
}
