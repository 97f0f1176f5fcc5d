// A member that knows that an epoch has ended announces it. That is its only answer to any message of that epoch, and it also
// repeats it unasked until the next epoch has decided an entry. Members that leave stay that long, because only then can the next
// epoch do without them.
import { following } from '../index-arithmetic.js';
import type { Epoch, NodeId } from '../types.js';
import type { EpochEnd } from './configuration-epoch.js';
import type { Started, Stopped } from './messages.js';
import { endOf, type ReconfigurableState, sendControl } from './state.js';

/** Answers the sender of a message of an epoch that has ended here. */
export function answerStopped(state: ReconfigurableState, to: NodeId, epoch: Epoch): void {
  if (state.told.has(to)) return;
  state.told.add(to);
  const end = knownEndOf(state, epoch);
  if (end !== undefined) return sendControl(state, to, { kind: 'stopped', end });
  if (epoch < state.stage.epoch) offerState(state, to);
}

/** How that epoch ended, as far as this member still knows. */
export function knownEndOf(state: ReconfigurableState, epoch: Epoch): EpochEnd | undefined {
  const end = endOf(state);
  if (end?.epoch === epoch) return end;
  return state.previous?.epoch === epoch ? state.previous : undefined;
}

/** Offers a snapshot, which is the only way to skip more than one epoch. */
export function offerState(state: ReconfigurableState, to: NodeId): void {
  const { index, round } = state.options.log.base;
  const beyond = index > state.start ? { index, indexRound: round } : { index: state.start, indexRound: round };
  sendControl(state, to, { kind: 'offer', epoch: state.stage.epoch, ...beyond });
}

export function onStopped(state: ReconfigurableState, from: NodeId, { end }: Stopped): void {
  const { epoch } = state.stage;
  if (end.epoch === epoch) {
    // The sender knows what the epoch decided, so it is asked at once.
    if (inform(state, end) === 'news') sendControl(state, from, { kind: 'fetch', epoch, from: following(state.delivered) });
    return;
  }
  if (end.epoch > epoch) return sendControl(state, from, { kind: 'fetch', epoch, from: state.delivered });
  if (end.epoch < epoch - 1) return sendControl(state, from, { kind: 'started', epoch: end.next.epoch, decided: true });
  if (state.phase.kind === 'retired') return;
  sendControl(state, from, { kind: 'started', epoch, decided: hasDecided(state) });
}

/** Two reports differ only if disks have gone back. The later one counts, because a host stops hearing a peer with another history. */
export function inform(state: ReconfigurableState, end: EpochEnd): 'news' | 'known' {
  const known = state.informed?.end;
  if (state.phase.kind !== 'running' || (known?.index === end.index && known.next.plan === end.next.plan)) return 'known';
  state.informed = { end, fetched: [], bytes: 0 };
  return 'news';
}

export function onStarted({ announcement }: ReconfigurableState, { epoch, decided }: Started): void {
  if (announcement !== undefined && epoch >= announcement.end.next.epoch) announcement.decided ||= decided;
}

/** Ends the announcement once the next epoch has decided an entry and no longer needs its predecessor. */
export function observeDecided(state: ReconfigurableState): void {
  if (state.phase.kind === 'running' && hasDecided(state)) state.announcement = undefined;
}

/** Called periodically, because the announcement or its answer may have been lost, and answers change. */
export function announceEnd(state: ReconfigurableState): void {
  const { announcement } = state;
  if (announcement === undefined || announcement.decided) return;
  for (const id of announcement.peers) sendControl(state, id, { kind: 'stopped', end: announcement.end });
}

/** A decision proves that a majority of the next epoch's voters has durably begun it, since none of them accepts an entry earlier. */
export const mayLeave = ({ announcement }: ReconfigurableState): boolean => announcement?.decided === true;

const hasDecided = (state: ReconfigurableState): boolean => state.delivered > state.start;
