// Relates a copy to the primary that is to replace it. A log does not show what was acknowledged, so whatever the copy has beyond
// that primary is judged by the record's list of promotions, and by the watermark of the copy's own agent.
import type { Extent, Observation, Position } from '@reknit/model';
import { forkBetween, reaches } from './extent.js';
import { type Continuation, isAccountedFor, type Promotion, predatesList, reliesOnWitness } from './promotions.js';
import type { RoleRecord, Watermark } from './record.js';

/** A copy, and what its agent and the record know of its past. */
export interface KnownCopy {
  readonly name: string;
  readonly copy: Observation;
  readonly record: RoleRecord;
  /** That of the last primary that the copy has followed, or its own. */
  readonly watermark: Watermark | undefined;
  /** The epoch in which a person was told of it. No later promotion waives its tail. */
  readonly keptIn: number | undefined;
  readonly clearedIn: number;
  readonly continuation?: Continuation | undefined;
  readonly witnessed: number | undefined;
}

export type Tail =
  /** The primary has all that the copy has. */
  | { readonly kind: 'none'; readonly fork?: undefined; readonly isInDoubt: boolean }
  /** It was never acknowledged, or the mode or an operator has allowed its loss. It is in doubt if only a restarted disk says so. */
  | { readonly kind: 'waived'; readonly fork: Position | undefined; readonly isInDoubt: boolean }
  /** It may hold acknowledged writes. */
  | { readonly kind: 'owed'; readonly fork: Position | undefined };

/** The first rule that applies decides. */
export function tailOf(known: KnownCopy, own: Extent, source: Observation, theirs: Extent): Tail {
  // Offsets prove nothing if the primary has written other records at the same ones.
  const split = splitOf(known);
  if (split?.history === own.position.history && split.offset < own.position.offset) return { kind: 'owed', fork: split };
  // The primary's report is older than what its replica has received.
  if (known.copy.isStreaming === true && known.copy.position?.history === source.position?.history)
    return { kind: 'none', isInDoubt: false };
  if (reaches(theirs, own.position)) return { kind: 'none', isInDoubt: mayHideFork(known, own.position) };
  const fork = forkBetween(own, theirs);
  const promotions = promotionsFor(known);
  const isWaivedBy = (list: readonly Promotion[]): boolean =>
    isAccountedFor(own, theirs, list) || predatesList(own, theirs, list);
  if (!isWaivedBy(promotions) || !hasAcknowledged(known, theirs)) return { kind: 'owed', fork };
  const certain = promotions.map((each) => (each.needsWitness === true ? { ...each, waives: [] } : each));
  return { kind: 'waived', fork, isInDoubt: !isWaivedBy(certain) };
}

/** Whether the primary has all that a copy was known to hold. Of one that was found at an adoption, nothing is known. */
export function hasAllKnownWrites(known: KnownCopy, theirs: Extent): boolean {
  const isStranger = known.watermark === undefined && known.record.promotions?.at(-1)?.grounds === 'adopted';
  return !isStranger && splitOf(known) === undefined && hasAcknowledged(known, theirs);
}

/** A promotion that this copy has not followed yet has waived a tail on the word of a restarted disk. */
export const mayHaveDoubtfulTail = ({ record: { promotions = [] }, watermark }: KnownCopy): boolean =>
  promotions.some(({ needsWitness, epoch }) => needsWitness === true && epoch > (watermark?.epoch ?? 0));

/** A chosen copy has replaced the primary of this history, which may have written other records at the same offsets. */
export function isOnAbandonedSide(known: KnownCopy, { position }: Extent): boolean {
  const { watermark } = known;
  const chosen = promotionsFor(known).find(({ grounds, epoch }) => grounds === 'chosen' && epoch > (watermark?.epoch ?? epoch));
  return chosen?.fork?.history === position.history;
}

/** A chosen copy had all of this kept one when it was promoted. What a primary has written since may only share its offsets. */
export const isInChosenCopy = ({ record: { promotions = [] }, keptIn = 0 }: KnownCopy, own: Extent, theirs: Extent): boolean =>
  reaches(theirs, own.position) &&
  promotions.some(
    ({ grounds, epoch, fork }) =>
      grounds === 'chosen' && epoch > keptIn && fork !== undefined && own.position.offset <= fork.offset,
  );

/** Lists the promotions whose waivers bind this copy. */
function promotionsFor({ record, watermark, witnessed, clearedIn, keptIn = record.epoch }: KnownCopy): readonly Promotion[] {
  const { promotions = [{ epoch: record.epoch, grounds: 'unrecorded' }] } = record;
  // A later watermark tells nothing of what was acknowledged before. The agent may have got it on another volume.
  const isWitnessed = (each: Promotion): boolean =>
    each.epoch === witnessed ||
    (watermark !== undefined && watermark.epoch < each.epoch) ||
    reliesOnWitness(each, watermark, clearedIn);
  return promotions.filter((each) => each.epoch <= keptIn && (each.needsWitness !== true || isWitnessed(each)));
}

/**
 * A primary has continued this history while a copy was away, and this agent has no watermark from after that. Its files may
 * have come from the absent copy, so their offset does not prove that the primary has them. If they cannot stream, they are set aside.
 */
const mayHideFork = ({ record: { promotions = [] }, watermark }: KnownCopy, { history, offset }: Position): boolean =>
  promotions.some(
    ({ unseen = [], fork, epoch }) =>
      unseen.length > 0 && epoch > (watermark?.epoch ?? 0) && fork?.history === history && fork.offset < offset,
  );

/**
 * A primary that had lost writes and went on in the same history hides the fork. A copy that has never followed it, and is beyond
 * the point where it went on, has those writes.
 */
function splitOf({
  record: { promotions = [] },
  watermark,
  name,
  clearedIn,
  continuation,
  copy,
}: KnownCopy): Position | undefined {
  // The store has gone back with the primary, so the epochs that this agent remembers were given out again.
  const lost = promotions.some(({ epoch, at }) => epoch === continuation?.epoch && at !== continuation.at)
    ? continuation
    : undefined;
  const isSplit = ({ continues, fork, epoch, at = 0, unseen = [] }: Promotion): boolean => {
    const isTwin = lost !== undefined && (epoch >= lost.epoch || at > lost.at);
    if (continues !== true || fork === undefined || (!isTwin && epoch <= Math.max(clearedIn, watermark?.epoch ?? 0)))
      return false;
    // An operator may have gone back to this side since.
    if (promotions.some((each) => each.grounds === 'chosen' && each.epoch > epoch && each.fork?.history === fork.history))
      return false;
    const isBeyond = (end: Position | undefined): boolean => end?.history === fork.history && end.offset > fork.offset;
    const isUncompared = isTwin || (unseen.includes(name) && copy.isStreaming !== true);
    return isBeyond(watermark?.position) || (isUncompared && isBeyond(copy.extent?.position));
  };
  return promotions.find(isSplit)?.fork;
}

/** The source has every write that this agent knows as acknowledged, or its loss was allowed. */
function hasAcknowledged(known: KnownCopy, source: Extent): boolean {
  const { watermark, copy } = known;
  const promotions = promotionsFor(known);
  if (watermark === undefined || promotions.some(({ grounds, epoch }) => grounds === 'unrecorded' && epoch > watermark.epoch))
    return true;
  const { position } = watermark;
  const ancestors = copy.extent?.position.history === position.history ? copy.extent.ancestors : [];
  return isAccountedFor({ position, ancestors }, source, promotions, 'acknowledged');
}
