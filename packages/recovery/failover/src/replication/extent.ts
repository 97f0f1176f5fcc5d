// Compares what copies hold. They are ordered only by ancestry: a higher offset or a later history alone proves nothing.
import { isoTime } from '@reknit/base';
import type { Extent, Observation, Position } from '@reknit/model';

/** A copy that has missed more promotions than this cannot be compared, and is kept for a person. */
export const ANCESTORS_MAX = 64;

/** Returns the furthest that it may reach in each of its histories, oldest first. */
export const endsOf = ({ ancestors, position, atMost = position.offset }: Extent): readonly Position[] => [
  ...ancestors,
  { history: position.history, offset: atMost },
];

export const isWithin = (position: Position, ends: readonly Position[]): boolean =>
  ends.some(({ history, offset }) => history === position.history && offset >= position.offset);

/** It is false only if the copy certainly lacks something up to this position. */
export const reaches = (extent: Extent, position: Position): boolean => isWithin(position, endsOf(extent));

/** `ahead` has all that the other has, and certainly more. In a fork, each has something that the other lacks. */
export type Relation = 'equal' | 'ahead' | 'behind' | 'forked' | 'unknown';

interface Placed {
  readonly extent?: Extent | undefined;
}

/** Returns what the first copy is to the second. */
export function relationOf({ extent: first }: Placed, { extent: second }: Placed): Relation {
  if (first === undefined || second === undefined) return 'unknown';
  const isContained = reaches(second, first.position);
  if (reaches(first, second.position)) return isContained ? 'equal' : 'ahead';
  return isContained ? 'behind' : 'forked';
}

export const isAhead = (first: Extent | undefined, second: Extent | undefined): boolean =>
  relationOf({ extent: first }, { extent: second }) === 'ahead';

/** No position shows what it holds: somebody else has written it, or it has loaded files that should have a position and have none. */
export const mayHoldAnything = ({ hasOutsideWrites, isRestored, extent, isUnrecorded }: Observation): boolean =>
  hasOutsideWrites === true || (isRestored === true && extent === undefined && isUnrecorded === false);

/** Returns the last position that both have. */
export function forkBetween(first: Extent, second: Extent): Position | undefined {
  const theirs = new Map(endsOf(second).map(({ history, offset }) => [history, offset]));
  const common = endsOf(first).findLast(({ history }) => theirs.has(history));
  return common && { history: common.history, offset: Math.min(common.offset, theirs.get(common.history)!) };
}

export function describeExtent(extent: Pick<Extent, 'position' | 'writtenAt'> | undefined): string {
  if (extent === undefined) return 'an unknown position';
  const { position, writtenAt } = extent;
  const time = writtenAt === undefined ? '' : `, last written ${isoTime(writtenAt)}`;
  return `offset ${position.offset} of history ${position.history.slice(0, 12)}${time}`;
}
