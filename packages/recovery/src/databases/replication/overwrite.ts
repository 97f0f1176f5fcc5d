// The one rule that guards every step which overwrites or removes a database's data. The commands for those steps need a
// `Clearance`, and only this file makes one. It does not assume that the right copy was promoted.
//
//  1. A copy that holds nothing, or only what the source has, is cleared.
//  2. So is one whose tail was never acknowledged, or whose loss the mode or an operator has allowed. If only a restarted disk
//     says that it was never acknowledged, the copy is set aside instead of overwritten.
//  3. Any other copy is kept for a person. So is one that somebody else has written, or that is intact and has no position.
//  4. Only a person releases a kept copy: by discarding it, or by promoting another one that has all its writes.
import type { Clearance, Extent, Observation, Position } from '../../model/replication-driver.js';
import { forkBetween, mayHoldAnything, reaches } from './extent.js';
import { type Continuation, isAccountedFor, type Promotion, predatesList, reliesOnWitness } from './promotions.js';
import { isSuperseded, type RoleRecord, type Watermark } from './record.js';

export interface OverwriteCase {
  readonly name: string;
  readonly copy: Observation;
  readonly clearedIn: number;
  readonly continuation?: Continuation | undefined;
  readonly witnessed: number | undefined;
  /** What takes its place: the data of this primary, restored data, or a first copy, which keeps data that are there. */
  readonly source: Observation | 'restore' | 'founding';
  readonly record: RoleRecord;
  /** That of the last primary that the copy has followed, or its own. */
  readonly watermark: Watermark | undefined;
  /** The epoch in which a person was told of it. No later promotion waives its tail. */
  readonly keptIn: number | undefined;
  /** An operator has given it up. */
  readonly isDiscarded: boolean;
  readonly isVolumeMissing: boolean;
}

export interface Kept {
  readonly kept: 'has-more' | 'unknown-position' | 'missing-volume' | 'foreign';
  /** The last position that it shares with the source. */
  readonly fork?: Position | undefined;
}

export function judgeOverwrite(overwrite: OverwriteCase): Clearance | Kept {
  const { copy, source, record, keptIn, isDiscarded } = overwrite;
  if (overwrite.isVolumeMissing) return { kept: 'missing-volume' };
  if (copy.data !== 'present' || source === 'founding') return clear(overwrite);
  if (copy.dataset === undefined || (copy.dataset !== record.dataset && !isSuperseded(record, copy))) return { kept: 'foreign' };
  if (isDiscarded) return clear(overwrite, { needsClone: true, isDiscarded });
  if (source !== 'restore' && mayHoldAnything(copy)) return { kept: 'unknown-position' };
  // A restore states the loss of the primary's writes, and not of what only a kept copy has.
  if (source === 'restore' || source.extent === undefined) return keptIn === undefined ? clear(overwrite) : { kept: 'has-more' };
  const ofReadable = copy.extent && judgeTail(overwrite, copy.extent, source);
  if (ofReadable === undefined) return judgeUnreadable(overwrite, source.extent, doubtWithoutPosition(overwrite));
  if ('kept' in ofReadable) return ofReadable;
  if (keptIn !== undefined && !isInChosenCopy(overwrite, keptIn)) return { kept: 'has-more', fork: ofReadable.tailFrom };
  return copy.isDamaged === true ? judgeUnreadable(overwrite, source.extent, ofReadable) : ofReadable;
}

/** Intact files that tell no position may have any tail, also one that only a restarted disk has waived. */
const doubtWithoutPosition = ({ copy, record: { promotions = [] }, watermark }: OverwriteCase): Pick<Clearance, 'isInDoubt'> => ({
  isInDoubt:
    copy.isDamaged !== true &&
    promotions.some(({ needsWitness, epoch }) => needsWitness === true && epoch > (watermark?.epoch ?? 0)),
});

/** The chosen copy had all of this one when it was promoted. What a primary has written since may only share its offsets. */
const isInChosenCopy = ({ record: { promotions = [] }, copy, source }: OverwriteCase, keptIn: number): boolean =>
  promotions.some(({ grounds, epoch, fork }) => {
    if (grounds !== 'chosen' || epoch <= keptIn || fork === undefined || typeof source === 'string') return false;
    const { position } = copy.extent!;
    return reaches(source.extent!, position) && position.offset <= fork.offset;
  });

const clear = (
  { copy, source, record }: OverwriteCase,
  more: Pick<Clearance, 'tailFrom' | 'needsClone' | 'isInDoubt' | 'isDiscarded'> = {},
): Clearance => ({ epoch: record.epoch, copy, source: typeof source === 'string' ? undefined : source, ...more }) as Clearance;

/** A clearance holds for one copy and one primary. A rewind that was interrupted leaves nothing to protect. */
export function isClearedBy(
  { copy }: Clearance,
  now: Pick<Observation, 'data' | 'dataset' | 'incarnation' | 'hasOutsideWrites'>,
): boolean {
  if (now.data !== 'present') return true;
  if (now.hasOutsideWrites === true && copy.hasOutsideWrites !== true) return false;
  return copy.data === 'present' && copy.dataset === now.dataset && (now.incarnation ?? copy.incarnation) === copy.incarnation;
}

function promotionsFor({ record, watermark, witnessed, clearedIn, keptIn = record.epoch }: OverwriteCase): readonly Promotion[] {
  const { promotions = [{ epoch: record.epoch, grounds: 'unrecorded' }] } = record;
  // A later watermark tells nothing of what was acknowledged before. The agent may have got it on another volume.
  const isWitnessed = (each: Promotion): boolean =>
    each.epoch === witnessed ||
    (watermark !== undefined && watermark.epoch < each.epoch) ||
    reliesOnWitness(each, watermark, clearedIn);
  return promotions.filter((each) => each.epoch <= keptIn && (each.needsWitness !== true || isWitnessed(each)));
}

function judgeTail(overwrite: OverwriteCase, own: Extent, source: Observation): Clearance | Kept {
  const { copy, watermark } = overwrite;
  const theirs = source.extent!;
  const promotions = promotionsFor(overwrite);
  const split = splitOf(overwrite);
  if (split !== undefined && split.history === own.position.history && split.offset < own.position.offset)
    return { kept: 'has-more', fork: split };
  // The primary that a chosen copy has replaced may have written other records at the same offsets.
  const chosen = promotions.find(({ grounds, epoch }) => grounds === 'chosen' && epoch > (watermark?.epoch ?? epoch));
  const needsClone = chosen?.fork?.history === own.position.history;
  if (isFedBy(copy, source)) return clear(overwrite, { needsClone });
  if (reaches(theirs, own.position)) return clear(overwrite, { needsClone, isInDoubt: mayHideFork(overwrite, own.position) });
  const fork = forkBetween(own, theirs);
  const isWaivedBy = (list: readonly Promotion[]): boolean =>
    isAccountedFor(own, theirs, list) || predatesList(own, theirs, list);
  const isInDoubt = !isWaivedBy(promotions.map((each) => (each.needsWitness === true ? { ...each, waives: [] } : each)));
  return isWaivedBy(promotions) && hasAcknowledged(overwrite, theirs)
    ? clear(overwrite, { tailFrom: fork, needsClone, isInDoubt })
    : { kept: 'has-more', fork };
}

/**
 * A primary has continued this history while a copy was away, and this agent has no watermark from after that. Its files may
 * have come from the absent copy, so their offset does not prove that the primary has them. If they cannot stream, they are set aside.
 */
const mayHideFork = ({ record: { promotions = [] }, watermark }: OverwriteCase, { history, offset }: Position): boolean =>
  promotions.some(
    ({ unseen = [], fork, epoch }) =>
      unseen.length > 0 && epoch > (watermark?.epoch ?? 0) && fork?.history === history && fork.offset < offset,
  );

/** The primary's report is older than what its replica has received. */
const isFedBy = ({ position, isStreaming }: Observation, source: Observation): boolean =>
  isStreaming === true && position?.history === source.position?.history;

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
}: OverwriteCase): Position | undefined {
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
function hasAcknowledged(overwrite: OverwriteCase, source: Extent): boolean {
  const { watermark, copy } = overwrite;
  const promotions = promotionsFor(overwrite);
  if (watermark === undefined || promotions.some(({ grounds, epoch }) => grounds === 'unrecorded' && epoch > watermark.epoch))
    return true;
  const { position } = watermark;
  const ancestors = copy.extent?.position.history === position.history ? copy.extent.ancestors : [];
  return isAccountedFor({ position, ancestors }, source, promotions, 'acknowledged');
}

/**
 * A copy that is damaged, does not finish loading, or never had a position is rebuilt if the primary has what it was known to hold.
 * Of a copy that was found at an adoption nothing is known. The clearance names no tail, because a driver could not read it to its end.
 */
function judgeUnreadable(
  overwrite: OverwriteCase,
  source: Extent,
  { isInDoubt }: Pick<Clearance, 'isInDoubt'>,
): Clearance | Kept {
  const { watermark, keptIn, record } = overwrite;
  const isStranger = watermark === undefined && record.promotions?.at(-1)?.grounds === 'adopted';
  const isCovered = keptIn === undefined && !isStranger && splitOf(overwrite) === undefined && hasAcknowledged(overwrite, source);
  return isCovered ? clear(overwrite, { isInDoubt }) : { kept: 'unknown-position' };
}
