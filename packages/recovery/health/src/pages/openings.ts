// Decides which pages are opened: for a condition that has lasted, for an incident that needs a person, and for a notice.
import type { Millis } from '@reknit/base';
import { withCode } from '@reknit/base/codes';
import type { HumanPage as Page } from '@reknit/model';
import { CONDITION_KINDS, commandByHand, commandInViewOf, incidentId } from '@reknit/model';
import { accountAlong, accountOf, withCallersChanges, withChain } from '../account.js';
import { conditionId, type HealthCondition } from '../conditions/condition.js';
import type { Alarm } from '../conditions/evidence.js';
import type { Need, Notice } from './contract.js';
import { type Scope, scopeFields, scopeOf } from './own-alarms.js';
import { wordPage } from './page-text.js';
import { AFTER_CAUSE_MS, covers, duePages, episodeOf } from './paging.js';
import { sayProblem } from './problem-text.js';
import type { Review } from './review.js';

/** A repair that is held back for this long is paged. Other repairs and most cooldowns end sooner. */
const HELD_LONG_MS: Millis = 5 * 60_000;
/** Only a person can remove a cause outside the program, unless it passes within this time. */
const OUTSIDE_CAUSE_MS: Millis = 10_000;

export function openForConditions(review: Review): void {
  const { now, conditions, host } = review.input;
  const leftToOthers = review.otherHosts.some(({ report }) => report?.canPage) ? conditionId('host', host) : undefined;
  for (const [lead, ...effects] of duePages(review.memory.episodes, { now, conditions, alarms: review.expected, leftToOthers }))
    if (lead !== undefined) openForCondition(review, lead, effects);
}

/** @param incident the open incident of the condition, if it has one without a page */
export function openForCondition(
  review: Review,
  lead: HealthCondition,
  effects: readonly HealthCondition[],
  { isListed = false, incident }: { readonly isListed?: boolean; readonly incident?: string | undefined } = {},
): void {
  const { now, wall, stamp, conditions, agentId } = review.input;
  const scope = { conditions: [lead, ...effects].map(({ id }) => id), isOutage: lead.outage === true };
  if (!review.isAgreed({ incident: lead.id, subject: lead.id, ...scope })) return;
  const turn = scope.isOutage ? CONDITION_KINDS.outage : CONDITION_KINDS.other;
  const id = incident ?? incidentId(lead.id, `${agentId}/${turn}`, stamp);
  const account = accountAlong(lead, conditions);
  // Clients have been failing for a while by the time that this is certain.
  const ofClientsMs = lead.failsClients ? wall - (lead.since ?? wall) : 0;
  const lastedMs = Math.max(ofClientsMs, now - (episodeOf(review.memory.episodes, lead)?.since ?? now));
  const problem = sayProblem(lead, effects, conditions);
  if (incident === undefined) review.incidentChanges.push({ kind: 'open', id, condition: lead, problem, lastedMs, ...account });
  review.page(
    {
      key: `${id}/${turn}`,
      incident: id,
      subject: lead.id,
      code: lead.code,
      next: commandFor(lead),
      ...(isListed && { isListed }),
      ...scopeFields(scope),
      ...account,
    },
    { kind: 'problem', since: wall - lastedMs },
  );
}

/** The command of a page is typed on the host that has sent it. */
const commandFor = ({ next, nextOn }: HealthCondition): string =>
  nextOn === undefined ? (next ?? 'reknit status') : 'reknit status';

/** Pages the needs that are news whatever else has been paged, such as a plan to approve. */
export function openForDecisions(review: Review): void {
  const { open } = review.before;
  for (const need of dueNeeds(review).filter((each) => !isFailureReport(review, each))) {
    const { subject } = need.incident;
    const id = pagedAs(review, need);
    // It reports the outage only if no other page does. Pages that were sent together cover each other, so a page that has
    // reported the outage before goes on doing so.
    const hasReported = open.some(({ incident, isOutage }) => incident === id && isOutage);
    const own = review.input.subjects.conditionIdOf(subject);
    const isLeftToOthers = own !== undefined && !hasReported && isCovered(review, need, open);
    openForNeed(review, need, isLeftToOthers ? { conditions: [own], isOutage: false } : scopeOf(review, subject));
  }
}

/**
 * Returns the incident under which a need is paged. A plan that has expired and is offered again continues its open page, because
 * only the command to approve it has changed.
 */
function pagedAs({ openPages, input }: Review, need: Need): string {
  const { id, subject } = need.incident;
  if (need.kind !== 'approval' || openPages.has(id)) return id;
  const earlier = openPages.values().find((page) => {
    const { phase, acknowledged } = input.incidents.get(page.incident) ?? {};
    const isSamePlan = page.key.endsWith(`/${need.fingerprint}`) || input.usedKeys.has(`${page.incident}/${need.fingerprint}`);
    return page.subject === subject && page.outage && phase?.kind === 'expired' && acknowledged === undefined && isSamePlan;
  });
  return earlier?.incident ?? id;
}

/** Pages the failures that the engine cannot repair, unless another page tells of their cause. */
export function openForFailures(review: Review): void {
  const { now, subjects, isStopping } = review.input;
  const coveredAt = new Map<string, Millis>();
  for (const need of dueNeeds(review).filter((each) => isFailureReport(review, each))) {
    const { id, subject } = need.incident;
    const last = isCovered(review, need, review.memory.open) ? now : review.before.coveredAt.get(id);
    if (last !== undefined) coveredAt.set(id, last);
    if ((last !== undefined && now - last < AFTER_CAUSE_MS) || isCovered(review, need, review.expected)) continue;
    if (subjects.isBeingExamined(subject) && !isStopping) continue;
    // The failure is over, or a maintenance excuses it. The condition of the backup may lag behind its problems.
    const own = review.condition(subjects.conditionIdOf(subject));
    if (need.kind !== 'backup' && (own?.state === 'ok' || own?.expected === true)) continue;
    const scope = scopeOf(review, subject);
    if (review.isAgreed({ incident: id, subject, ...scope })) openForNeed(review, need, scope);
  }
  review.memory.coveredAt = coveredAt;
}

/** Each turn of an incident is paged once. */
function turnOf(need: Need): string {
  if (need.kind === 'escalated') return `${need.incident.attempt}`;
  if (need.kind === 'approval') return need.fingerprint;
  if (need.kind === 'backup') return need.problem;
  return need.kind === 'held' && need.isShared ? 'withheld' : need.kind;
}

const keyOf = (need: Need): string => `${need.incident.id}/${turnOf(need)}`;

function dueNeeds(review: Review): readonly Need[] {
  if (!review.canPage) return [];
  return review.input.needs.filter((need) => {
    if (need.kind === 'held' && need.waitedMs < (need.needsPerson ? OUTSIDE_CAUSE_MS : HELD_LONG_MS)) return false;
    return need.incident.acknowledged === undefined && !review.isUsed(keyOf(need)) && !wasPagedByOlderAgent(review, need);
  });
}

/** The journal of version 0.7.0 may have kept only the last key of an incident. Its pages have no audience. */
function wasPagedByOlderAgent({ input }: Review, { kind, incident: { id, phase, skewMs = 0 } }: Need): boolean {
  const page = input.openPages.get(id);
  if (page === undefined || page.audiences !== undefined) return false;
  return (kind === 'escalated' || kind === 'approval' || kind === 'backup') && page.at >= phase.at + skewMs;
}

/**
 * True for the first page of a failure, whose cause another page may have told. The plan for a lost quorum counts as one, because
 * it is a last resort, and the page of the store leads to it.
 */
function isFailureReport({ openPages }: Review, need: Need): boolean {
  if (openPages.has(need.incident.id)) return false;
  const isFailure = need.kind === 'escalated' || need.kind === 'backup' || (need.kind === 'held' && need.isShared);
  return isFailure || need.incident.diagnosis?.verdict === 'quorum-lost';
}

/** Each kind of problem of the backup has its own page, so this host's other pages do not cover one. */
function isCovered(review: Review, { kind, incident }: Need, alarms: readonly Alarm[]): boolean {
  const { conditions, subjects, incidents } = review.input;
  const condition = review.condition(subjects.conditionIdOf(incident.subject));
  const isOwn = (alarm: Alarm): boolean => alarm.incident === incident.id || (kind === 'backup' && incidents.has(alarm.incident));
  return condition !== undefined && alarms.some((alarm) => !isOwn(alarm) && covers(alarm, condition, conditions));
}

function openForNeed(review: Review, need: Need, scope: Scope): void {
  const { conditions, subjects } = review.input;
  const { incident } = need;
  const { id, subject, diagnosis } = incident;
  const own = review.condition(subjects.conditionIdOf(subject));
  const { rootCause, facts, lastWords } = subjects.findingsOf(incident);
  const account = accountOf(
    { rootCause: withChain(rootCause, own, conditions), facts: withCallersChanges(facts, own, conditions) },
    conditions,
  );
  const refusal = isFailureReport(review, need) && own !== undefined && refusesWrites(review, own) ? own : undefined;
  const next = refusal === undefined ? (need.next ?? commandByHand(incident, need.reason)) : (refusal.next ?? 'reknit status');
  const paged = pagedAs(review, need);
  const draft = {
    ...{ key: keyOf(need), incident: paged, subject, verdict: diagnosis?.verdict, lastWords },
    ...(paged !== id && { isCorrection: true as const }),
    code: refusal?.code ?? withCode(need.reason, 'page.repair-failed').code,
    next: commandInViewOf(account.rootCause, next, incident),
  };
  review.page(
    { ...draft, ...scopeFields(scope), ...account },
    {
      kind: need.kind === 'approval' ? 'approval' : 'problem',
      incident,
      ...(refusal === undefined && { reason: need.reason }),
    },
  );
}

/** The incident of such a member names only its fault class, although the clients of the whole store, or of a keyspace, fail. */
function refusesWrites({ input: { conditions, hosts } }: Review, { id, kind, name }: HealthCondition): boolean {
  if (conditions.some((each) => each.refusesWrites && each.causedBy === id)) return true;
  // The condition of a keyspace is read less often than the member.
  return (
    kind === 'member' && hosts.some(({ report }) => report?.subjects.some((each) => each.subject === name && each.fullKeyspaces))
  );
}

/** A notice is an event, so its page needs no review. It is a warning unless its program stays down. */
export function pageOfNotice(notice: Notice, sender: Required<Pick<Page, 'at' | 'host'>>, component: string | undefined): Page {
  const { subject, key, code = 'page.notice', next, lastsWhile } = notice;
  const page = { key: `${subject}/${sender.host}/${key}`, ...sender, incident: subject, subject, code, alertCode: code, next };
  return {
    ...page,
    text: wordPage({ kind: 'notice', ...sender, subject, next, reason: notice }),
    audiences: [
      { severity: lastsWhile === undefined ? 'warning' : 'critical', components: component === undefined ? [] : [component] },
    ],
    ...(lastsWhile && { lastsWhile }),
  };
}
