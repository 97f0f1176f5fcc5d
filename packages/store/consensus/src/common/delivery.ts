// Decided entries go to the state machine in order, each index once, in batches of bounded size. An entry that the local disk has
// damaged is never skipped: the state machine waits while other members are asked for it (`Effects.unreadable`).
import { assert } from '@reknit/base';
import { following } from '../index-arithmetic.js';
import type { Entry, Index } from '../types.js';
import type { Core } from './core.js';

/** The most that the state machine gets in one turn. The rest follows in later turns, so that a long log causes no long stall. */
const DELIVERY_BYTES_MAX = 16 << 20;

const NONE: readonly Entry[] = [];

type Delivering = Pick<Core, 'delivered' | 'commit' | 'log' | 'unreadable' | 'mended'>;

/** Whether the configuration has ended. Whatever is decided after the stop-sign is void. */
export const isStopped = ({ stopSign, commit }: Pick<Core, 'stopSign' | 'commit'>): boolean =>
  stopSign !== undefined && stopSign <= commit;

/** Returns the entries that the state machine applies next. */
export function takeDecided(state: Delivering): readonly Entry[] {
  const { unreadable } = state;
  const first = following(state.delivered);
  // A snapshot has replaced the damaged entry.
  if (unreadable !== undefined && unreadable < first) state.unreadable = undefined;
  if (state.delivered >= state.commit) return NONE;
  const entries = unreadable === first ? takeMended(state, first) : state.log.read(first, state.commit, DELIVERY_BYTES_MAX);
  state.unreadable = entries.length === 0 ? first : undefined;
  if (entries.length === 0) return NONE;
  assert(entries[0]!.index === first, 'entries are delivered in order', () => ({ first, got: entries[0]!.index }));
  state.delivered = entries.at(-1)!.index;
  state.log.release(state.delivered);
  return entries;
}

/** @param entries consecutive entries */
export function onMended(state: Delivering, entries: readonly Entry[]): void {
  const { unreadable, log } = state;
  if (unreadable === undefined || entries[0]?.index !== unreadable) return;
  state.mended = entries;
  for (const { index, round } of entries) {
    const own = log.roundAt(index);
    assert(index > state.commit || own === round, 'what is decided is never contradicted', () => ({ index, round, own }));
  }
}

/** A damaged entry is not read again, or every turn would go to the disk. */
function takeMended(state: Delivering, first: Index): readonly Entry[] {
  const { mended, commit } = state;
  if (mended[0]?.index !== first) return NONE;
  state.mended = NONE;
  return mended.filter(({ index }) => index <= commit);
}
