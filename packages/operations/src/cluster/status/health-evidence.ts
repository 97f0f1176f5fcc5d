// Joins what the agent knows of the fleet with what the members have just answered, as the input of the model of health.

import { hostname } from 'node:os';
import { say } from '@reknit/base/codes';
import type { AgentStatus } from '@reknit/host/agent';
import type { HealthEvidence, HostEvidence, MemberEvidence, SubjectReport, SubjectStatus } from '@reknit/recovery';
import { isRunning, type Standing, standingIn } from '@reknit/recovery';
import { readAgentConfig } from '../agent/agent-config.js';
import { lastRefusal } from '../deployment/last-refusal.js';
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
  const hosts = agent?.evidence?.hosts ?? (agent === undefined ? withoutAgent(answers) : ofOlderAgent(agent, answers));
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

/** An agent of an earlier version tells the states of its own subjects, and which other agents it hears. */
function ofOlderAgent({ subjects, otherAgents = [], backup }: AgentStatus, { dataDir }: Answers): readonly HostEvidence[] {
  const members = new Set(dataDir === undefined ? [] : readAgentConfig(dataDir)?.nodes.map(({ name }) => name));
  const [problem] = backup?.problems ?? [];
  const report = {
    subjects: subjects.filter(({ state }) => state !== 'retired').map((each) => subjectOf(each, members.has(each.subject))),
    backup: backup && { runsHere: backup.runsHere, hasRunner: backup.runner !== null, atRiskMs: 0, problem },
    canPage: false,
    alarms: [],
  };
  return [
    { name: localName(dataDir), isLocal: true, ageMs: 0, report },
    ...otherAgents.map(({ host, standing }) => ({
      name: host,
      ageMs: standing === 'alive' ? 0 : undefined,
      hasLeft: standing === 'left',
    })),
  ];
}

const ACTIVITIES: Readonly<Partial<Record<Standing, SubjectReport['activity']>>> = {
  running: 'serving',
  finished: 'finished',
  elsewhere: 'elsewhere',
  stopped: 'stopped',
};

function subjectOf(status: SubjectStatus, isMember: boolean): SubjectReport {
  const { subject, state, incident, escalated, heldBy, next, summary = state } = status;
  const isImpaired = isRunning(status) && (incident ?? escalated) !== undefined;
  return {
    subject,
    component: isMember ? undefined : subject.replace(/-\d+$/, ''),
    activity: isImpaired ? 'impaired' : (ACTIVITIES[standingIn(state)] ?? 'failing'),
    problem: {
      text: summary,
      next: state === 'elsewhere' && heldBy === undefined ? undefined : (next ?? `reknit why ${subject}`),
    },
  };
}
