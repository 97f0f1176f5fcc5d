// Asks the members and the agent of a cluster, and derives its conditions.
import { means } from '@reknit/base/codes';
import type { ClusterConfiguration, PlanUnderWay } from '@reknit/client';
import {
  deriveConditions,
  type Health,
  type HealthCondition,
  healthOf,
  localEvidence,
  type MemberAnswers,
  type ShardsReport,
} from '@reknit/health';
import type { AgentStatus } from '@reknit/host/agent';
import { unreachableError } from '../../common/operation-error.js';
import { withOwnDelay } from '../../common/own-delay.js';
import { givenPlatform } from '../../common/platform.js';
import { queryAgent } from '../agent/query-agent.js';
import { connectTo } from '../deployment/connections.js';
import type { FoundCluster } from '../deployment/find-cluster.js';
import { clientUrl, isSpread, type Layout, readLayout } from '../layout/layout.js';
import { isLed, type MemberView, readMembers, roleOf, STATUS_TIMEOUT_MS } from '../store/members.js';
import { askShards, keyspacesKnownAt } from '../store/shards.js';
import { confirmShards } from './confirm-shards.js';
import { readExternalAgents, type Upgrade } from './external-agents.js';
import { evidenceOf } from './health-evidence.js';

export interface ClusterStatus {
  readonly health: Health;
  readonly conditions: readonly HealthCondition[];
  readonly cluster: FoundCluster;
  readonly members: readonly MemberView[];
  readonly agent: AgentStatus | undefined;
  /** What the members have added to the agent's evidence. */
  readonly answers?: MemberAnswers;
  /** The pid of an agent that runs but does not answer. */
  readonly silentPid?: number | undefined;
  /** The change of members or protocol that is under way. */
  readonly plan: PlanUnderWay | undefined;
  /** The unfinished upgrade, if there is one. */
  readonly upgrade: Upgrade | undefined;
}

/** @param scope `local` judges this host and the store only */
export async function readStatus(cluster: FoundCluster, scope: 'fleet' | 'local'): Promise<ClusterStatus> {
  const [{ answers, configuration, shards, isInconclusive }, elsewhere, { answer: agent, silentPid }] = await Promise.all([
    askMembersPatiently(cluster),
    // The agent itself reports an outage of an external etcd.
    readExternalAgents(cluster).catch(() => undefined),
    queryAgent(cluster.dataDir, (connection) => connection.status({ withEvidence: true })),
  ]);
  if (isInconclusive && agent === undefined)
    throw unreachableError(
      'this machine is too busy to tell whether the members answer',
      'try again, or ask from another machine',
    );
  const members = answers.map((member) => ({
    ...member,
    name: nameIn(cluster, member.endpoint) ?? member.name,
    role: roleOf(member.role, subjectAt(agent, member.endpoint)),
  }));
  const upgrade = combinedUpgrade(configuration?.upgrade, elsewhere?.upgrade);
  const dataDir = layoutIn(cluster) === undefined ? undefined : cluster.dataDir;
  const found = evidenceOf({ dataDir, members, agent, silentPid }, givenPlatform()?.clock.wall() ?? Date.now());
  const evidence = isInconclusive ? { ...found, members: undefined, shards: undefined } : { ...found, shards };
  const conditions = deriveConditions(scope === 'local' ? localEvidence(evidence) : evidence);
  const isAnswered = agent !== undefined || members.some(({ role }) => role !== 'unreachable');
  const health = isAnswered ? healthOf(conditions) : 'unreachable';
  return {
    health,
    conditions,
    silentPid,
    cluster,
    members,
    agent,
    answers: { members: evidence.members, shards: evidence.shards },
    plan: configuration?.plan,
    upgrade,
  };
}

interface MembersAnswer {
  readonly answers: readonly MemberView[];
  readonly configuration: ClusterConfiguration | undefined;
  readonly shards?: ShardsReport;
  /** This command could never run for long enough, so only the agent's evidence counts. */
  readonly isInconclusive?: true;
}

/** The time-outs are doubled up to this factor. */
const PATIENCE_MAX = 4;
/** A member is silent if this command could listen for so long. */
const LISTENED_MS_MIN = 1000;

/** A command's own slowness is no evidence, so it asks again if that may explain a missing answer. */
async function askMembersPatiently(cluster: FoundCluster, patience = 1): Promise<MembersAnswer> {
  const { result, delayMs } = await withOwnDelay(() => askMembers(cluster, patience));
  const { answers, shards } = result;
  // Names that are only endpoints mean that the list of members is missing.
  const isMissing = (member: MemberView): boolean =>
    isLed(member)
      ? shards?.failure !== undefined || member.name === member.endpoint
      : member.id === undefined && !means({ text: member.reason ?? '', code: member.code }, 'error.connection-refused');
  if (!answers.some(isMissing) || patience * STATUS_TIMEOUT_MS - delayMs >= LISTENED_MS_MIN) return result;
  return patience < PATIENCE_MAX ? await askMembersPatiently(cluster, 2 * patience) : { ...result, isInconclusive: true };
}

/** A deployment of components alone has no members to ask. */
async function askMembers(cluster: FoundCluster, patience: number): Promise<MembersAnswer> {
  const { endpoints } = cluster;
  if (endpoints.length === 0) return { answers: [], configuration: undefined };
  const client = connectTo(cluster);
  const layout = layoutIn(cluster);
  const areSpread = layout === undefined || isSpread(layout);
  const asked = askShards(client, patience * SHARDS_TIMEOUT_MS);
  const [answers, configuration] = await Promise.all([
    readMembers(client, cluster, { areSpread, withOthers: true, timeoutMs: patience * STATUS_TIMEOUT_MS }),
    // A failure is ignored, because silent members are reported anyway.
    client.configuration.show({ timeoutMs: patience * CONFIGURATION_TIMEOUT_MS }).catch(() => undefined),
  ]);
  // Without a quorum the question about the shards only waits for its time-out. Closing the client ends it.
  if (!answers.some(isLed)) client.close();
  const first = await asked;
  client.close();
  const shards = await confirmShards(first, answers.filter(isLed), (endpoint) => askShardsAt(cluster, endpoint, patience));
  if (shards.failure === undefined) return { answers, configuration, shards };
  const answering = answers.filter(({ role }) => role !== 'unreachable').map(({ endpoint }) => endpoint);
  const keyspaces = (await keyspacesKnownAt(cluster, answering)).map((name) => ({ name }));
  return { answers, configuration, shards: { ...shards, keyspaces } };
}

async function askShardsAt(cluster: FoundCluster, endpoint: string, patience: number): Promise<ShardsReport> {
  await using client = connectTo({ ...cluster, endpoints: [endpoint] });
  return await askShards(client, patience * SHARDS_TIMEOUT_MS);
}

const CONFIGURATION_TIMEOUT_MS = 1500;
/** A shard without a majority answers after an election time-out. */
const SHARDS_TIMEOUT_MS = 3000;

/** Combines the upgrade of the members with that of agents whose records are in an external etcd. */
function combinedUpgrade(members: Upgrade | undefined, agents: Upgrade | undefined): Upgrade | undefined {
  if (members === undefined || agents === undefined) return members ?? agents;
  return { to: Math.max(members.to, agents.to), waitsFor: [...members.waitsFor, ...agents.waitsFor] };
}

export const layoutIn = ({ dataDir }: FoundCluster): Layout | undefined =>
  dataDir === undefined ? undefined : readLayout(dataDir);

function nameIn(cluster: FoundCluster, endpoint: string): string | undefined {
  return layoutIn(cluster)?.nodes.find((node) => clientUrl(node) === endpoint)?.name;
}

export const subjectAt = (agent: AgentStatus | undefined, endpoint: string): AgentStatus['subjects'][number] | undefined =>
  agent?.subjects.find((subject) => subject.endpoint === endpoint);
