// The judge: the one pure function that decides whether a member or an instance is well. `status`, `why`, `watch --once`, the goals, the
// steps of a rollout, the dashboard and the metrics all show its answer, and derive.ts joins the answers of all hosts into conditions.
//
// The first rule that applies decides. A process is not enough: it serves only while its probes pass.
import type { Millis } from '@reknit/base';
import { codeAndValues, joined, means, say, type Wording, withCode } from '@reknit/base/codes';
import { breached, classOf } from '@reknit/diagnosis';
import type { Incident, StateName } from '@reknit/model';
import {
  badAmong,
  describeAge,
  formatSeconds,
  isFailingProbe,
  lastWordsOf,
  type Signal,
  saySignal,
  withLastWords,
} from '@reknit/model';
import { reasonOf } from '@reknit/repair';
import type { Problem, SubjectReport } from './evidence.js';
import { recurringCrashes } from './recurring-crashes.js';
import type { OwnerFacts, StopFacts, SubjectFacts } from './subject-facts.js';
import { type SubjectHealth, type SubjectState, serves, stateByClients } from './subject-state.js';

/** The start of a dependency excuses a failure for this long. The grace of an outage comes on top. */
const LASTING_MS: Millis = 20_000;

/** The examination that belongs to a diagnosis has ended within this time. */
const SAME_LOOK_MS: Millis = 5000;

/** What the conditions need beside the state, to join it with those of other subjects. */
type Details = Pick<
  SubjectReport,
  | 'needs'
  | 'isBackground'
  | 'placedOn'
  | 'isStranded'
  | 'refusesWrites'
  | 'fullKeyspaces'
  | 'rootCause'
  | 'facts'
  | 'keepsCrashing'
  | 'isLasting'
>;

export interface SubjectJudgement {
  readonly health: SubjectHealth;
  readonly details: Details;
}

interface Ruling extends Details, Pick<SubjectHealth, 'state' | 'reason' | 'clients' | 'ownState'> {
  /** When the evidence says that this state began. */
  readonly onset?: number | undefined;
}

export function judgeSubject(facts: SubjectFacts): SubjectJudgement {
  const { state, reason, onset, clients, ownState, ...details } = withClients(withDefect(rule(facts), facts), facts);
  const isAbsent = !serves(state) && state !== 'finished' && state !== 'elsewhere' && state !== 'removed';
  const refusesWrites = details.refusesWrites === true || details.fullKeyspaces !== undefined;
  const isBackground = facts.owner?.isBackground === true;
  const [restraint] = (facts.incident ?? facts.handedOver) === undefined ? [] : (facts.restraints ?? []);
  const health = {
    state,
    ...(reason && { reason }),
    since: sinceOf(state, onset, facts),
    affectsUsers: facts.isJob !== true && !isBackground && (isAbsent || refusesWrites || ownState !== undefined),
    ...(clients && { clients }),
    ...(ownState && { ownState }),
    ...(restraint && { heldBy: { text: restraint.text, ...codeAndValues(restraint) } }),
  };
  return { health, details: { ...details, ...(isBackground && { isBackground }) } };
}

function sinceOf(state: SubjectState, onset: number | undefined, { now, previous, incident, handedOver }: SubjectFacts): number {
  const ofIncident = state === 'down' || state === 'degraded' ? (incident ?? handedOver)?.moments.onset : undefined;
  const lasting = previous?.state === state ? previous.since : undefined;
  // A process that has recovered without a restart has been ready for longer than it has been well.
  const ofEvidence = state === 'running' && previous !== undefined ? undefined : onset;
  return Math.min(now, ofEvidence ?? now, ofIncident ?? now, lasting ?? now);
}

const withDefect = (ruling: Ruling, { defect }: SubjectFacts): Ruling =>
  defect === undefined
    ? ruling
    : {
        ...ruling,
        state: ruling.state === 'down' || ruling.state === 'unknown' ? ruling.state : 'degraded',
        reason: { ...say('instance.defect', { reason: defect.text }), next: defect.next },
      };

/** Clients count only where nothing else says that it is down. A member is judged by its reads, and a job has no clients. */
function withClients(ruling: Ruling, facts: SubjectFacts): Ruling {
  const { clients, isMember, isJob, dependsOn: needs } = facts;
  const ownState = ruling.state;
  if (clients === undefined || isMember || isJob || (ownState !== 'running' && ownState !== 'degraded')) return ruling;
  if (clients.treatment === 'serves') return { ...ruling, clients: 'serves' };
  return {
    ...ruling,
    state: stateByClients(clients.treatment) ?? ownState,
    ownState,
    clients: clients.treatment,
    reason: advised(facts, say('instance.fails-clients', { reason: clients.reason })),
    onset: clients.since,
    needs,
  };
}

function rule(facts: SubjectFacts): Ruling {
  const { phase, owner, stop, incident, handedOver } = facts;
  // A stop of everything also parks a member that has left its cluster.
  if (phase === 'retired' || phase === 'released' || (phase === 'parked' && facts.isRetired)) return { state: 'removed' };
  if (phase === 'living') return whyNotServing(facts) ?? whyDegraded(facts) ?? whileRunning(facts);
  if (phase === 'finished') return owner === undefined ? { state: 'finished' } : whileFinishedAtOwner(owner);
  if (owner !== undefined && (phase === 'held' || phase === 'parked') && (incident ?? handedOver) === undefined)
    return whyNotRunning(facts) ?? whileLeftToOwner(owner, phase);
  if (stop !== undefined) return whileStopped(stop, facts);
  if (phase === 'elsewhere') return whileElsewhere(facts);
  return whileAwaited(facts) ?? (isOrderlyStart(facts) ? whileStarting(facts) : afterFailure(facts));
}

const lastingSince = ({ now }: SubjectFacts, since: number): Details => (now - since >= LASTING_MS ? { isLasting: true } : {});

/** Without a better command, the incident tells more, or else `why`. */
function advised({ subject, isMember, incident, handedOver }: SubjectFacts, reason: Wording, next?: string): Problem {
  const record = incident ?? handedOver;
  const coded = withCode(reason, isMember ? 'member.unhealthy' : 'instance.unwell');
  return { ...coded, next: next ?? (record === undefined ? `reknit why ${subject}` : `reknit incident ${record.id}`) };
}

// It has a process that has been ready.

function whyNotServing(facts: SubjectFacts): Ruling | undefined {
  const { signals = [], silentMs, symptom, storeRead, dependsOn: needs, restraints = [], incident, handedOver } = facts;
  const down = (reason: Wording): Ruling => ({ state: 'down', reason: advised(facts, reason), needs });
  const failing = signals.find(isFailingProbe);
  if (failing !== undefined) {
    const spared = reasonOf(restraints, 'outside-cause');
    const onset = failing.kind === 'probe' ? (failing.since ?? failing.at) : undefined;
    return {
      ...down(joined([say('instance.probe-fails', { reason: saySignal(failing) }), ...(spared ? [spared] : [])])),
      ...(onset !== undefined && { onset, ...lastingSince(facts, onset) }),
    };
  }
  if (silentMs !== undefined)
    return { ...down(say('instance.silent', { duration: formatSeconds(silentMs) })), onset: facts.now - silentMs };
  if (symptom !== undefined) return down(symptom);
  if (storeRead === 'pending') return { state: 'starting', reason: say('member.starting') };
  if (storeRead?.failure !== undefined)
    return { ...down(say('member.no-reads', { error: storeRead.failure })), needs: ['store'] };
  // Without a probe, a program in a crash loop looks well for a moment after each start.
  const record = incident ?? handedOver;
  const isRetry = record !== undefined && record.attempt > 1 && record.phase.kind === 'verifying';
  return isRetry && facts.isProbed === false ? down(describeIncident(record)) : undefined;
}

function whyDegraded(facts: SubjectFacts): Ruling | undefined {
  const { signals = [], isMember, history = [], now, phaseSince = now, doubt, dependsOn: needs } = facts;
  const ofKind = isMember ? whyWritesFail(signals) : recurringCrashes(history, { now, readySince: phaseSince });
  if (ofKind !== undefined) return { state: 'degraded', ...ofKind, ...(!isMember && { needs }) };
  if (facts.isDrained) return { state: 'degraded', reason: { ...say('instance.drained'), next: 'reknit logs agent' } };
  if (doubt !== undefined) return { state: 'degraded', reason: advised(facts, say('instance.in-doubt', { reason: doubt })) };
  const [complaint] = badAmong(signals);
  const record = facts.incident ?? facts.handedOver;
  const reason = complaint
    ? saySignal(complaint)
    : record
      ? describeIncident(record)
      : facts.isSuspected && say('instance.suspected');
  return reason ? { state: 'degraded', reason: advised(facts, reason), needs } : undefined;
}

/** Full shards do not make the store as a whole refuse writes. The condition of their keyspace says what does. */
function whyWritesFail(signals: readonly Signal[]): Omit<Ruling, 'state'> | undefined {
  const alarms = signals.filter((signal) => signal.kind === 'store');
  const refusal = alarms.find(({ refusesWrites }) => refusesWrites === true);
  if (refusal?.alarm === 'nospace')
    return { reason: { ...say('member.full'), next: 'reknit alarm disarm' }, refusesWrites: true };
  if (refusal !== undefined) return { reason: { ...say('member.diverged'), next: 'reknit check' }, refusesWrites: true };
  const shards = alarms.flatMap((alarm) => alarm.shards ?? []);
  if (shards.length === 0) return undefined;
  const fullKeyspaces = [...new Set(shards.map((shard) => shard.split('/')[0]!))];
  const next = `reknit keyspace disarm ${fullKeyspaces[0]} --compact`;
  return { reason: { ...say('member.shards-full', { shards: shards.join(', ') }), next }, fullKeyspaces };
}

/**
 * Log text alone changes no state, because it would page for harmless errors. It does forbid saying that all is well, even beside
 * a passing probe, which may ask for a path that needs nothing.
 */
function whileRunning(facts: SubjectFacts): Ruling {
  const hasSurge = facts.notices?.some(({ kind }) => kind === 'error-surge');
  return { state: 'running', onset: facts.phaseSince, ...(hasSurge && { reason: advised(facts, say('instance.logs-errors')) }) };
}

// It has no such process.

/** A timer's job, a mount and a service that is started on demand have no process while all is well with them. */
function whileFinishedAtOwner({ reason, failure, next }: OwnerFacts): Ruling {
  if (failure !== undefined) return { state: 'down', reason: { ...withCode(failure, 'instance.unwell'), next } };
  return means(reason, 'owner.finished') ? { state: 'finished' } : { state: 'finished', reason };
}

/** A stop on request is respected, but one of a service that must run may have been forgotten. */
function whyNotRunning({ phase, owner, mustRun, now }: SubjectFacts): Ruling | undefined {
  const { stoppedMs, next } = owner ?? {};
  if (phase !== 'parked' || mustRun === undefined || stoppedMs === undefined || stoppedMs < mustRun.pageAfterMs) return undefined;
  return {
    state: 'down',
    reason: { ...say('owner.stays-stopped', { age: describeAge(stoppedMs) }), next },
    onset: now - stoppedMs,
  };
}

function whileLeftToOwner({ state, reason: own, next, isOverdue, failure }: OwnerFacts, phase: 'held' | 'parked'): Ruling {
  const reason = { ...withCode(failure ?? own, 'instance.unwell'), next };
  if (failure !== undefined) return { state: 'down', reason };
  if (phase === 'parked') return { state: 'stopped', reason };
  if (state === 'unknown') return { state: 'unknown', reason };
  return { state: state === 'missing' || isOverdue === true ? 'down' : 'starting', reason };
}

function whileStopped(stop: StopFacts, { phase, isJob, placedOn }: SubjectFacts): Ruling {
  const { by, next, isOfHost, hadFinished, elsewhere, stranded } = stop;
  if (phase === 'parked' && isOfHost && elsewhere !== undefined)
    return { state: 'elsewhere', reason: say('instance.elsewhere', { where: elsewhere }), placedOn };
  // The stop of its host does not undo the run of a job.
  if (isOfHost && hadFinished && isJob) return { state: 'finished' };
  const state = phase === 'parked' ? 'stopped' : 'stopping';
  if (stranded !== undefined) return { state, isStranded: true, reason: say('instance.stranded', { reason: stranded }) };
  return { state, reason: { ...say('instance.stopped', { by: by ?? say('term.operator') }), next } };
}

/** It has a command only if something keeps it from moving here from a lost host. */
function whileElsewhere({ detail = { text: '' }, restraints = [], placedOn }: SubjectFacts): Ruling {
  const reason = joined([say('instance.elsewhere', { where: detail }), ...restraints]);
  return { state: 'elsewhere', reason: { ...reason, next: restraints[0]?.next }, placedOn };
}

/** Its start waits for other work that is under way. */
function whileAwaited({
  subject,
  isMoving,
  awaitedJob: job,
  awaitsFirstWrite,
  detail,
  roleHold,
}: SubjectFacts): Ruling | undefined {
  if (awaitsFirstWrite) return { state: 'starting', reason: detail };
  if (isMoving) return { state: 'starting', reason: say('instance.moving') };
  if (job !== undefined) return { state: 'starting', reason: say('instance.awaits-job', { job }) };
  if (roleHold === undefined) return undefined;
  const reason = say('instance.held-by-role', { reason: roleHold.text });
  return roleHold.isStuck
    ? { state: 'down', reason: { ...reason, next: `reknit why ${subject}` } }
    : { state: 'starting', reason };
}

/** True for a start that repairs nothing, or the first try of an operator's order, while it is within its limit. */
function isOrderlyStart({ phase, incident, handedOver, wasRefused, wasGivenUp, isOverdue }: SubjectFacts): boolean {
  if (phase === 'new' || phase === 'looking') return true;
  if (handedOver !== undefined || isOverdue) return false;
  if (incident === undefined) return !wasRefused && !wasGivenUp && (phase === 'launching' || phase === 'starting');
  const hasFailed = incident.runs.some(({ outcome }) => outcome === 'failed');
  return incident.request !== undefined && !hasFailed && phase !== 'held' && phase !== 'halted';
}

function whileStarting(facts: SubjectFacts): Ruling {
  const { isJob, detail, phaseSince } = facts;
  const doing = say(isJob ? 'instance.running' : 'instance.starting');
  return {
    state: 'starting',
    reason: detail === undefined ? doing : say('instance.detailed', { state: doing, detail }),
    onset: phaseSince,
    ...(phaseSince !== undefined && !isJob && lastingSince(facts, phaseSince)),
  };
}

function afterFailure(facts: SubjectFacts): Ruling {
  const { phase, detail, unconfirmed, dependsOn = [], restraints = [], owner } = facts;
  const record = facts.incident ?? facts.handedOver;
  const cause = phase === 'starting' && detail !== undefined ? say('instance.not-ready', { reason: detail }) : detail;
  const reason =
    cause ??
    (record && describeIncident(record)) ??
    (unconfirmed === undefined
      ? say('instance.state', { state: stateOfPhase(phase) })
      : say('instance.unconfirmed', { reason: unconfirmed }));
  const next = owner !== undefined && phase === 'held' ? owner.next : restraints[0]?.next;
  return {
    state: 'down',
    reason: advised(facts, reason, next),
    needs: [...(unconfirmed === undefined ? [] : ['store']), ...dependsOn],
  };
}

function describeIncident(incident: Incident): Wording {
  const { phase, diagnosis, request, cause, subject } = incident;
  if ('reason' in phase) return phase.kind === 'rejected' ? phase.reason : { text: phase.reason, ...codeAndValues(phase) };
  const evidence = cause.kind === 'root' ? cause.evidence.replace(`${subject}: `, '') : say('instance.failed');
  const [limit] = diagnosis?.verdict === 'unhealthy' ? breached(diagnosis.facts) : [];
  const known = classOf(diagnosis?.verdict);
  const title = limit === undefined ? known && say(`fault.${known.name}`) : saySignal(limit);
  const fault = request === undefined ? (title ?? evidence) : say('instance.ordered', { action: request.action, by: request.by });
  const text = say('instance.detailed', { state: fault, detail: phase.kind });
  return phase.kind === 'verifying' && incident.attempt <= 1 ? text : withLastWords(text, latestWordsOf(incident));
}

/** A diagnosis is not repeated for each restart, so later exits and examinations may have seen newer lines. */
function latestWordsOf(incident: Incident): string | undefined {
  const { subject, diagnosis, facts = [], kept = [] } = incident;
  const diagnosed = lastWordsOf(incident);
  const isLater = ({ at }: { readonly at: number }): boolean => at - (diagnosis?.facts.at ?? at) > SAME_LOOK_MS;
  const errors = facts.filter((each) => each.kind === 'error' && each.subject === subject && !each.isCalm && isLater(each));
  const [newest] = errors.toSorted((a, b) => b.at - a.at);
  const lines = kept.filter((each) => each.source === 'log' && isLater(each)).map(({ text }) => text);
  return newest?.quote?.[0] ?? (lines.includes(diagnosed ?? '') ? diagnosed : (lines.at(-1) ?? diagnosed));
}

const STATES_OF_PHASES: Readonly<Record<StateName, SubjectState>> = {
  new: 'starting',
  looking: 'starting',
  launching: 'starting',
  starting: 'starting',
  living: 'running',
  fencing: 'stopping',
  stopping: 'stopping',
  parked: 'stopped',
  diagnosing: 'down',
  waiting: 'down',
  acting: 'down',
  halted: 'down',
  held: 'down',
  released: 'down',
  finished: 'finished',
  elsewhere: 'elsewhere',
  retired: 'removed',
};

/** Names what a supervisor is doing with the process. It knows nothing of probes, so it does not say whether the subject is well. */
export const stateOfPhase = (phase: StateName): SubjectState => STATES_OF_PHASES[phase];
