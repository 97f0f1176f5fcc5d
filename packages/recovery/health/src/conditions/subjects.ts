// Finds, for each member and instance of the fleet, the one report that speaks for it. Every host that may run a subject lists it, but
// only the host that has it knows how it is.
import { say, type Wording } from '@reknit/base/codes';
import { shiftedFacts } from '@reknit/model';
import { conditionId, type HealthCondition } from './condition.js';
import {
  type HealthEvidence,
  type HostEvidence,
  isInMaintenance,
  isReporting,
  nameIfRemote,
  type SubjectReport,
} from './evidence.js';
import { isElsewhere, type ReportedState, shownStateIn, stateIn } from './subject-state.js';

export interface KnownSubject
  extends Pick<
    SubjectReport,
    | 'subject'
    | 'component'
    | 'isOwned'
    | 'isBackground'
    | 'isUnprobed'
    | 'isJob'
    | 'isFenced'
    | 'refusesWrites'
    | 'rootCause'
    | 'facts'
    | 'notices'
    | 'calls'
    | 'keepsCrashing'
    | 'isLasting'
    | 'clients'
  > {
  readonly state: Exclude<ReportedState, 'elsewhere'>;
  /** When that state began, if its host says so. */
  readonly since: number | undefined;
  readonly host: string | undefined;
  readonly reason: Wording;
  readonly evidenceAt: number | undefined;
  readonly next: string | undefined;
  readonly nextOn: string | undefined;
  readonly needs: readonly string[];
  /** Its host is lost, and another one may run it. `held` means that something forbids the move. */
  readonly move?: 'due' | 'held' | undefined;
  /** Its state follows from a maintenance, an orderly stop or a start. */
  readonly isExpected: boolean;
  /** The condition of its host, if that host does not report. */
  readonly causedBy: string | undefined;
}

interface Claim {
  readonly host: HostEvidence;
  readonly report: SubjectReport;
}

/** During a move two hosts speak of one subject, and the one that has come further is right. */
const PREFERENCE: readonly ReportedState[] = ['running', 'degraded', 'finished', 'starting', 'down', 'unknown', 'stopped'];
const rankOf = (report: SubjectReport): number => (report.isUnplaced ? PREFERENCE.length : PREFERENCE.indexOf(stateIn(report)));

/** @param hosts the conditions of the hosts */
export function knownSubjects(evidence: HealthEvidence, hosts: readonly HealthCondition[]): readonly KnownSubject[] {
  const claims = new Map<string, Claim[]>();
  for (const host of evidence.hosts)
    for (const report of host.report?.subjects ?? [])
      claims.set(report.subject, [...(claims.get(report.subject) ?? []), { host, report }]);
  const declared = [...claims.values()].filter((all) => !all.every((claim) => isScaledAway(claim, evidence)));
  return declared.map((all) => {
    const [fresh] = all
      .filter(({ host, report }) => isReporting(host) && !isElsewhere(report))
      .sort((left, right) => rankOf(left.report) - rankOf(right.report));
    return fresh === undefined ? missing(all, evidence, hosts) : reported(fresh, evidence);
  });
}

/** The last report of a lost host still lists an instance that a revision of the fleet has removed since. */
function isScaledAway({ host, report: { component } }: Claim, { hosts }: HealthEvidence): boolean {
  const { declaration: last, replicas = [] } = host.report ?? {};
  // An instance of a database is listed by its own host only.
  if (isReporting(host) || last === undefined || replicas.some((each) => each.component === component)) return false;
  return hosts.filter(isReporting).some(({ report: { declaration } }) => {
    const { revision = 0, stamp, components = [] } = declaration ?? {};
    const isShared = components.some((each) => each.name === component && each.hosts.includes(host.name));
    return isShared && revision === stamp?.revision && revision >= last.revision;
  });
}

function reported({ host, report }: Claim, { now }: HealthEvidence): KnownSubject {
  const { subject, component, isJob, refusesWrites, problem, needs = [], tracedNeeds } = report;
  // The caller has left out the subjects that are elsewhere.
  const state = shownStateIn(report) as KnownSubject['state'];
  const evidenceAt = now - (host.ageMs ?? 0);
  return {
    subject,
    component,
    isJob,
    isFenced: report.isFenced,
    isOwned: report.isOwned,
    isBackground: report.isBackground,
    isUnprobed: report.isUnprobed,
    clients: report.clients,
    rootCause: report.rootCause,
    facts: shiftedFacts(report.facts, evidenceAt),
    notices: report.notices,
    calls: report.calls,
    keepsCrashing: report.keepsCrashing,
    isLasting: report.isLasting === true && !isInMaintenance(report, host),
    refusesWrites,
    state,
    since: report.forMs === undefined ? undefined : evidenceAt - report.forMs,
    host: host.name,
    reason: problem ?? state,
    evidenceAt,
    next: problem?.next,
    nextOn: nameIfRemote(host),
    // A learnt call must not make a failure expected, as a declared dependency that was stopped does.
    needs: tracedNeeds === undefined ? needs : needs.filter((name) => !tracedNeeds.includes(name)),
    isExpected: state === 'starting' || state === 'stopped' || isInMaintenance(report, host),
    causedBy: undefined,
  };
}

/** A subject that was stopped or had finished stays so when its host is lost. */
function stateOnceLost(last: Claim | undefined): KnownSubject['state'] {
  const state = last && stateIn(last.report);
  return state === 'stopped' || state === 'finished' ? state : 'unknown';
}

const moveOf = (seen: Claim | undefined): KnownSubject['move'] =>
  seen && (seen.report.problem?.next === undefined ? 'due' : 'held');

/** It was on a host that does not report, or it is on its way to another one. */
function missing(all: readonly Claim[], evidence: HealthEvidence, hosts: readonly HealthCondition[]): KnownSubject {
  const [last] = all
    .filter(({ report }) => !isElsewhere(report))
    .sort((left, right) => (left.host.ageMs ?? 0) - (right.host.ageMs ?? 0));
  const seen = all.find(({ host }) => isReporting(host));
  const name = last?.host.name ?? seen?.report.placedOn;
  const host = hosts.find((each) => each.name === name && each.state !== 'ok');
  const { subject, component, isJob, problem } = (seen ?? last ?? all[0]!).report;
  const state = stateOnceLost(last);
  const isSettled = last !== undefined && state !== 'unknown';
  const isWanted = last?.report.isStranded !== true && (isSettled || host?.expected === true);
  const isHeld = seen?.report.problem?.next !== undefined;
  const lost = say(host?.state === 'unknown' ? 'instance.host-silent' : 'instance.host-down');
  const reason = host === undefined || isHeld ? (problem ?? say('instance.unreported')) : lost;
  return {
    subject,
    component,
    isJob,
    state,
    since: undefined,
    host: name,
    reason: isSettled ? (last.report.problem ?? reason) : reason,
    evidenceAt: last?.host.ageMs === undefined ? undefined : evidence.now - last.host.ageMs,
    next: isHeld ? problem?.next : (host?.next ?? undefined),
    nextOn: isHeld && seen !== undefined ? nameIfRemote(seen.host) : host?.nextOn,
    move: moveOf(seen),
    // Only the store lets another host take it.
    needs: seen === undefined ? [] : ['store'],
    isExpected: isWanted || all.some((claim) => isInMaintenance(claim.report, claim.host)),
    causedBy: host === undefined ? undefined : conditionId('host', host.name),
  };
}
