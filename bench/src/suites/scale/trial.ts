// What the parts of the suite `scale` share: a cluster, and what it holds.
import type { Cluster } from '../../cluster/cluster.js';
import { countWrongKeys } from '../verify.js';
import { type Calls, expectStored } from './calls.js';

export interface Trial {
  readonly cluster: Cluster;
  readonly calls: Calls;
  /** The size that is measured. */
  readonly keys: number;
  /** The cluster holds the load's first `keys` keys, and the first `rewritten` of them have two versions. */
  readonly held: { keys: number; rewritten: number };
  note(row: string, value: number): void;
}

export async function expectValues(cluster: Cluster, keys: number): Promise<void> {
  const { sampled, wrong } = await countWrongKeys(cluster, 0, keys);
  expectStored(sampled - wrong, sampled, 'right values');
}
