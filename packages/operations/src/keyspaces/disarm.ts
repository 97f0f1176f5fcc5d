// Lets the shards of a keyspace take writes again after the alarm NOSPACE.
import { messageOf } from '@reknit/base';
import { compactHistory } from '@reknit/members';
import { connectTo } from '../cluster/deployment/connections.js';
import { findCluster } from '../cluster/deployment/find-cluster.js';
import { OperationError } from '../common/operation-error.js';
import { describeKeyspace, type KeyspaceAccess } from './keyspaces.js';

export interface DisarmOptions extends KeyspaceAccess {
  /** Compacts the history of each of these shards first. */
  readonly compact?: boolean;
  readonly onDisarmed?: (shard: string) => void;
}

export interface Disarmed {
  /** The indexes of the shards that had the alarm. */
  readonly disarmed: readonly number[];
  /** The indexes of the shards that do not answer, or have the alarm CORRUPT. */
  readonly failing: readonly number[];
}

export async function disarmKeyspace(name: string, { compact, onDisarmed, ...access }: DisarmOptions): Promise<Disarmed> {
  const { id, shards } = await describeKeyspace(name, access);
  const troubled = shards.filter(({ error }) => error !== undefined);
  const disarmed = troubled
    .filter(({ alarms = [] }) => alarms.includes('NOSPACE') && !alarms.includes('CORRUPT'))
    .map(({ index }) => index);
  for (const index of disarmed) {
    await using shard = connectTo(findCluster(access.endpoints), { keyspace: `${name}#${id}/${index}` });
    try {
      if (compact === true) await compactHistory(shard, 'quota');
      await shard.maintenance.disarmNoSpace();
    } catch (error) {
      throw new OperationError(`${name}/${index} was not disarmed: ${messageOf(error)}`, `see  reknit keyspace describe ${name}`);
    }
    onDisarmed?.(`${name}/${index}`);
  }
  return { disarmed, failing: troubled.map(({ index }) => index).filter((index) => !disarmed.includes(index)) };
}
