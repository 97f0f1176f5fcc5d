// Decides from a peer's report whether its messages may reach the replica. Ignoring them is always safe, because every protocol bears
// lost messages, so a suspicion is enough for that. A fork is declared only on the proof of two entries.
import type { ReconfigurableStatus } from '@reknit/consensus';
import { differenceOf, type Outline } from './outline.js';
import type { HistoryReport } from './report.js';

export type Standing =
  | { readonly kind: 'unmet' | 'agrees' | 'suspect' }
  | { readonly kind: 'forked'; readonly partsAt: number; readonly provenAt: number };

export const isIgnored = (standing: Standing | undefined): boolean => standing?.kind === 'suspect' || standing?.kind === 'forked';

type OwnStatus = Pick<ReconfigurableStatus, 'epoch' | 'round' | 'commit' | 'role'>;

export function standingOf(own: Outline, status: OwnStatus, peer: HistoryReport): Standing {
  const { first = Number.POSITIVE_INFINITY, forkAt } = differenceOf(own, peer.outline);
  if (forkAt !== undefined) return { kind: 'forked', partsAt: first, provenAt: forkAt };
  const isSuspect = first <= Math.min(status.commit, peer.commit) || (peer.leads && cannotLead(own, status, peer, first));
  return { kind: isSuspect ? 'suspect' : 'agrees' };
}

/** A current leader has every decided entry, and every entry of its own round. The replica itself refuses an outdated one. */
function cannotLead(own: Outline, status: OwnStatus, peer: HistoryReport, first: number): boolean {
  const ahead = peer.epoch - status.epoch || peer.round - status.round;
  if (ahead < 0) return false;
  if (ahead === 0 && status.role === 'leader') return true;
  const newest = own.marks.at(-1);
  const hasMoreOfItsRound = newest?.epoch === peer.epoch && newest.round === peer.round && own.end > peer.last;
  return first <= status.commit || peer.last < status.commit || hasMoreOfItsRound;
}
