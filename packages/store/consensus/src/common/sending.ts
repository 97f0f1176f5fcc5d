// The rules that all protocols share for what a leader sends at the end of a turn.
import { lower, preceding, shift } from '../index-arithmetic.js';
import type { Progress } from '../progress.js';
import type { LogReader } from '../replica.js';
import type { Entry, Index } from '../types.js';
import type { Core } from './core.js';
import { type Barriers, beginBarrier } from './reads.js';
import type { Leading } from './roles.js';
import { mayOffer, type Offering, offerSnapshot } from './snapshots.js';

/** On 'heartbeat' every peer gets a message with a new sequence. On 'news' only peers for which something is new get one. */
export type Occasion = 'heartbeat' | 'news';

/** @param readiness whether this leader knows all that was ever decided */
export function occasionOf(state: Barriers, leader: Leading, readiness: 'ready' | 'not-ready'): Occasion {
  const barrier = beginBarrier(state, leader, readiness);
  if (barrier === 'none' && leader.heartbeatDue) state.sequence++;
  const occasion = barrier === 'begun' || leader.heartbeatDue ? 'heartbeat' : 'news';
  leader.heartbeatDue = false;
  return occasion;
}

/**
 * A follower that lacks decided entries may lack a great many, and they come from the disk. Reading a whole window of them in one
 * turn would silence the leader. The follower's answers cause the turns that send the rest.
 */
const BEHIND = { messagesPerTurn: 4, entriesMax: 2048 } as const;

/** @param sent the messages with entries that the follower has got in this turn */
export function mayCarryEntries({ commit, limits }: Pick<Core, 'commit' | 'limits'>, progress: Progress, sent: number): boolean {
  return (sent < BEHIND.messagesPerTurn || progress.next > commit) && progress.mayCarryEntries(limits.inFlightMax);
}

/** If the next entry is damaged, this records the fact and returns nothing. The entry is never skipped or treated as missing. */
export function readNext(
  { log, limits, commit }: Pick<Core, 'limits' | 'commit'> & { readonly log: Pick<LogReader, 'read'> },
  leader: Leading,
  { next }: Progress,
  through: Index,
): readonly Entry[] {
  const last = next <= commit ? lower(through, shift(next, BEHIND.entriesMax - 1)) : through;
  const entries = log.read(next, last, limits.messageBytesMax);
  if (entries.length === 0) leader.unreadable = true;
  return entries;
}

/**
 * A new commit index normally travels with the next entries. It is sent alone only if nothing is in flight to this follower or
 * everything is decided. Under load it thus costs no extra message, and when idle no follower waits for it.
 */
export function announces({ commit, log }: Pick<Core, 'commit' | 'log'>, { flow, announced }: Progress): boolean {
  const idle = flow.kind === 'replicate' && (flow.inFlight.length === 0 || commit === log.last);
  return idle && announced < commit;
}

/**
 * The offer is also made when the window is full. If all of that were lost, no heartbeat could reveal the gap, because the entry
 * before it is gone.
 */
export function offerWhatIsGone(state: Offering, progress: Progress): void {
  const gone = progress.reachable && progress.flow.kind !== 'snapshot' && preceding(progress.next) < state.log.base.index;
  if (gone || mayOffer(state, progress)) offerSnapshot(state, progress);
}
