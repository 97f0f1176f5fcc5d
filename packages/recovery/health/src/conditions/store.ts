// The conditions of the store and of its members. The store serves if a linearizable read has just succeeded on some host.

import { joined, say, withCode } from '@reknit/base/codes';
import { FRESH_MS } from '@reknit/model';
import { conditionId, conditionOf, type HealthCondition, type Judgement, reasonIn, STORE_ID } from './condition.js';
import {
  type HealthEvidence,
  isInMaintenance,
  isReporting,
  type MemberEvidence,
  nameIfRemote,
  type ReportingHost,
} from './evidence.js';
import type { KnownSubject } from './subjects.js';

interface Member extends Judgement {
  readonly name: string;
  readonly votes: boolean;
  /** Its process runs, so a lost majority explains why it does not serve. */
  readonly needsMajority: boolean;
  /** An alarm about it makes the store refuse writes. */
  readonly hasAlarm: boolean;
}

/**
 * Returns the store's condition and then those of the members. The result is empty if there is no store.
 * @param known the conditions of hosts and certificates
 */
export function storeConditions(
  evidence: HealthEvidence,
  subjects: readonly KnownSubject[],
  known: readonly HealthCondition[],
): readonly HealthCondition[] {
  const members = membersOf(evidence, subjects, known);
  const hosts = evidence.hosts.filter(isReporting).filter(({ report }) => report.store !== undefined);
  if (members.length + hosts.length === 0) return [];
  const store = judgeStore({ evidence, hosts, members, known });
  const following = (member: Member): Judgement =>
    store.outage === true && member.needsMajority && member.causedBy === undefined
      ? { ...member, causedBy: STORE_ID, expected: store.expected }
      : member;
  return [conditionOf('store', STORE_ID, store), ...members.map((each) => conditionOf('member', each.name, following(each)))];
}

function membersOf(
  { members = [], now }: HealthEvidence,
  subjects: readonly KnownSubject[],
  known: readonly HealthCondition[],
): readonly Member[] {
  const supervised = subjects.filter(({ component }) => component === undefined);
  const isListKnown = members.some(({ status }) => status === 'follows-leader');
  return [...new Set([...members.map(({ name }) => name), ...supervised.map(({ subject }) => subject)])].flatMap((name) => {
    const subject = supervised.find((each) => each.subject === name);
    const answer = members.find((each) => each.name === name);
    // The cluster has removed a member of a lost host.
    if (answer === undefined && isListKnown && subject?.state === 'unknown') return [];
    const reported = subject === undefined ? undefined : judgeReported(subject, known);
    const isOutsider = answer === undefined && isListKnown && reported?.state === 'ok';
    const judgement = isOutsider ? { ...reported, ...notListed() } : withAnswer(reported, answer, now);
    const needsMajority =
      (answer?.status === 'no-leader' && answer.forked === undefined) ||
      (subject?.state === 'down' && subject.needs.includes('store'));
    const hasAlarm = subject?.refusesWrites === true || (answer?.alarm !== undefined && judgement.state !== 'ok');
    return [{ ...judgement, name, votes: answer?.votes ?? true, needsMajority, hasAlarm }];
  });
}

const notListed = (): Verdict => ({ state: 'degraded', reason: say('member.not-listed'), next: 'reknit member list' });

function judgeReported(subject: KnownSubject, known: readonly HealthCondition[]): Judgement {
  const { state: own, since, host, reason, evidenceAt, next, nextOn, isExpected } = subject;
  if (own === 'running') return { state: 'ok', reason: say('member.ok'), evidenceAt };
  const state = own === 'degraded' || own === 'unknown' ? own : 'down';
  const causedBy = subject.causedBy ?? (own === 'down' ? brokenCertificates(known, host)?.id : undefined);
  return { state, reason: withCode(reason, 'member.unhealthy'), evidenceAt, since, next, nextOn, expected: isExpected, causedBy };
}

const brokenCertificates = (known: readonly HealthCondition[], host: string | undefined): HealthCondition | undefined =>
  known.find(({ kind, name, state, expected }) => kind === 'certificates' && name === host && state !== 'ok' && !expected);

/** A direct answer is newer than a report, but the report knows the cause. */
function withAnswer(reported: Judgement | undefined, answer: MemberEvidence | undefined, now: number): Judgement {
  if (answer === undefined) return reported!;
  if (answer.forked !== undefined)
    return { state: 'down', reason: say('member.forked', { reason: answer.forked }), evidenceAt: now };
  if (answer.status === 'follows-leader')
    return reported === undefined || reported.state === 'unknown' ? judgeFollower(answer, now) : reported;
  if (reported !== undefined && reported.state !== 'ok') return { ...reported, state: 'down', evidenceAt: now };
  const silence = answer.reason === undefined ? say('member.silent') : say('member.unreachable', { error: answer.reason });
  return { state: 'down', reason: answer.status === 'no-leader' ? say('member.no-leader') : silence, evidenceAt: now };
}

/** It judges the members that no agent reports on. An agent names a kept fork as a problem of its host. */
function judgeFollower({ name, alarm, keptFork: path }: MemberEvidence, now: number): Judgement {
  if (alarm === undefined && path !== undefined) {
    const reason = say('agent.kept-fork', { member: name, path });
    return { state: 'degraded', reason, next: `cat ${path}/forked.json`, evidenceAt: now };
  }
  if (alarm === undefined) return { state: 'ok', reason: say('member.follows'), evidenceAt: now };
  const reason = say('member.alarm', { alarm });
  return { state: 'degraded', reason, next: 'reknit alarm list', evidenceAt: now };
}

interface StoreFacts {
  readonly evidence: HealthEvidence;
  /** The hosts that use the store and have a fresh report. */
  readonly hosts: readonly ReportingHost[];
  readonly members: readonly Member[];
  readonly known: readonly HealthCondition[];
}

const readAgeOf = ({ ageMs, report }: ReportingHost): number => ageMs + (report.store?.ageMs ?? Number.POSITIVE_INFINITY);
/** The age of the report comes on top of that of the read. */
const hasFreshRead = (host: ReportingHost): boolean => readAgeOf(host) <= 2 * FRESH_MS;

function judgeStore(facts: StoreFacts): Judgement {
  const { evidence, hosts, members } = facts;
  const read = hosts.filter(hasFreshRead);
  const served = read.filter(({ report }) => report.store?.failure === undefined);
  const answers = evidence.members ?? [];
  const evidenceAt = answers.length > 0 ? evidence.now : evidence.now - Math.min(...read.map(readAgeOf));
  const votes = answers.filter((each) => each.votes);
  const followersOf = (leader: string | undefined): number =>
    votes.filter((each) => each.status === 'follows-leader' && each.leader === leader).length;
  const lacksMajority = votes.length > 0 && votes.every(({ leader }) => followersOf(leader) * 2 <= votes.length);
  // With an external etcd for the agents' records, a read proves nothing about the members.
  const isExternal = hosts.some(({ report }) => report.store?.external !== undefined);
  if (lacksMajority || (isExternal && members.length > 0 && members.every(({ state }) => state === 'down')))
    return { ...lostMajority(facts), evidenceAt };
  if (served.length === 0 && read.length > 0) return { ...(isExternal ? lostEtcd(facts) : lostMajority(facts)), evidenceAt };
  if (served.length === 0 && (answers.length === 0 || isExternal)) {
    const expected = hosts.every(({ report }) => report.store?.isStarting === true);
    return { state: 'unknown', reason: say('store.unread'), evidenceAt: undefined, outage: true, expected };
  }
  return { ...whileServing(facts, read), evidenceAt };
}

type Verdict = Omit<Judgement, 'evidenceAt'>;

function whileServing({ members, known }: StoreFacts, read: readonly ReportingHost[]): Verdict {
  const alarmed = members.find(({ hasAlarm }) => hasAlarm);
  if (alarmed !== undefined) {
    const { name, expected } = alarmed;
    const reason = say('store.refuses-writes', { member: name });
    return { state: 'degraded', reason, refusesWrites: true, expected, causedBy: conditionId('member', name) };
  }
  const unwell = members.filter(({ state }) => state !== 'ok');
  const first = unwell.find(({ expected }) => expected !== true) ?? unwell[0];
  if (first !== undefined) {
    // A read counts for some seconds, and the members may have ended since.
    const states = unwell.map(({ name, state }) => say('store.member-state', { name, state: say(`term.${state}`) }));
    const reason = say(members.every(({ state }) => state === 'down') ? 'store.members-down' : 'store.degraded', {
      members: states,
    });
    return { state: 'degraded', reason, expected: first.expected, causedBy: conditionId('member', first.name) };
  }
  const cutOff = read.find(({ report }) => report.store?.failure !== undefined);
  if (cutOff === undefined) return { state: 'ok', reason: say('store.ok') };
  const refused = read.find(isRefused);
  if (refused !== undefined) {
    const { name, report } = refused;
    const reason = say('store.refuses-host', { host: name, reason: report.store?.refusal });
    const causedBy = brokenCertificates(known, name)?.id;
    return { state: 'degraded', reason, next: report.store?.next, nextOn: nameIfRemote(refused), causedBy };
  }
  return {
    state: 'degraded',
    reason: say('store.host-cut-off', { host: cutOff.name, error: cutOff.report.store?.failure }),
    expected: cutOff.report.store?.isStarting === true || isInMaintenance(cutOff.report, cutOff),
    causedBy: brokenCertificates(known, cutOff.name)?.id,
  };
}

const isRefused = ({ report }: ReportingHost): boolean => report.store?.refusal !== undefined;

function lostMajority(facts: StoreFacts): Verdict {
  const { members } = facts;
  const missing = members.filter(({ state, needsMajority }) => state !== 'ok' && !needsMajority);
  const first = missing.find(({ expected }) => expected !== true) ?? missing[0];
  const voters = members.filter(({ votes }) => votes);
  // A planned stop of one member does not excuse the failure of a second.
  const isPlanned = voters.length > 0 && voters.filter(({ expected }) => expected === true).length * 2 >= voters.length;
  const cause = outerCause(facts);
  const details =
    missing.length > 0 ? joined(missing.map(({ name, reason }) => say('instance.named', { name, reason }))) : failureOf(facts);
  return {
    state: 'down',
    reason:
      cause?.kind === 'certificates'
        ? reasonIn(cause)
        : details === ''
          ? say('store.no-leader')
          : say('store.no-majority', { details }),
    ...(cause?.kind === 'certificates' || first === undefined
      ? { next: cause?.next ?? 'reknit incidents', nextOn: cause?.nextOn }
      : { next: first.next ?? 'reknit incidents', nextOn: first.nextOn }),
    outage: true,
    expected: isPlanned || isExcused(facts),
    causedBy: cause?.id ?? (first === undefined ? undefined : conditionId('member', first.name)),
  };
}

/** This host's own view comes first, because its files are at hand. A refusal has a cause of its own, whichever hosts are lost. */
function lostEtcd(facts: StoreFacts): Verdict {
  const hosts = facts.hosts.toSorted((left, right) => Number(right.isLocal === true) - Number(left.isLocal === true));
  const host = hosts.find(isRefused) ?? hosts[0]!;
  const { external, refusal, next } = host.report.store ?? {};
  const endpoints = external?.join(',');
  const outer = outerCause(facts);
  const cause = refusal === undefined || outer?.kind === 'certificates' ? outer : undefined;
  const reason = refusal ?? say('store.etcd-down', { endpoints, error: failureOf(facts) });
  return {
    state: 'down',
    reason: cause?.kind === 'certificates' ? reasonIn(cause) : withCode(reason, 'store.etcd-refuses'),
    next:
      cause?.kind === 'certificates' ? (cause.next ?? undefined) : (next ?? `etcdctl --endpoints ${endpoints} endpoint health`),
    nextOn: refusal === undefined ? undefined : nameIfRemote(host),
    outage: true,
    expected: isExcused(facts),
    causedBy: cause?.id,
  };
}

const failureOf = ({ hosts }: StoreFacts): string => hosts.flatMap(({ report }) => report.store?.failure ?? [])[0] ?? '';

/** Every host that misses the store is starting, stopping or in maintenance. */
const isExcused = ({ hosts }: StoreFacts): boolean =>
  hosts.length > 0 &&
  hosts.every((host) => host.report.store?.isStarting || host.report.isStopping || isInMaintenance(host.report, host));

/** Returns a broken certificate, or else the host that was lost last. A host that is cut off loses the others and the store at once. */
function outerCause({ hosts, known }: StoreFacts): HealthCondition | undefined {
  const [lost] = known
    .filter(({ kind, state, expected }) => kind === 'host' && state !== 'ok' && !expected)
    .sort((left, right) => (right.evidenceAt ?? 0) - (left.evidenceAt ?? 0));
  return hosts.flatMap(({ name }) => brokenCertificates(known, name) ?? [])[0] ?? lost;
}
