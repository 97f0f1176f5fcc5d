// Compares the members' hashes at one revision, in both keyspaces and in each shard. Then each member reads and checks all that it has stored.
import { createEtcdStoreClient } from '@reknit/members';
import { compareReplicas, type ReplicaComparison } from '@reknit/repair';
import { createNodeClock } from '@reknit/runtime/node';
import { invalidError } from '../../common/operation-error.js';
import { givenPlatform } from '../../common/platform.js';
import { connectionOptions } from '../deployment/connections.js';
import { findCluster } from '../deployment/find-cluster.js';
import { currentEndpoints } from './members.js';
import { type MemberScrub, scrubMember } from './scrub.js';
import { compareAllShards } from './shards.js';

const TIMEOUT_MS = 3000;

export interface ReplicaCheck {
  readonly verdict: ReplicaComparison['verdict'];
  readonly comparisons: readonly ReplicaComparison[];
  readonly scrubs: readonly MemberScrub[];
}

export async function checkReplicas(options: { readonly endpoints?: string }): Promise<ReplicaCheck> {
  const found = findCluster(options.endpoints);
  if (found.endpoints.length === 0)
    throw invalidError('this agent has no nodes, and so no replicas', 'name the members with  --endpoints');
  const endpoints = options.endpoints === undefined ? await currentEndpoints(found) : found.endpoints;
  const store = createEtcdStoreClient(endpoints, connectionOptions(found));
  const core = await compareReplicas({
    store,
    clock: givenPlatform()?.clock ?? createNodeClock(),
    endpoints,
    timeoutMs: TIMEOUT_MS,
  });
  store.close();
  const isAnswered = core.some(({ revision }) => revision !== undefined);
  const comparisons = [...core, ...(isAnswered ? await compareAllShards({ ...found, endpoints }, TIMEOUT_MS) : [])];
  const scrubs = await Promise.all(endpoints.map((endpoint) => scrubMember(found, endpoint, TIMEOUT_MS)));
  const isWhole = scrubs.every(({ state }) => state === 'whole' || state === 'unsupported');
  const compared = verdictOf(comparisons);
  // Equal hashes say nothing of the index, so they do not make a member that is damaged or unread equal to the others.
  return { verdict: compared === 'equal' && !isWhole ? 'incomplete' : compared, comparisons, scrubs };
}

const verdictOf = (comparisons: readonly ReplicaComparison[]): ReplicaComparison['verdict'] =>
  comparisons.find(({ verdict }) => verdict === 'different')?.verdict ??
  comparisons.find(({ verdict }) => verdict === 'incomplete')?.verdict ??
  'equal';
