// Repairs a decided entry that the local disk damaged before the state machine got it, with another member's copy. The log is not
// cut and nothing is skipped: the state machine waits while this member asks the others in turn.
//
// The member that is asked need not know that the entry is decided. The asker knows its epoch, index and round, and these name one
// value for ever in every protocol. So a member that merely accepted the entry can help too.
import { following, shift } from '../index-arithmetic.js';
import type { Entry, Index, NodeId } from '../types.js';
import { offerState } from './end-announcement.js';
import type { Mend, Mended } from './messages.js';
import { type ReconfigurableState, sendControl } from './state.js';

/** This covers a few sectors of entries. Disk damage is seldom larger. */
const ANSWER_BYTES_MAX = 64 << 10;

const NONE: readonly Entry[] = [];

/**
 * Called at the end of a turn.
 * @param found the unreadable index that the replica reported
 */
export function noteUnreadable(state: ReconfigurableState, found: Index | undefined): Index | undefined {
  if (state.unreadable !== undefined && state.unreadable <= state.delivered) state.unreadable = undefined;
  if (found !== undefined && found !== state.unreadable) {
    state.unreadable = found;
    state.repeatAt = 0;
  }
  return state.unreadable;
}

/** Called periodically. It asks each member in turn, because not all of them have the entry. */
export function askForCopy(state: ReconfigurableState): void {
  const { unreadable, stage, installing, options, self, lost } = state;
  if (unreadable === undefined || installing !== undefined) return;
  const epoch = options.log.epochAt(unreadable);
  const others = [...stage.voters, ...stage.learners].filter((id) => id !== self && !lost.has(id));
  const asked = others[state.turns.copy++ % others.length];
  if (epoch !== undefined && asked !== undefined) sendControl(state, asked, { kind: 'mend', epoch, from: unreadable });
}

export function onMend(state: ReconfigurableState, from: NodeId, { epoch, from: first }: Mend): void {
  const { log } = state.options;
  if (log.base.index >= first) return offerState(state, from);
  if (log.epochAt(first) !== epoch) return;
  const entries = log.read(first, log.lastIndex, ANSWER_BYTES_MAX).filter(({ index }) => log.epochAt(index) === epoch);
  if (entries.length > 0) sendControl(state, from, { kind: 'mended', epoch, entries });
}

export function onMended(state: ReconfigurableState, message: Mended): void {
  const { phase } = state;
  const entries = matching(state, message);
  if (entries.length === 0) return;
  if (phase.kind === 'running' && state.delivered >= state.start) phase.engine.step({ kind: 'mended', entries });
  else state.mended = entries;
}

/**
 * Returns repaired entries of an epoch that has ended.
 * @param through the last index that is known to be decided
 */
export function takeMended(state: ReconfigurableState, through: Index): readonly Entry[] {
  const { mended } = state;
  if (mended[0]?.index !== following(state.delivered)) return NONE;
  state.mended = NONE;
  return mended.filter(({ index }) => index <= through);
}

/** Returns the entries from the damaged one on, as far as their epoch and round match the local log. */
function matching({ unreadable, options: { log } }: ReconfigurableState, { epoch, entries }: Mended): readonly Entry[] {
  if (unreadable === undefined) return NONE;
  let count = 0;
  while (count < entries.length) {
    const { index, round } = entries[count]!;
    if (index !== shift(unreadable, count) || log.epochAt(index) !== epoch || log.roundAt(index) !== round) break;
    count++;
  }
  return entries.slice(0, count);
}
