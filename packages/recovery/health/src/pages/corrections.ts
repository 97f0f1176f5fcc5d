// A page does not wait for its cause. What is found later, or makes the page wrong, follows under the same incident.
import type { Millis } from '@reknit/base';
import { isSpecific, templateOf } from '@reknit/diagnosis';
import type { BaseFact, HumanPage as Page, RootCause } from '@reknit/model';
import { type Incident, isAboutCondition, isFinal } from '@reknit/model';
import { type Account, accountAlong, accountOf, isRefuted } from '../account.js';
import { causeChain, type HealthCondition, isOfMachine } from '../conditions/condition.js';
import type { Alarm } from '../conditions/evidence.js';
import { failsWith } from '../conditions/joint-outages.js';
import { audienceOfConditions, isMeantFor, rootsOf, untoldUnder, withAudience } from './audience.js';
import type { Doubt } from './contract.js';
import { turnOfReminder } from './machine-pages.js';
import { isLasting } from './paging.js';
import type { Draft, Review } from './review.js';
import { CEASED_MS, quotedErrors } from './wording/facts.js';

/** Findings waver around a restart, and a caller needs a moment to notice that its callee is back. */
const STEADY_MS: Millis = 20_000;
/** A program that fails with ever new errors must not page for ever. */
const ERROR_TURNS = ['corrected-error-1', 'corrected-error-2', 'corrected-error-3'];

interface OpenPage {
  readonly page: Page;
  readonly incident: Incident;
  /** The condition that the page is about. */
  readonly lead: HealthCondition;
}

interface FurtherPage extends Omit<Draft, 'key' | 'incident' | 'subject'> {
  /** Each turn is sent once, so causes that alternate do not page for ever. */
  readonly turn: string;
  readonly effects?: readonly HealthCondition[];
}

/** @param own the alarms of this host's open pages */
export function correctPages(review: Review, own: readonly Alarm[]): void {
  const doubts = new Map<string, Doubt>();
  for (const open of openPagesOf(review)) doubts.set(open.page.key, correctAccount(review, open));
  review.memory.doubts = doubts;
  for (const open of openPagesOf(review)) remind(review, open);
  review.memory.keptTold = new Map(openPagesOf(review).map((open) => [open.page.incident, tellKeptCopies(review, open)]));
  for (const open of openPagesOf(review)) {
    const alarm = own.find(({ incident }) => incident === open.page.incident);
    if (alarm !== undefined) widenAudience(review, open, alarm);
  }
}

const openPagesOf = (review: Review): readonly OpenPage[] =>
  [...review.openPages.values()].flatMap((page) => {
    const [incident, lead] = [review.input.incidents.get(page.incident), review.condition(page.conditions?.[0])];
    return incident === undefined || lead === undefined ? [] : { page, incident, lead };
  });

/** Returns false if that turn has been sent before. */
function follow(review: Review, { page, incident, lead }: OpenPage, { turn, effects = [], ...fields }: FurtherPage): boolean {
  const { id, subject, diagnosis } = incident;
  const key = `${id}/${turn}`;
  if (review.isUsed(key)) return false;
  const { conditions, outage, next } = page;
  const { lastWords } = review.input.subjects.findingsOf(incident);
  review.page(
    { key, incident: id, subject, code: lead.code, verdict: diagnosis?.verdict, lastWords, conditions, outage, next, ...fields },
    { kind: 'problem', effects },
  );
  return true;
}

/** Sends a better cause at once, and a correction when the page has been wrong for a while. */
function correctAccount(review: Review, open: OpenPage): Doubt {
  const { page, incident, lead } = open;
  const { now, conditions } = review.input;
  const before = review.before.doubts.get(page.key);
  const wasRelieved = before?.wasRelieved === true || lead.state === 'ok';
  // An outage has a page of its own if it lasts, and a milder page must not announce it.
  const isOutdated = page.outage ? !lead.outage && !failsWhileUp(lead) : lead.outage || isFinal(incident);
  if (isOutdated || lead.expected || isToldByCallee(review, lead)) return { wasRelieved, wrongSince: new Map() };
  const present = accountAlong(lead, conditions);
  const better = betterCauseOf(review, open, present);
  // A mere error often gives way to a known cause within seconds, so it waits like a correction.
  const isHasty = better !== undefined && isMereError(better.rootCause);
  const corrections = correctionsOf(review, open, present);
  if (isHasty) corrections.push({ about: 'finding', turn: better.turn });
  const wrongSince = new Map(corrections.map(({ about }) => [about, before?.wrongSince.get(about) ?? now]));
  const due = corrections
    .filter(({ about }) => (wasRelieved && about === 'cause') || now - wrongSince.get(about)! >= STEADY_MS)
    .map(({ about, turn }): FurtherPage => (about === 'finding' && better ? better : { ...present, turn, isCorrection: true }));
  for (const further of [...(better === undefined || isHasty ? [] : [better]), ...due]) {
    const { rootCause } = further;
    if (rootCause && isAboutCondition(incident) && !isFinal(incident) && isBetterCause(rootCause, incident.rootCause, lead))
      review.incidentChanges.push({ kind: 'root-cause', id: incident.id, rootCause });
    if (incident.acknowledged === undefined && follow(review, open, further)) break;
  }
  return { wasRelieved, wrongSince };
}

/** Two pages have turned out to be about one outage. That of the callee tells what is found later, and names its callers. */
function isToldByCallee({ input: { conditions }, memory }: Review, lead: HealthCondition): boolean {
  const callees = causeChain(lead, conditions).filter((each) => failsWith(lead, each, conditions));
  return memory.open.some(({ isOutage, conditions: [id] }) => isOutage && callees.some((each) => each.id === id));
}

function betterCauseOf(review: Review, { page, incident, lead }: OpenPage, present: Account): FurtherPage | undefined {
  // The record keeps its best cause, which may be the very one that a correction has replaced.
  const isRecordCurrent = !isAboutCondition(incident) && !isFinal(incident) && !page.isCorrection;
  const { rootCause } = isRecordCurrent ? accountOf(incident, review.input.conditions) : present;
  if (rootCause === undefined || !isBetterCause(rootCause, page.rootCause, lead)) return undefined;
  if (isMereError(rootCause) && hasToldErrors(page, { ...present, rootCause }, review.input.wall)) return undefined;
  const turn = `${rootCause.confidence}-${rootCause.change === undefined ? 'cause' : 'change'}`;
  const isCorrection = page.rootCause !== undefined && page.rootCause.name !== rootCause.name && !isMereError(page.rootCause);
  return { ...present, rootCause, turn, ...(isCorrection && { isCorrection }) };
}

const isMereError = (cause: RootCause | undefined): boolean => cause?.name === 'new-error' && cause.change === undefined;

const isSameError = (one: BaseFact, other: BaseFact): boolean =>
  templateOf(one.quote?.[0] ?? '') === templateOf(other.quote?.[0] ?? '');

/** The page quotes the error that the account would begin with. */
function hasToldErrors(page: Page, account: Account, wall: number): boolean {
  const [first] = quotedErrors(account, wall);
  return first !== undefined && quotedErrors(page, page.at).some((each) => isSameError(each, first));
}

function isBetterCause(cause: RootCause, told: RootCause | undefined, lead: HealthCondition): boolean {
  if (told === undefined || (cause.change !== undefined && told.change === undefined)) return true;
  if (told.name === cause.name || (isSpecific(told) && isMereError(cause))) return false;
  // Another guess about the same program is no better. If it lasts, it is sent as a correction.
  const rootOf = ({ chain }: RootCause): string => chain?.at(-1)?.component ?? lead.name;
  if (isSpecific(told) && cause.confidence !== 'confirmed' && rootOf(told) === rootOf(cause)) return false;
  // The page stands for the whole chain, so it must name what is found there.
  if (cause.chain !== undefined && (cause.chain.at(-1)?.component !== told.chain?.at(-1)?.component || isSpecific(cause)))
    return true;
  return told.chain === undefined && told.confidence === 'likely' && cause.confidence === 'confirmed';
}

interface Correction {
  readonly about: 'cause' | 'state' | 'error' | 'finding';
  readonly turn: string;
}

/** Returns the ways in which the page is wrong at this moment. */
function correctionsOf(review: Review, { page, lead }: OpenPage, present: Account): Correction[] {
  const { conditions, wall } = review.input;
  // While other instances serve, the condition's account may be that of another instance than the paged one.
  const isFailedJob = lead.isBackground === true && lead.state === 'down';
  if (!lead.outage && !failsWhileUp(lead) && !isFailedJob) return [];
  const corrections: Correction[] = [];
  // A guess about the error that a second page has told is not worth a third.
  const isRepeat =
    isMereError(page.rootCause) &&
    present.rootCause?.confidence === 'likely' &&
    review.isUsed(`${page.incident}/likely-cause`) &&
    hasToldErrors(page, present, wall);
  // A kill explains one run, and not why the later ones fail by themselves.
  const failsAfterKill = isFailedJob && page.rootCause?.name === 'signalled' && present.rootCause?.name !== 'signalled';
  if (failsAfterKill || (hasCauseChanged(page.rootCause, present.rootCause, conditions) && !isRepeat))
    corrections.push({ about: 'cause', turn: `corrected-${present.rootCause?.name ?? 'unknown'}` });
  const isToldByOther = review.memory.open.some(({ conditions: [id], isOutage }) => id === lead.id && !isOutage);
  if (page.outage && !lead.outage && page.code !== lead.code && !isToldByOther)
    corrections.push({ about: 'state', turn: 'corrected-state' });
  const turn = ERROR_TURNS.find((each) => !review.isUsed(`${page.incident}/${each}`));
  if (turn !== undefined && hasErrorChanged(page, present, wall)) corrections.push({ about: 'error', turn });
  return corrections;
}

/** Its processes run, but it takes no writes, or is much worse since a change. */
const failsWhileUp = ({ refusesWrites, failsClients, notices = [] }: HealthCondition): boolean =>
  refusesWrites === true || (failsClients === true && notices.some(({ kind, isWeak }) => kind === 'regression' && !isWeak));

/** The first error that the page quotes has ceased, and one lasts that the page does not quote. */
function hasErrorChanged(page: Page, present: Account, wall: number): boolean {
  const told = quotedErrors(page, page.at);
  const [first] = told;
  const quoted = quotedErrors(present, wall);
  const lasting = quoted.find(
    (each) =>
      each.kind === 'error' && !each.isCalm && wall - each.at < STEADY_MS && !told.some((known) => isSameError(known, each)),
  );
  if (first === undefined || lasting === undefined || isSameError(first, quoted[0] ?? lasting)) return false;
  return !present.facts?.some((each) => isSameError(each, first) && !each.isCalm && lasting.at - each.at <= CEASED_MS);
}

/** The callee that the page calls down serves, or the failure has another known cause by now. A mere error refutes nothing. */
const hasCauseChanged = (told: RootCause | undefined, present: RootCause | undefined, all: readonly HealthCondition[]): boolean =>
  told !== undefined &&
  (isRefuted(told, all) || (present?.name !== told.name && (present?.confidence === 'confirmed' || isSpecific(present))));

/**
 * An open page covers all that is wrong with a database, but a copy that is kept later needs a decision of its own, even if the
 * incident was acknowledged. Returns the copies that have been named.
 */
function tellKeptCopies(review: Review, open: OpenPage): readonly string[] {
  const { page, lead } = open;
  // An instance that has waited for its volume may find a copy to keep on it.
  const kept = (lead.roles ?? []).flatMap(({ isKept, subject, role }) =>
    isKept && (role === 'replica' || role === 'stopped') ? `${subject}-${role}` : [],
  );
  const told = review.before.keptTold.get(page.incident) ?? (page.next === lead.next ? kept : []);
  if (lead.state !== 'degraded' || page.outage || kept.every((each) => told.includes(each))) return told;
  follow(review, open, { turn: `kept-${kept.join()}`, next: lead.next ?? page.next });
  return [...told, ...kept];
}

/** A warning may be weeks old when its time runs out. A job whose page is open may go wrong in another way. */
function remind(review: Review, open: OpenPage): void {
  const { page, incident, lead } = open;
  const ofJob = lead.kind === 'schedule' && lead.state === 'degraded' && lead.code !== page.code ? lead.code : undefined;
  const turn = isOfMachine(lead) ? turnOfReminder(lead, { pagedAt: page.at, wall: review.input.wall }) : ofJob;
  if (turn !== undefined && incident.acknowledged === undefined) follow(review, open, { turn });
}

/** What an open page covers gets no page of its own, so the channels that have asked only for that must hear of this page. */
function widenAudience(review: Review, open: OpenPage, alarm: Alarm): void {
  const { page, incident, lead } = open;
  const { now, conditions, channels } = review.input;
  if (page.audiences === undefined || incident.acknowledged !== undefined) return;
  const lasting = conditions.filter((each) => isLasting(each, review.memory.episodes, now));
  const covered = untoldUnder(alarm, lasting, { open: review.memory.open, conditions });
  const audiences = withAudience(page.audiences, audienceOfConditions(covered, rootsOf(lead, conditions)));
  if (audiences === page.audiences || !channels.some((each) => isMeantFor({ audiences, isWidening: true }, each))) return;
  const effects = covered.filter((each) => each !== lead && each.causedBy !== undefined);
  follow(review, open, {
    turn: `widened-${audiences.length}`,
    ...accountAlong(lead, conditions),
    effects,
    audiences,
    isWidening: true,
  });
}
