// Gathers what `outagesAfterStop` needs to say what the stop of one host of a fleet would end.

import { type Outage, outagesAfterStop } from '@reknit/health';
import { readShardLayout } from '@reknit/members';
import { type PlacedShard, shardsIn } from '@reknit/model';
import { connectTo } from '../deployment/connections.js';
import { clusterIn, type FoundCluster } from '../deployment/find-cluster.js';
import { readAgentConfig } from '../layout/agent-config.js';
import { readStatus } from '../status/status.js';

const SHARDS_TIMEOUT_MS = 3000;

/**
 * Resolves with nothing for a single machine, and if no agent answers, because a stop must work whatever is broken.
 * @param host is this host by default
 */
export async function outlookOfStop(
  dataDir: string,
  { host, ...manner }: { readonly host?: string | undefined; readonly handsOver: boolean; readonly keepsPrograms?: boolean },
): Promise<readonly Outage[]> {
  const { gossip, components = [] } = readAgentConfig(dataDir) ?? {};
  if (gossip?.host === undefined) return [];
  const cluster = clusterIn(dataDir);
  const { agent, answers } = await readStatus(cluster, 'fleet');
  if (agent?.evidence === undefined) return [];
  const singletons = components.filter(({ policy }) => (policy.hosts?.length ?? 0) > 1 && policy.whenCutOff !== 'run');
  return outagesAfterStop(
    { ...agent.evidence, ...answers },
    {
      host: host ?? gossip.host,
      ...manner,
      drainedHosts: agent.drainedHosts ?? [],
      shards: answers?.shards?.keyspaces.length && answers.shards.failure === undefined ? await shardsOf(cluster) : [],
      singletons: singletons.map(({ name }) => name),
    },
  );
}

async function shardsOf(cluster: FoundCluster): Promise<readonly PlacedShard[]> {
  await using client = connectTo(cluster);
  return shardsIn(await readShardLayout(client, { timeoutMs: SHARDS_TIMEOUT_MS }));
}
