// Opens a group's log and state, makes them fit each other, and starts the group in the epoch that they have reached.
import { assert } from '@reknit/base';
import { UnreadableLogError } from '@reknit/consensus';
import type { LogIdentity } from '@reknit/wal';
import { epochAtStart, epochSince } from '../configuration/epoch-at-start.js';
import { groupRecordOf } from '../configuration/group-record.js';
import type { Configuration } from '../configuration/record.js';
import type { GroupName } from '../options.js';
import { replicaName } from '../shards/table.js';
import { REPLACE_OR_RESTORE, StartError } from '../start-error.js';
import { fitLog } from './fit-log.js';
import { Group } from './group.js';
import type { GroupHost, ShardOptions } from './group-host.js';

export interface OpenGroupOptions {
  readonly name: GroupName;
  /** A new log begins with this identity. */
  readonly identity: LogIdentity;
  /** The newest configuration that the member knows. */
  readonly configuration: Configuration | undefined;
  readonly shard?: ShardOptions;
}

/** Throws StartError. */
export function openGroup(host: GroupHost, options: OpenGroupOptions): Group {
  try {
    return open(host, options);
  } catch (error) {
    if (!(error instanceof UnreadableLogError)) throw error;
    const places = host.damage.inLog.join('; ');
    throw new StartError(
      'log-damaged',
      `the log of keyspace ${options.name} in ${host.directory.path}/wal is damaged: ${error.message}${places === '' ? '' : ` (${places})`}`,
      REPLACE_OR_RESTORE,
      { cause: error },
    );
  }
}

function open(host: GroupHost, { name, identity, configuration, shard }: OpenGroupOptions): Group {
  const { runtime, options, directory, wal } = host;
  const { genesis } = directory;
  assert(genesis !== undefined, 'groups run after the genesis');
  const entries = wal.groups.get(identity.group);
  const storageName = shard === undefined ? name : replicaName(identity.group);
  const space = host.states.open({ options, directory, log: runtime.log, name, storageName, branch: identity.branch, entries });
  const place = { runtime, directory: directory.path, wal, storageName };
  try {
    const log = fitLog(place, name, identity, space.flushed, groupRecordOf(space).stage);
    const at =
      shard === undefined
        ? epochAtStart(host.self, genesis, space, log, configuration)
        : epochSince(shard.first, space, log, shard.addedIn !== undefined);
    return new Group(host, { name, storageName, shard, log, space, at });
  } catch (error) {
    // The member goes on without this replica.
    if (shard !== undefined) space.close();
    throw error;
  }
}
