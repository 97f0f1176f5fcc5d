// Guards every step which overwrites or removes a database's data. The commands for those steps need a `Clearance`, and only this
// file makes one. It does not assume that the right copy was promoted. It reads the copy's kind (copy-kinds.ts) and its tail (tail.ts).
import type { Clearance, Extent, Observation, Position } from '@reknit/model';
import { type Content, contentOf, isUnmeasurable } from './copy-kinds.js';
import { hasAllKnownWrites, isInChosenCopy, isOnAbandonedSide, type KnownCopy, mayHaveDoubtfulTail, tailOf } from './tail.js';

export interface OverwriteCase extends KnownCopy {
  /** What takes its place: the data of this primary, restored data, or a first copy, which keeps data that are there. */
  readonly source: Observation | 'restore' | 'founding';
  /** An operator has given it up. */
  readonly isDiscarded: boolean;
  readonly isVolumeMissing: boolean;
}

export interface Kept {
  readonly kept: 'has-more' | 'unknown-position' | 'missing-volume' | 'foreign';
  /** The last position that it shares with the source. */
  readonly fork?: Position | undefined;
}

/** The first rule that applies decides, here and in the two functions that continue the list. */
export function judgeOverwrite(overwrite: OverwriteCase): Clearance | Kept {
  const { copy, source, record, keptIn, isDiscarded } = overwrite;
  const content = contentOf(copy, { record, dataset: record.dataset });
  const { kind } = content;
  // The data may lie on a volume that is not mounted, and a new copy would be hidden when that returns.
  if (overwrite.isVolumeMissing) return { kept: 'missing-volume' };
  // Nothing is lost.
  if (kind === 'empty' || kind === 'broken' || source === 'founding') return clear(overwrite);
  // The data of another database are never touched, and only a restore removes those that it has replaced.
  if (kind === 'foreign' || (kind === 'superseded' && source !== 'restore')) return { kept: 'foreign' };
  // An operator has given it up.
  if (isDiscarded) return clear(overwrite, { needsClone: true, isDiscarded });
  // A restore states the loss of the primary's writes, and not of what only a kept copy has.
  if (source === 'restore') return keptIn === undefined ? clear(overwrite) : { kept: 'has-more' };
  // It may hold anything.
  if (isUnmeasurable(content)) return { kept: 'unknown-position' };
  // A primary without persistence has nothing to compare with.
  if (source.extent === undefined) return keptIn === undefined ? clear(overwrite) : { kept: 'has-more' };
  // It is damaged beyond reading, does not finish loading, or never had a position. If it is intact, it may have any tail.
  if (content.extent === undefined)
    return judgeUnreadable(overwrite, source.extent, { isInDoubt: kind !== 'damaged' && mayHaveDoubtfulTail(overwrite) });
  return judgeReadable(overwrite, content, source);
}

function judgeReadable(overwrite: OverwriteCase, { kind, extent }: Content, source: Observation): Clearance | Kept {
  const [own, theirs] = [extent!, source.extent!];
  const tail = tailOf(overwrite, own, source, theirs);
  // It may have acknowledged writes that the primary lacks.
  if (tail.kind === 'owed') return { kept: 'has-more', fork: tail.fork };
  // Only a person releases a kept copy: by discarding it, or by promoting another one that has all its writes.
  if (overwrite.keptIn !== undefined && !isInChosenCopy(overwrite, own, theirs)) return { kept: 'has-more', fork: tail.fork };
  // More may lie behind the damage.
  if (kind === 'damaged') return judgeUnreadable(overwrite, theirs, tail);
  // It has only what the primary has, or a tail that may be lost. A copy in doubt is set aside instead of overwritten.
  return clear(overwrite, { tailFrom: tail.fork, isInDoubt: tail.isInDoubt, needsClone: isOnAbandonedSide(overwrite, own) });
}

/** It is rebuilt if the primary has what it was known to hold. The clearance names no tail, because no driver could read that. */
function judgeUnreadable(
  overwrite: OverwriteCase,
  theirs: Extent,
  { isInDoubt }: Pick<Clearance, 'isInDoubt'>,
): Clearance | Kept {
  const isCovered = overwrite.keptIn === undefined && hasAllKnownWrites(overwrite, theirs);
  return isCovered ? clear(overwrite, { isInDoubt }) : { kept: 'unknown-position' };
}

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
