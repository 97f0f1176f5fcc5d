// An *outline* has the marks of a replica's history and of its log's unapplied tail. Two outlines show where their replicas differ.
import type { WalGroupLog } from '@reknit/wal';
import { continues, type HashedEntry, type History, type Mark, markOf } from './history.js';

export interface Outline {
  readonly marks: readonly Mark[];
  readonly applied: number;
  /** The running checksum at `applied`. */
  readonly sum: number;
  /** The marks describe the entries up to this one. */
  readonly end: number;
}

/** The entries that this turn is about to hand to the log. */
export interface Pending {
  readonly epoch: number;
  readonly entries: readonly HashedEntry[];
}

export interface Difference {
  /** The first index at which they differ. That alone is normal in an undecided tail. */
  readonly first: number | undefined;
  /** The first index at which they differ although no protocol allows it: both have applied it, or both have it from the same round. */
  readonly forkAt: number | undefined;
}

/** It reads only no-ops and the entries that get a mark, and ends before a hole or damage. */
export function outlineOf(history: History, log: WalGroupLog, pending?: Pending): Outline {
  const marks = [...history.marks];
  const unstored = new Map(pending?.entries.map((entry) => [entry.index, entry]));
  let index = history.index + 1;
  for (; ; index++) {
    const [last, added] = [marks.at(-1), unstored.get(index)];
    const epoch = added === undefined ? log.epochAt(index) : pending?.epoch;
    // A leader's no-ops precede its other entries.
    if (added === undefined && last?.isNoop === false && last.epoch === epoch && last.round === log.roundAt(index)) continue;
    const entry = added ?? log.read(index, index, 0)[0];
    if (entry === undefined || epoch === undefined) break;
    if (!continues(last, entry, epoch)) marks.push(markOf(entry, epoch));
  }
  return { marks, applied: history.index, sum: history.sum, end: index - 1 };
}

/** Leaves out the marks that describe only entries before this one. */
export function outlineFrom(outline: Outline, from: number): Outline {
  const first = outline.marks.findLastIndex(({ index }) => index <= from);
  return { ...outline, marks: outline.marks.slice(Math.max(0, first)) };
}

/** The result is the same in either order. It covers the entries that both outlines describe. */
export function differenceOf(left: Outline, right: Outline): Difference {
  const [end, applied] = [Math.min(left.end, right.end), Math.min(left.applied, right.applied)];
  let first: number | undefined;
  let offset: number | undefined;
  const growsAlike = (one: { readonly sum: number }, other: { readonly sum: number }): boolean => {
    offset ??= (one.sum - other.sum) | 0;
    return offset === ((one.sum - other.sum) | 0);
  };
  for (const [one, other] of overlapping(left.marks, right.marks)) {
    const index = Math.max(one.index, other.index);
    if (index > end) break;
    const isSameRound = one.epoch === other.epoch && one.round === other.round;
    const haveSameChecksums =
      one.index !== other.index || (one.hash === other.hash && (index > applied || growsAlike(one, other)));
    if (isSameRound && one.isNoop === other.isNoop && haveSameChecksums) continue;
    first ??= index;
    if (isSameRound || index <= applied) return { first, forkAt: index };
  }
  return left.applied === right.applied && !growsAlike(left, right)
    ? { first: applied, forkAt: applied }
    : { first, forkAt: undefined };
}

/** Yields the pairs of marks that describe a common index, in the order of the log. */
function* overlapping(left: readonly Mark[], right: readonly Mark[]): Generator<readonly [Mark, Mark]> {
  for (let [l, r] = [0, 0]; l < left.length && r < right.length;) {
    const nextLeft = left[l + 1]?.index ?? Number.POSITIVE_INFINITY;
    const nextRight = right[r + 1]?.index ?? Number.POSITIVE_INFINITY;
    if (left[l]!.index < nextRight && right[r]!.index < nextLeft) yield [left[l]!, right[r]!];
    if (nextLeft <= nextRight) l++;
    if (nextRight <= nextLeft) r++;
  }
}
