// Asks a cluster about its sharded keyspaces, for `status`, `check` and an upgrade.
import type { Client } from '@reknit/client';
import { reportOfLayout, type ShardsReport } from '@reknit/health';
import { createShardedStore, parseVitals, readShardLayout } from '@reknit/members';
import { lacksMajority, shardsIn } from '@reknit/model';
import { compareShards, type ReplicaComparison } from '@reknit/repair';
import { createNodeClock } from '@reknit/runtime/node';
import { reasonOf } from '../../common/operation-error.js';
import { givenPlatform } from '../../common/platform.js';
import { type ClusterAccess, connectionOptions, getFrom } from '../deployment/connections.js';

const VITALS_TIMEOUT_MS = 1500;

/** Never rejects. If the cluster does not answer, the report has only the failure. */
export const askShards = (client: Client, timeoutMs: number): Promise<ShardsReport> =>
  readShardLayout(client, { timeoutMs }).then(
    (layout) => reportOfLayout(layout, 0),
    (error: unknown) => ({ keyspaces: [], failure: reasonOf(error) }),
  );

/** Returns the keyspaces that any of these members has stored. It needs no quorum. */
export async function keyspacesKnownAt(access: ClusterAccess, endpoints: readonly string[]): Promise<readonly string[]> {
  const answers = await Promise.all(endpoints.map((each) => getFrom(access, `${each}/reknit/vitals`, VITALS_TIMEOUT_MS)));
  return [...new Set(answers.flatMap((each) => (each.kind === 'answered' ? (parseVitals(each.body)?.keyspaces ?? []) : [])))];
}

/** Compares the replicas of every shard. A keyspace whose shards cannot be found is one comparison that is `incomplete`. */
export async function compareAllShards(
  access: ClusterAccess,
  timeoutMs: number,
  lost: 'compared' | 'left out' = 'compared',
): Promise<readonly ReplicaComparison[]> {
  using store = createShardedStore({ endpoints: access.endpoints, ...connectionOptions(access) });
  const layout = await store.layout({ timeoutMs }).catch(() => undefined);
  if (layout !== undefined)
    return await compareShards({
      store,
      clock: givenPlatform()?.clock ?? createNodeClock(),
      members: layout.members,
      shards: shardsIn(layout).filter((shard) => lost === 'compared' || !lacksMajority(shard)),
      timeoutMs,
    });
  const names = await keyspacesKnownAt(access, access.endpoints);
  return names.map((keyspace) => ({ keyspace, revision: undefined, replicas: [], verdict: 'incomplete' }));
}
