// Majorities of a fixed set of voters. Learners never come here.
import { assert } from '@reknit/base';

/** The smallest number of voters of which any two groups share one. */
export const majorityOf = (voters: number): number => Math.floor(voters / 2) + 1;

/**
 * Returns the highest value that a majority has reached: for example 5 for [7, 5, 2]. It sorts `values` in place, so callers pass
 * a scratch array.
 */
export function reachedByMajority<Value extends number>(values: Value[]): Value {
  assert(values.length > 0, 'a quorum has voters');
  sortDownwards(values);
  return values[majorityOf(values.length) - 1]!;
}

/**
 * This is an insertion sort. It runs several times a turn on a handful of voters, where calling `Array.sort` costs more than the
 * work.
 */
function sortDownwards(values: number[]): void {
  for (let next = 1; next < values.length; next++) {
    const value = values[next]!;
    let at = next;
    for (; at > 0 && values[at - 1]! < value; at--) values[at] = values[at - 1]!;
    values[at] = value;
  }
}
