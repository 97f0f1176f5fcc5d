// Tells which branches belong to one history, and which of them compete for a restore. Pure: it needs only the catalogue.
import type { Branch } from './catalogue.js';

/** A restore jumps by a billion revisions or more. No gap in one history is half as long. */
const JUMP_MIN = 500_000_000;
/** A cluster that was restored before has revisions above this. Its next jump is a million for each second since then. */
const RESTORED_REVISION_MIN = 2_000_000_000;
const LATER_JUMP_MIN = 500_000;
/** Two writers overlap for a moment after a fail-over, and their clocks differ. */
const OVERLAP_MS = 60_000;

/** Whether a restore lies between two revisions, by their distance. */
export const isJump = (from: number, to: number): boolean =>
  to - from >= (from > RESTORED_REVISION_MIN ? LATER_JUMP_MIN : JUMP_MIN);

export const firstRevisionOf = ({ snapshots, logs }: Branch): number => snapshots[0]?.revision ?? logs[0]?.after ?? 0;

/** Tells whether both ids are known, and differ. */
export const differ = (a: string | undefined, b: string | undefined): boolean => a !== undefined && b !== undefined && a !== b;

/** The notes of the writers decide. Earlier versions wrote no lineage, so revisions that go back or jump also part two branches. */
export function isSameHistory(a: Branch, b: Branch): boolean {
  if (a.name === b.name) return true;
  if (a.origin?.lineage !== b.origin?.lineage || differ(a.origin?.store, b.origin?.store)) return false;
  if (a.history !== undefined && b.history !== undefined) return a.history.id === b.history.id;
  if (a.origin?.store !== undefined && b.origin?.store !== undefined) return true;
  const [older, newer] = a.firstTime <= b.firstTime ? [a, b] : [b, a];
  const first = firstRevisionOf(newer);
  const goesBack = [...older.snapshots, ...older.logs].some(({ time, revision }) => time <= newer.firstTime && revision > first);
  return a.cluster === b.cluster && !goesBack && !isJump(older.lastRevision, first);
}

export const historyOf = (branches: readonly Branch[], branch: Branch): readonly Branch[] =>
  branches.filter((other) => isSameHistory(other, branch));

/** When this history began to write here, or was last declared the successor of all others. */
export const beginOf = (branches: readonly Branch[], branch: Branch): number =>
  Math.min(
    ...historyOf(branches, branch)
      .filter(({ generation }) => generation === branch.generation)
      .map(({ firstTime, history }) => Math.min(firstTime, history?.time ?? firstTime)),
  );

/** Returns the branches that went on after the chosen one had begun, and hold what it lacks. A restore cannot decide between them. */
export function rivalsOf(branches: readonly Branch[], chosen: Branch): readonly Branch[] {
  const began = beginOf(branches, chosen);
  return branches.filter((other) => {
    if (other.name === chosen.name || other.snapshots.length === 0 || other.lastTime <= began) return false;
    if (!isSameHistory(other, chosen)) return true;
    if (other.generation < chosen.generation) return other.lastRevision > chosen.lastRevision;
    return other.generation === chosen.generation && ranSideBySide(other, chosen);
  });
}

/** Clusters on different machines can have equal ids, but one cluster is never at two revisions for long. */
function ranSideBySide(a: Branch, b: Branch): boolean {
  const overlapMs = Math.min(a.lastTime, b.lastTime) - Math.max(a.firstTime, b.firstTime);
  return overlapMs > OVERLAP_MS && (a.lastRevision < firstRevisionOf(b) || b.lastRevision < firstRevisionOf(a));
}

/** The branch that a restore takes if it is given no branch, time or revision, and no rival exists. */
export const newestRestorable = (branches: readonly Branch[]): Branch | undefined =>
  branches.find(({ snapshots }) => snapshots.length > 0);
