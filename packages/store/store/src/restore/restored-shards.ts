// The sharded keyspaces of a restored cluster. The restore cannot know where the shards will be placed, so it loads every shard into
// the directory of every member, under the id that the first table will give it. The leader of `_system` proposes that table. Each
// member then opens the replicas that it is given, and deletes the others like any leftover.
import { EMPTY_BYTES } from '@reknit/base';
import type { SnapshotContent } from '@reknit/etcd-snapshot';
import { placeEvenly } from '@reknit/hashring';
import { type LoadOutcome, loadKeySpace } from '@reknit/mvcc';
import type { Configuration } from '../configuration/record.js';
import type { MemberOptions } from '../options.js';
import { type ReportOf, ringOf, withPlacements } from '../shards/placement.js';
import { EMPTY_TABLE, FIRST_ID, type KeyspaceRecord, replicaName, type ShardTable } from '../shards/table.js';
import type { RestoredKeyspace } from './restored-record.js';
import { LOADED, type RestoredDirectory } from './restored-state.js';

/** As at a creation, a keyspace takes one id, and its shards take the following ones. */
const idAfter = (earlier: readonly RestoredKeyspace[]): number => earlier.reduce((id, { shards }) => id + 1 + shards, FIRST_ID);

export interface ShardToLoad {
  /** All keyspaces of the restore, in the order of its record. */
  readonly keyspaces: readonly RestoredKeyspace[];
  readonly name: string;
  readonly index: number;
  readonly content: SnapshotContent;
}

/** Alarms are left out, because they name the old members. @param done called once */
export function loadShard(
  { dataDirectory, pagesHome }: Pick<MemberOptions, 'dataDirectory' | 'pagesHome'>,
  { keyspaces, name, index, content }: ShardToLoad,
  done: (outcome: LoadOutcome) => void,
): void {
  const at = keyspaces.findIndex((keyspace) => keyspace.name === name);
  const storageName = replicaName(idAfter(keyspaces.slice(0, at)) + 1 + index);
  const keyspace = `${name}/${index}`;
  try {
    const home = pagesHome(storageName, `${dataDirectory}/keyspaces/${storageName}`, keyspace);
    loadKeySpace(home, { ...content, position: LOADED, configuration: EMPTY_BYTES, keyspace }, done);
  } catch (error) {
    done({ ok: false, error });
  }
}

/** Tells whether the replica with this name began with a loaded state. A replica that a move adds gets a later id. */
export const isRestoredReplica = ({ restored }: RestoredDirectory, storageName: string): boolean =>
  Number(/^replica-(\d+)$/.exec(storageName)?.[1]) < idAfter(restored?.keyspaces ?? []);

/** No other table may come first, because it would give the ids of the loaded shards to others. */
export const awaitsRestoredTable = ({ restored }: RestoredDirectory, now: Configuration | undefined): boolean =>
  restored?.keyspaces !== undefined && now?.shards === undefined;

/**
 * Returns undefined unless the table is due. Only the founders have the loaded shards. If they are fewer than a keyspace asks
 * for, its shards begin with fewer replicas, and get the others when members are added. With too few failure domains, replicas
 * share one until there are more.
 */
export function restoredTable(directory: RestoredDirectory, now: Configuration, reportOf: ReportOf): ShardTable | undefined {
  const { restored, genesis } = directory;
  if (!awaitsRestoredTable(directory, now)) return undefined;
  const all = restored?.keyspaces ?? [];
  const members = now.members.filter(({ id, role }) => role === 'voter' && genesis?.voters[id] !== undefined).map(({ id }) => id);
  // A founder's first pulse names its failure domain.
  if (members.some((member) => reportOf(member) === undefined)) return undefined;
  const table = withPlacements(EMPTY_TABLE, members, reportOf);
  const keyspaces = all.map(({ name, shards: count, replicas, hash }, at): KeyspaceRecord => {
    const id = idAfter(all.slice(0, at));
    const names = Array.from({ length: count }, (_, index) => `${name}/${index}`);
    const placed = placeEvenly(ringOf(table, members), names, { replicas: Math.min(replicas, members.length), spread: 'prefer' });
    const shards = [...placed.values()].map((holders, index) => {
      // The ring returns the ids that it was given.
      const ids = holders as typeof members;
      const first = ids.map((member) => ({ member, id: id + 1 + index }));
      return { id: id + 1 + index, epoch: 1, protocol: now.protocol, founders: [...ids].sort(), replicas: first };
    });
    return { name, id, hash, replicas, firstProtocol: now.protocol, balancedOver: members, shards };
  });
  return { ...table, nextId: idAfter(all), keyspaces };
}
