// Asks the agent for its decisions, or reads its records if it does not answer.

import { EXAMINATION_MS_MAX, type Why } from '@reknit/engine';
import { readLastKnown } from '@reknit/host/agent';
import { subjectsNamed } from '../agent/agent-request.js';
import { type AgentReply, queryAgent, silentAgentSentence } from '../agent/query-agent.js';
import type { FoundCluster } from '../deployment/find-cluster.js';
import { privateMemberIn } from '../layout/layout.js';
import { readIncidents, type Source } from './incident-source.js';
import { readStatus } from './status.js';

export interface Explanation extends Why {
  readonly source: Source;
}

export async function explain(cluster: FoundCluster, component: string | undefined): Promise<Explanation> {
  const first = await fromAgent(cluster, component);
  if (first.answer !== undefined) return { ...first.answer, source: 'agent' };
  const recorded = await fromRecords(cluster, component, first.silentPid);
  if (recorded.source !== 'agent') return recorded;
  // It has handed out its incidents, so it was only slow.
  const { answer } = await fromAgent(cluster, component);
  return answer === undefined ? { ...recorded, source: 'journal' } : { ...answer, source: 'agent' };
}

async function fromAgent(cluster: FoundCluster, component: string | undefined): Promise<AgentReply<Why>> {
  const { dataDir, endpoints } = cluster;
  // The agent cannot tell a member that is down from one whose host does not report. `reknit status` can, because it asks the members.
  const status =
    dataDir === undefined || endpoints.length === 0 ? undefined : await readStatus(cluster, 'fleet').catch(() => undefined);
  if (status !== undefined && status.agent === undefined) return { silentPid: status.silentPid };
  const workMs = component === undefined ? 0 : EXAMINATION_MS_MAX;
  // Only the agent knows the names on other hosts.
  return await queryAgent(dataDir, (agent) => agent.why(component, status?.answers, privateMemberIn(dataDir)), workMs).catch(
    (error: unknown) => {
      if (component !== undefined) subjectsNamed(dataDir, component);
      throw error;
    },
  );
}

const SHOWN_MAX = 20;

async function fromRecords(
  cluster: FoundCluster,
  component: string | undefined,
  silentPid: number | undefined,
): Promise<Explanation> {
  const subjects = component === undefined ? undefined : subjectsNamed(cluster.dataDir, component);
  const concerns = (subject: string | undefined): boolean =>
    subjects === undefined || subject === undefined || subjects.includes(subject);
  // The subject of a failover is the component itself.
  const scopes = component === undefined ? [{}] : [...new Set([...(subjects ?? []), component])].map((subject) => ({ subject }));
  const known = await Promise.all(scopes.map((scope) => readIncidents(cluster, { last: SHOWN_MAX, ...scope })));
  const decisions = cluster.dataDir === undefined ? [] : (readLastKnown(cluster.dataDir)?.decisions ?? []);
  const hidden = component === undefined ? privateMemberIn(cluster.dataDir) : undefined;
  return {
    source: known[0]!.source,
    at: Date.now(),
    ...(component === undefined ? {} : { subject: component }),
    now: [
      silentPid === undefined ? 'no agent answers here: nothing on this machine is supervised' : silentAgentSentence(silentPid),
    ],
    decisions: decisions
      .filter(({ subject }) => concerns(subject) && (subject === undefined || subject !== hidden))
      .slice(-SHOWN_MAX),
    incidents: known
      .flatMap(({ incidents }) => incidents)
      .toSorted((a, b) => a.moments.onset - b.moments.onset)
      .slice(-SHOWN_MAX),
  };
}
