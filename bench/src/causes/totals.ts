// The totals of a run, for the terminal and for the suite that publishes them.
import { writeFileSync } from 'node:fs';
import type { Score } from '../report/results.js';

export type Verdict = Readonly<Record<'isDecoy' | 'isNamed' | 'isFalse' | 'misleads', boolean>> & {
  readonly name: string;
  /** What the page lacks of the end of the log, and of the changes. */
  readonly omissions: readonly string[];
  /** The sound instances in front of the root that were restarted, once for each restart. */
  readonly restartedInFront?: readonly string[];
};

/** Returns the line for the terminal. @param file gets the totals as JSON */
export function reportScore(verdicts: readonly Verdict[], file: string | undefined): string {
  const share = (ofDecoys: boolean): Score['faults'] => {
    const some = verdicts.filter(({ isDecoy }) => isDecoy === ofDecoys);
    return [some.filter(({ isNamed }) => isNamed).length, some.length];
  };
  const isOfChains = verdicts.some(({ restartedInFront }) => restartedInFront !== undefined);
  const score: Score = {
    faults: share(false),
    decoys: share(true),
    falselyConfirmed: verdicts.filter(({ isFalse }) => isFalse).length,
    misleading: verdicts.filter(({ misleads }) => misleads).length,
    tellingLess: verdicts.filter(({ omissions }) => omissions.length > 0).length,
    ...(isOfChains && { restartsInFront: verdicts.flatMap(({ restartedInFront = [] }) => restartedInFront).length }),
    missed: verdicts.filter(({ isNamed }) => !isNamed).map(({ name }) => name),
  };
  if (file !== undefined) writeFileSync(file, JSON.stringify(score));
  return `faults named: ${score.faults.join(' of ')}; decoys seen through: ${score.decoys.join(' of ')}; falsely confirmed: ${score.falselyConfirmed}; misleading: ${score.misleading}; telling less than the log: ${score.tellingLess}${isOfChains ? `; restarts in front of the root: ${score.restartsInFront}` : ''}`;
}

const NAMED_SHARE_MIN = 0.8;

export const isGoodEnough = (verdicts: readonly Verdict[]): boolean =>
  !verdicts.some(({ misleads, omissions }) => misleads || omissions.length > 0) &&
  verdicts.filter(({ isNamed }) => isNamed).length >= NAMED_SHARE_MIN * verdicts.length;
