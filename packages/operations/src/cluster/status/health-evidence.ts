// Joins what the agent knows of the fleet with what the members have just answered, as the input of the model of health.

import { hostname } from 'node:os';
import { say } from '@reknit/base/codes';
import type { HealthEvidence, HostEvidence, MemberEvidence } from '@reknit/health';
import type { AgentStatus } from '@reknit/host/agent';
import { lastRefusal } from '../deployment/last-refusal.js';
import { readAgentConfig } from '../layout/agent-config.js';
import { isLed, type MemberView } from '../store/members.js';

export interface Answers {
  /** The directory of a deployment. It is undefined if only endpoints are known, and then no agent is expected. */
  readonly dataDir: string | undefined;
  readonly members: readonly MemberView[];
  readonly agent: AgentStatus | undefined;
  /** The pid of an agent that runs but does not answer. */
  readonly silentPid?: number | undefined;
}

export function evidenceOf(answers: Answers, now: number): HealthEvidence {
  const { agent, members } = answers;
  const hosts = agent?.evidence?.hosts ?? (agent === undefined ? withoutAgent(answers) : []);
  // While no member answers, the endpoints of spare hosts cannot be told from those of members.
  const named = members.filter(({ name, endpoint, role }) => name !== endpoint || role !== 'unreachable');
  const listed = named.length === 0 || members.some(isLed) ? members : named;
  return { now, ...agent?.evidence, hosts, members: listed.filter(({ role }) => role !== 'removed').map(memberEvidence) };
}

const memberEvidence = (member: MemberView): MemberEvidence => ({
  name: member.name,
  // A majority is counted among all voters, so the missing vote of a forked one counts against it.
  votes: member.votes || member.forked !== undefined,
  status: isLed(member) ? 'follows-leader' : member.role === 'no leader' ? 'no-leader' : 'unreachable',
  leader: member.leaderId,
  alarm: member.alarm,
  reason: member.reason,
  forked: member.forked,
  keptFork: member.keptForks?.[0],
});

const localName = (dataDir: string | undefined): string =>
  (dataDir === undefined ? undefined : readAgentConfig(dataDir)?.gossip?.host) ?? hostname();

function withoutAgent({ dataDir, silentPid }: Answers): readonly HostEvidence[] {
  if (dataDir === undefined) return [];
  const problem =
    silentPid === undefined
      ? {
          ...say('host.no-agent', { advice: lastRefusal(dataDir) ?? say('host.start-again') }),
        }
      : say('host.agent-silent', { pid: silentPid });
  return [{ name: localName(dataDir), isLocal: true, problem }];
}
