// Asks the agent and the members what a change of hosts depends on, and answers questions about that.
import type { ConfiguredMember } from '@reknit/client';
import type { RoleReport } from '@reknit/failover';
import { type HostEvidence, type HostReport, isElsewhere, isReporting } from '@reknit/health';
import { addressIn, type Roster, type RosterHost } from '@reknit/host/agent';
import { readShardLayout } from '@reknit/members';
import { type PlacedShard, shardsIn } from '@reknit/model';
import { askAgent } from '../cluster/agent/agent-request.js';
import { connectTo } from '../cluster/deployment/connections.js';
import { clusterIn } from '../cluster/deployment/find-cluster.js';
import { OperationError, reasonOf } from '../common/operation-error.js';

export interface Survey {
  readonly roster: Roster;
  readonly hosts: readonly HostEvidence[];
  readonly drainedHosts?: readonly string[] | undefined;
  /** Both are empty on an existing etcd. */
  readonly members: readonly ConfiguredMember[];
  readonly shards: readonly PlacedShard[];
}

/** This allows for a dead endpoint and an election. */
const CALL = { timeoutMs: 10_000 };

/** @throws OperationError */
export async function survey(dataDir: string): Promise<Survey> {
  const cluster = clusterIn(dataDir);
  const readStore = async (): Promise<Pick<Survey, 'members' | 'shards'>> => {
    if (cluster.endpoints.length === 0) return { members: [], shards: [] };
    await using client = connectTo(cluster);
    const [{ members }, layout] = await Promise.all([client.configuration.show(CALL), readShardLayout(client, CALL)]);
    return { members, shards: shardsIn(layout) };
  };
  const store = await readStore().catch((error: unknown) => {
    throw new OperationError(`the store does not answer (${reasonOf(error)})`, 'see  reknit status');
  });
  return await askAgent(cluster, undefined, async (agent) => {
    const roster = await agent.call('roster', {});
    const { evidence, drainedHosts } = await agent.status({ withEvidence: true });
    return { ...store, roster, hosts: evidence?.hosts ?? [], drainedHosts };
  });
}

export const isListed = ({ roster }: Survey, host: RosterHost): boolean => roster.hosts.some(({ name }) => name === host.name);

/** Returns undefined unless the host's agent was heard a moment ago. */
export const reportOf = ({ hosts }: Survey, host: string): HostReport | undefined =>
  hosts.filter(isReporting).find(({ name }) => name === host)?.report;

/** In a fleet, an instance's `name` is that of its host. */
export const rolesOf = ({ hosts }: Survey, database: string): readonly RoleReport[] =>
  hosts
    .filter(isReporting)
    .flatMap(({ report }) => report.replicas ?? [])
    .filter(({ component }) => component === database);

export const primaryOf = (seen: Survey, database: string): RoleReport | undefined =>
  rolesOf(seen, database).find(({ term }) => term?.serves === true);

/** Several hosts may share an address, so a member that another one reports does not count. */
export function memberOn({ members, hosts }: Survey, host: RosterHost): ConfiguredMember | undefined {
  const ofOthers = hosts
    .flatMap((each) => (each.name !== host.name && isReporting(each) ? each.report.subjects : []))
    .flatMap((each) => (isElsewhere(each) ? [] : each.subject));
  const here = members.filter(({ peerUrls }) => peerUrls.some((url) => url.includes(`//${addressIn(host.address)}:`)));
  return here.find(({ name }) => !ofOthers.includes(name));
}

export const shardsOn = ({ shards }: Survey, member: ConfiguredMember | undefined): readonly PlacedShard[] =>
  shards.filter(({ members }) => member !== undefined && members.includes(member.name));
