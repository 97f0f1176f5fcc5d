// Opens a group's log and state, makes them fit each other, and starts the group in the epoch that they have reached.
import { assert } from '@reknit/base';
import { UnreadableLogError } from '@reknit/consensus';
import type { LogIdentity } from '@reknit/wal';
import { epochAtStart } from '../configuration/epoch-at-start.js';
import { groupRecordOf } from '../configuration/group-record.js';
import type { Configuration } from '../configuration/record.js';
import type { KeyspaceName } from '../options.js';
import { REPLACE_OR_RESTORE, StartError } from '../start-error.js';
import { openState } from '../storage/open-state.js';
import { fitLog } from './fit-log.js';
import { Group } from './group.js';
import type { GroupHost } from './group-host.js';

export interface OpenGroupOptions {
  readonly name: KeyspaceName;
  /** A new log begins with this identity. */
  readonly identity: LogIdentity;
  /** The newest configuration that the member knows. */
  readonly configuration: Configuration | undefined;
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

function open(host: GroupHost, { name, identity, configuration }: OpenGroupOptions): Group {
  const { runtime, options, directory, wal } = host;
  const { genesis } = directory;
  assert(genesis !== undefined, 'groups run after the genesis');
  const entries = wal.groups.get(identity.group);
  const space = openState({ options, directory, log: runtime.log, name, branch: identity.branch, entries });
  const log = fitLog({ runtime, directory: directory.path, wal }, name, identity, space.flushed, groupRecordOf(space).stage);
  return new Group(host, { name, log, space, at: epochAtStart(host.self, genesis, space, log, configuration) });
}
