// What the parts of the suite `scale` share: a cluster, and what it holds.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Member } from '@reknit/drill/kit';
import type { Cluster } from '../../cluster/cluster.js';
import { settled } from '../settled.js';
import { countWrongKeys } from '../verify.js';
import { type Calls, expectStored } from './calls.js';

/** Lone puts run through other code than batches, which V8 compiles only after some thousand runs. */
const LONE_PUTS_WARM_UP = 3000;
/** A p99 needs some hundred samples. */
const AT_REST_MS = 5000;

export interface Trial {
  readonly cluster: Cluster;
  readonly calls: Calls;
  /** The size that is measured. */
  readonly keys: number;
  /** The cluster holds the load's first `keys` keys, and the first `rewritten` of them have two versions. */
  readonly held: { keys: number; rewritten: number };
  note(row: string, value: number): void;
}

export async function p99AtRest({ cluster, calls }: Trial, leader: Member): Promise<number> {
  await calls.repeat(LONE_PUTS_WARM_UP, 1, () => calls.probe(leader));
  await settled(cluster);
  return await calls.p99Beside(leader, sleep(AT_REST_MS));
}

export async function expectValues(cluster: Cluster, keys: number): Promise<void> {
  const { sampled, wrong } = await countWrongKeys(cluster, 0, keys);
  expectStored(sampled - wrong, sampled, 'right values');
}
