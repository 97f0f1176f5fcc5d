// What each part of the suite is given.
import type { Cluster } from '../../cluster/cluster.js';

export interface Trial {
  /** Each part measures with both numbers of keys. The second is ten times the first. */
  readonly sizes: readonly [number, number];
  /** The data of the member that is lost. */
  readonly megabytes: number;
  /** Starts a cluster that is stopped after the part. */
  start(members: number, flags?: readonly string[]): Promise<Cluster>;
  /** Starts three members of the version to compare with, if one was given. */
  startBaseline(): Promise<Cluster | undefined>;
  note(row: string, value: number): void;
}

/** V8 compiles code only after some thousand runs. */
export const warmUpFor = (keys: number): number => Math.min(keys, 20_000);
