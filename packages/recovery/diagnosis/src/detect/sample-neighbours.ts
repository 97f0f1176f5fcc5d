// Each record of an incident holds the facts of its diagnosis. If hundreds fail together and each lists all others, the journal grows
// with the square of their number.
import type { Neighbour } from '@reknit/model';

const COMPLETE_MAX = 16;
/** No rule asks for more neighbours of one kind. */
const NEAREST_MAX = 3;

/** Of many neighbours that are alike it keeps the earliest, which may be the cause, and those that failed nearest to the onset. */
export function sampleNeighbours(all: readonly Neighbour[], onset: number): readonly Neighbour[] {
  if (all.length <= COMPLETE_MAX) return all;
  const kinds = Map.groupBy(
    all.toSorted((a, b) => a.since - b.since),
    (each) => `${each.sameGroup} ${each.dependsOn} ${each.verdict}`,
  );
  const byNearness = (a: Neighbour, b: Neighbour): number => Math.abs(a.since - onset) - Math.abs(b.since - onset);
  return [...kinds.values()].flatMap((alike) => [...alike.slice(0, 1), ...alike.slice(1).sort(byNearness).slice(0, NEAREST_MAX)]);
}
