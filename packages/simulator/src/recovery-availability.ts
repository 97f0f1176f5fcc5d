// This file computes availability from recovery times. The number of members that are down is a birth-death Markov chain
// (Trivedi, "Probability and Statistics with Reliability, Queuing, and Computer Science Applications", chapter 8). The group
// serves while a majority is up, except for a short outage whenever its leader fails.
//
// If members are repaired independently, only the mean time to repair matters, not its distribution. So a few faults that wait
// for a human can outweigh all that heal in a second.
import { assert } from '@reknit/base';
import { faultTolerance } from './quorum-availability.js';

export interface RecoveryTimes {
  readonly members: number;
  /** The mean time between two faults of a member, in milliseconds like all times here. */
  readonly mttf: number;
  /** The mean time from a fault until the member is back and has caught up. */
  readonly mttr: number;
  /** The mean time from a fault of the leader until clients are served again, or 0 if they notice nothing. */
  readonly mttm: number;
  /** The share of faults that is detected and repaired without a human. The default is 1. */
  readonly coverage?: number;
  /** The mean time in which a human repairs one of the other faults. The default is `mttr`. */
  readonly mttrByHuman?: number;
  /** The number of members that the engine's brakes allow to be under repair at once. The default is all. */
  readonly repairsAtOnce?: number;
}

export interface Availability {
  /** The share of time in which clients are served. */
  readonly share: number;
  /** The share of time without a majority. */
  readonly withoutMajority: number;
  /** The share of time in which a majority is electing a leader. */
  readonly electing: number;
  /** The share of time in which the next fault would leave a majority. */
  readonly bearsAnother: number;
}

export function availabilityOf(times: RecoveryTimes): Availability {
  const { members, mttf, mttm, coverage = 1, mttrByHuman = times.mttr, repairsAtOnce = members } = times;
  assert(mttf > 0, 'members live for some time', () => times);
  assert(coverage >= 0 && coverage <= 1, 'a share is between 0 and 1', () => times);
  assert(repairsAtOnce >= 1, 'somebody repairs', () => times);
  const mttr = coverage * times.mttr + (1 - coverage) * mttrByHuman;
  const down = downDistribution({ members, repairsAtOnce, load: mttr / mttf });
  const tolerated = faultTolerance(members);
  const withMajority = sumOf(down.slice(0, tolerated + 1));
  const bearsAnother = sumOf(down.slice(0, tolerated));
  // The leader fails as often as any member. If that costs the majority, no election follows.
  const electing = bearsAnother * Math.min(1, mttm / mttf);
  return { share: withMajority - electing, withoutMajority: 1 - withMajority, electing, bearsAnother };
}

/**
 * Returns the long-run probabilities that 0 … n members are down. With k down, n − k may fail and at most `repairsAtOnce` are
 * being repaired, so p(k + 1) / p(k) = (n − k) · λ / (min(k + 1, repairsAtOnce) · μ). `load` is λ/μ, the mean time to repair
 * divided by the mean time between faults.
 */
function downDistribution({ members, repairsAtOnce, load }: Chain): readonly number[] {
  const weights = [1];
  for (let down = 0; down < members; down++)
    weights.push((weights[down]! * (members - down) * load) / Math.min(down + 1, repairsAtOnce));
  const total = sumOf(weights);
  return weights.map((weight) => weight / total);
}

interface Chain {
  readonly members: number;
  readonly repairsAtOnce: number;
  readonly load: number;
}

const sumOf = (values: readonly number[]): number => values.reduce((sum, value) => sum + value, 0);
