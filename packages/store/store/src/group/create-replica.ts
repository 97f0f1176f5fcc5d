// Creates a group's replica from what is on disk, and stores the pre-flight note that it must find again after a restart.

import {
  type ConfigurationEpoch,
  type HardState,
  type Index,
  type MultiEpochLog,
  protocols,
  ReconfigurableReplica,
} from '@reknit/consensus';
import type { LogHardState } from '@reknit/wal';
import { RETAINED_BYTES_MAX } from '../shards/budget.js';
import type { DataDirectory, Prepared } from '../storage/data-directory.js';
import type { GroupHost, GroupOptions } from './group-host.js';

/** The pulses of the members detect a hung leader, so an idle shard needs heartbeats only to prevent elections. */
const IDLE_HEARTBEAT_TIMEOUTS = 0.4;

export function createReplica(host: GroupHost, { storageName, at, log, space, shard }: GroupOptions): ReconfigurableReplica {
  return new ReconfigurableReplica({
    self: host.self,
    // The log's entries have the protocol's shape; only the brands of their numbers differ.
    log: log as unknown as MultiEpochLog,
    stage: at.stage,
    start: log.epochStart as Index,
    hardState: (log.hardState ?? NO_PROMISES) as HardState,
    applied: space.flushed.index as Index,
    stopped: at.stopped,
    guest: at.guest,
    addedIn: shard?.addedIn,
    prepared: preparedFor(host.directory, storageName) as Pick<ConfigurationEpoch, 'epoch' | 'plan'> | undefined,
    protocols,
    electionTimeout: host.options.electionTimeout,
    heartbeatInterval: host.options.heartbeatInterval,
    idleHeartbeatInterval: shard && IDLE_HEARTBEAT_TIMEOUTS * host.options.electionTimeout,
    ...(shard && { limits: { retainedBytesMax: RETAINED_BYTES_MAX } }),
    random: () => host.runtime.random.next(),
  });
}

const NO_PROMISES: LogHardState = { round: 0, vote: undefined, history: 0, commit: 0 };

/** Durably notes that this member can run the epoch, or returns the reason why it cannot. */
export function recordPrepared(directory: DataDirectory, keyspace: string, stage: ConfigurationEpoch): string | undefined {
  const { protocol } = stage;
  if (protocols[protocol] === undefined) return `its version of Reknit does not know ${protocol}`;
  directory.writePrepared(keyspace, stage);
  return undefined;
}

/** The note still counts after a restart, unless this version cannot run its protocol. */
function preparedFor(directory: DataDirectory, keyspace: string): Prepared | undefined {
  const prepared = directory.prepared(keyspace);
  return prepared !== undefined && protocols[prepared.protocol] !== undefined ? prepared : undefined;
}
