// The options of the suites. scripts/benchmarks/suites.mjs reads them from the command line.
import type { ReknitName, SystemName } from './cluster/systems.js';
import type { KillLoad, Kind, ScalePart, ShardsPart } from './report/results.js';

export interface Options {
  readonly suites: readonly Kind[];
  /** The systems to measure beside Reknit. By default each suite has its own. */
  readonly peers: readonly SystemName[] | undefined;
  /** Reknit's protocols to measure. If it is empty, only the peers run. */
  readonly reknit: readonly ReknitName[];
  readonly rounds: number | undefined;
  readonly requests: number;
  readonly inFlight: readonly number[] | undefined;
  readonly loads: readonly KillLoad[];
  readonly perSecond: number | undefined;
  /** The numbers of keys for the suite `scale`. `shards` takes the first. */
  readonly keys: readonly number[] | undefined;
  readonly parts: readonly (ScalePart | ShardsPart)[] | undefined;
  /** The size of the data for the suites `snapshot` and `shards`. */
  readonly megabytes: number | undefined;
  /** The megabytes a second that each member may send when the suite `shards` rebuilds one. */
  readonly copyRate: number;
  /** A built checkout of another version, with which the suite `shards` compares `default`. */
  readonly baseline: string | undefined;
  readonly directory: string;
  /** The folder to which Reknit's members write profiles when they exit. */
  readonly profiles: string | undefined;
  /** A quick run has fewer rounds and keys. */
  readonly quick: boolean;
  readonly docs: boolean;
}
