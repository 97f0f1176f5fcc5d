// What each part of the suite is given.
import type { Cluster } from '../../cluster/cluster.js';
import type { SystemName } from '../../cluster/systems.js';

export interface Trial {
  /** The number of keys. */
  readonly keys: number;
  /** The data of the member that is lost. */
  readonly megabytes: number;
  /** The megabytes a second that each member may send in a rebuild. */
  readonly copyRate: number;
  /** Starts a cluster that is stopped after the part. */
  start(members: number, flags?: readonly string[]): Promise<Cluster>;
  /** Starts three members of the version to compare with, if one was given. */
  startBaseline(): Promise<Cluster | undefined>;
  /** Starts three members of etcd. It is undefined if etcd is not compared. */
  readonly startEtcd: ((flags: readonly string[]) => Promise<Cluster>) | undefined;
  /** @param system by default the Reknit that is measured */
  note(row: string, value: number, system?: SystemName): void;
  /** Says on the page why a row is missing. */
  leaveOut(reason: string): void;
}

/** V8's compiler takes as much processor time as the requests for a member's first 30,000, and little after 70,000. */
export const warmUpFor = (keys: number): number => Math.min(keys, 70_000);
