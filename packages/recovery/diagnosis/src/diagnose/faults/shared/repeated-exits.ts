// Finds series of unrequested exits that happened in the same way.
import type { Facts, PastExit } from '@reknit/model';

/** A fifth equal exit has come after four growing waits, so the cause is not temporary. */
export const LOOP_EXITS = 5;
/** With the default back-off, five starts that fail at once take about four seconds; slow starts fail slowly. */
export const LOOP_WITHIN_MS = 60_000;

/** Returns the newest consecutive exits that are alike and within the time. An exit with unknown status matches no other. */
export function repeatedExits({ exits, at }: Pick<Facts, 'exits' | 'at'>): readonly PastExit[] {
  const newest = exits.at(-1)?.exit;
  if (newest === undefined) return [];
  const isLike = ({ exit, at: then }: PastExit): boolean =>
    exit?.code === newest.code && exit?.signal === newest.signal && at - then <= LOOP_WITHIN_MS;
  return exits.slice(exits.findLastIndex((exit) => !isLike(exit)) + 1);
}

export const repeatedExitCount = (facts: Pick<Facts, 'exits' | 'at'>): number => repeatedExits(facts).length;
