// Decides when a page ends: with its incident, or when its condition has been gone for a while.
//
// A restart empties a queue and frees what has leaked, so a program serves for a while even if the cause is still there. The page
// of such an outage is on probation: it stays open for longer, and a relapse continues it.
import type { Millis } from '@reknit/base';
import { isAlive, isSpecific } from '@reknit/diagnosis';
import type { HumanPage as Page } from '@reknit/model';
import { BACKUP_SUBJECT, type Incident, isAboutCondition, isClosed, isFinal } from '@reknit/model';
import { hasTriedRestart, isOutside } from '@reknit/repair';
import { BACKUP_ID, type HealthCondition, isIdOfMachine } from '../conditions/condition.js';
import { type Alarm, isReporting, type SubjectReport } from '../conditions/evidence.js';
import { isServing, stateIn } from '../conditions/subject-state.js';
import { scopeFields } from './own-alarms.js';
import { isCleared, isUrgent, SETTLED_MS } from './paging.js';
import { describeEnd } from './problem-text.js';
import type { Review } from './review.js';

/** A member serves reads a moment before its alarms are read. */
const ALARMS_KNOWN_MS: Millis = 1000;
/** An overload or a leak needs time to build up again. */
const RECURRING_MS: Millis = 120_000;
const UNEXPLAINED_MS: Millis = 30_000;
const CLIENTS_SERVED_MS: Millis = 15_000;
/** Another host may see a recovery this much earlier. */
const VIEWS_DIFFER_MS: Millis = 1500;

export function endPagesOfFinishedIncidents(review: Review): void {
  const { now, hosts } = review.input;
  const members = hosts.flatMap(({ report }) => report?.subjects.filter(({ component }) => component === undefined) ?? []);
  const { writableSince } = review.before;
  review.memory.writableSince = new Map(
    members.filter(isWritable).map(({ subject }) => [subject, writableSince.get(subject) ?? now]),
  );
  const mayHaveAlarm = (subject: string): boolean =>
    members.some((each) => each.subject === subject) && now - (review.memory.writableSince.get(subject) ?? now) < ALARMS_KNOWN_MS;
  for (const page of [...review.openPages.values()]) {
    // A restart of a member ends its incident, but not its alarm.
    if (!isIncidentOver(review, page) || mayHaveAlarm(page.subject) || isStillFailing(review, page)) continue;
    if (probationMs(review, page.incident) === 0) review.end(page);
  }
}

/** A member that is stopped or starting shows no alarm, although it may have one. */
const isWritable = (member: SubjectReport): boolean =>
  isServing(member) && member.refusesWrites !== true && member.fullKeyspaces === undefined;

/** Another incident, such as an operator's restart, may have superseded the paged one. Then the later one has to end well. */
function isIncidentOver({ input: { incidents, subjects } }: Review, { incident, subject, lastsWhile }: Page): boolean {
  if (lastsWhile !== undefined && subjects.hasFinished(subject)) return false;
  const paged = incidents.get(incident);
  if (paged?.phase.kind === 'resolved') return true;
  if (paged !== undefined && !isFinal(paged)) return false;
  const moved = subjects.resolvedElsewhere(subject);
  if (moved !== undefined && (moved === incident || paged !== undefined)) return true;
  const newest = [...incidents.values()].findLast((each) => each.subject === subject);
  return (newest === undefined || isFinal(newest)) && subjects.well().includes(subject);
}

function isStillFailing(review: Review, page: Page): boolean {
  // One problem of the backup may end as another begins.
  if (page.subject === BACKUP_SUBJECT) return (review.condition(BACKUP_ID)?.state ?? 'ok') !== 'ok';
  const lead = review.condition(page.conditions?.[0]);
  if (lead === undefined) return false;
  // An instance may be back before clients are served. Those that still fail get a page of their own if this one is a warning.
  const isCritical = page.outage === true || page.audiences?.at(-1)?.severity === 'critical';
  if (lead.outage === true || (isCritical && (isUrgent(lead) || lead.state === 'unknown'))) return true;
  // It has failed again since the paged incident was resolved, and only its next process runs.
  if (page.outage === true && isUnverified(review, lead)) return true;
  // A primary that has just been promoted may hang.
  const primary = lead.roles?.find(({ role }) => role === 'primary')?.subject;
  const isFailing = (report: SubjectReport): boolean => report.subject === primary && stateIn(report) === 'down';
  return review.input.hosts.some((host) => isReporting(host) && host.report.subjects.some(isFailing));
}

export function noteCleared({ before, memory, input, otherHosts }: Review, alarms: readonly Alarm[]): void {
  const isComplete = otherHosts.every(isReporting);
  const isPending = input.hosts.some(({ report }) => report?.machine?.isPending);
  const mayBeUnseen = ({ conditions: [id = ''] }: Alarm): boolean => isPending && isIdOfMachine(id);
  const cleared = alarms.filter((alarm) => isCleared(alarm, input.conditions, isComplete && !mayBeUnseen(alarm)));
  memory.clearedSince = new Map(cleared.map(({ incident }) => [incident, before.clearedSince.get(incident) ?? input.now]));
  memory.settledAt = new Map(
    alarms.flatMap(({ incident }) => {
      const goneMs = input.now - (memory.clearedSince.get(incident) ?? input.now);
      const at = goneMs >= SETTLED_MS - VIEWS_DIFFER_MS ? input.now : before.settledAt.get(incident);
      return at === undefined ? [] : [[incident, at] as const];
    }),
  );
}

/** A host that is cut off still ends its pages. So one that was due to end after its last report holds back no other page. */
export function mayHaveEnded({ input, memory, otherHosts }: Review, { incident, of }: Alarm): boolean {
  const [settledAt, ageMs] = [memory.settledAt.get(incident), otherHosts.find(({ name }) => name === of)?.ageMs];
  return settledAt !== undefined && ageMs !== undefined && settledAt >= input.now - ageMs;
}

const clearedMs = ({ input: { now }, memory }: Review, { incident }: Alarm): Millis =>
  now - (memory.clearedSince.get(incident) ?? now);

/** A page that only waits for a relapse holds back no other page. */
export function isOnProbation(review: Review, alarm: Alarm): boolean {
  if (!alarm.isOutage || clearedMs(review, alarm) <= SETTLED_MS) return false;
  return alarm.subject.startsWith('component/') || probationMs(review, alarm.incident) > 0;
}

/** @param alarms those of this host, and those that it has inherited */
export function endClearedPages(review: Review, alarms: readonly Alarm[]): void {
  for (const alarm of alarms) {
    const goneMs = clearedMs(review, alarm);
    if (goneMs < SETTLED_MS || goneMs < probationMs(review, alarm.incident)) continue;
    if (isUnverified(review, review.condition(alarm.conditions[0]))) continue;
    if (alarm.of === undefined) endOwn(review, alarm);
    else endInherited(review, alarm);
  }
}

function endOwn(review: Review, alarm: Alarm): void {
  const { incident: id, isOutage } = alarm;
  const [page, incident] = [review.openPages.get(id), review.input.incidents.get(id)];
  const isOfCondition = incident === undefined || isAboutCondition(incident);
  // The page of a subject ends with its incident. But that may have expired, or still wait for a person while the service is back.
  if (!isOfCondition && !(isOutage ? isClosed(incident) : isFinal(incident))) return;
  if (page !== undefined) review.end({ ...page, ...scopeFields(alarm) });
  if (incident !== undefined && isOfCondition && !isFinal(incident))
    review.incidentChanges.push({ kind: 'resolve', id, text: describeEnd(alarm, review.input.conditions) });
}

function endInherited(review: Review, alarm: Alarm): void {
  const { memory } = review;
  const { incident, subject, alertCode, audiences } = alarm;
  if (memory.heirs.get(incident) === 'this host' && review.canPage)
    review.end({ incident, subject, alertCode, audiences, ...scopeFields(alarm) });
  memory.heirs = new Map(memory.heirs).set(incident, 'done');
}

/** Returns how long the program must serve before the page of this incident ends. It is 0 if no relapse is expected. */
function probationMs(review: Review, incident: string): Millis {
  const { outage, rootCause: cause, conditions: [id] = [] } = review.openPages.get(incident) ?? {};
  const lead = review.condition(id);
  if (!outage || !isProgram(lead)) return 0;
  // Without a probe or a client, a process that is slow to fail passes its verification.
  const hasLooped = review.input.incidents.get(incident)?.diagnosis?.verdict === 'crash-loop';
  if (hasLooped && lead.code === 'component.unprobed') return UNEXPLAINED_MS;
  if (cause !== undefined && (isOutside(cause) || cause.name === 'signalled')) return 0;
  const onset = review.input.incidents.get(incident)?.moments.onset ?? review.input.stamp;
  const isOfOutage = (each: Incident): boolean => !isFinal(each) || each.phase.at >= onset;
  const repairs = incidentsOf(review, lead).filter(isOfOutage);
  // Without an incident only its clients have shown the outage, and they are served again.
  if (isSpecific(cause) && cause.restartCures) return repairs.length > 0 ? RECURRING_MS : CLIENTS_SERVED_MS;
  return repairs.some(wasRestartedAlive) ? UNEXPLAINED_MS : 0;
}

/** Whether the program serves only through instances whose recovery is still being verified. */
function isUnverified(review: Review, lead: HealthCondition | undefined): boolean {
  const { subjects } = review.input;
  if (!isProgram(lead) || !incidentsOf(review, lead).some(({ phase }) => phase.kind === 'verifying')) return false;
  return !subjects.well().some((subject) => subjects.conditionIdOf(subject) === lead.id);
}

const isProgram = (condition: HealthCondition | undefined): condition is HealthCondition =>
  condition?.kind === 'component' && condition.roles === undefined;

const incidentsOf = ({ input: { incidents, subjects } }: Review, { id }: HealthCondition): readonly Incident[] =>
  [...incidents.values()].filter(({ subject }) => subjects.conditionIdOf(subject) === id);

/** Whoever has approved the restart is looking at the program already. */
const wasRestartedAlive = (incident: Incident): boolean =>
  incident.approval === undefined &&
  incident.diagnosis !== undefined &&
  isAlive(incident.diagnosis.facts) &&
  hasTriedRestart(incident);
