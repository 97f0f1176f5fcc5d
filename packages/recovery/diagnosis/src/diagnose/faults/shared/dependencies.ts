// Finds the dependencies of a subject that are ill for a reason of their own.
import type { Facts, Neighbour } from '@reknit/model';

export const sickDependencies = ({ neighbours }: Facts): readonly Neighbour[] =>
  neighbours.filter(({ dependsOn, verdict }) => dependsOn && verdict !== 'planned-stop' && verdict !== 'dependency-down');

/** Returns those that fell ill no later than the subject. */
export const earlierDependencies = (f: Facts): readonly Neighbour[] =>
  sickDependencies(f).filter(({ since }) => f.onset !== undefined && since <= f.onset);
