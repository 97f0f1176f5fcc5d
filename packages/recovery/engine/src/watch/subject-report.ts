// Makes the report that other hosts get of one subject: the judge's answer, what the examinations have found, and where it runs.

import type { Millis } from '@reknit/base';
import { cleaned, type Said } from '@reknit/base/codes';
import { firstOfEach } from '@reknit/diagnosis';
import type { SubjectJudgement, SubjectReport } from '@reknit/health';
import { encodeState, type SubjectState, serves } from '@reknit/health';
import type { RootCause, SubjectNotice } from '@reknit/model';
import { EVERYTHING, isFence, keepsHost, shiftedFacts } from '@reknit/model';
import type { HostContext } from '../host-context.js';
import type { SubjectJudge } from '../subject-judge.js';
import { processOf, type SubjectView } from '../supervisor/contract.js';
import type { Supervisor } from '../supervisor.js';
import type { ChangeWatch } from './change-watch.js';

/** A report goes to every host each second, so a long error is cut. The incident has all of it. */
const TEXT_MAX = 600;
/** A message above 1 MiB is dropped, and the host would look lost just when hundreds of its instances fail. */
const FACTS_CHARACTERS_MAX = 64_000;

export interface SubjectSources {
  readonly host: HostContext;
  readonly supervisor: Supervisor;
  readonly view: SubjectView;
  readonly judge: SubjectJudge;
  readonly changes: ChangeWatch;
}

/** Returns undefined for a subject that no longer counts, such as a removed member. */
export function subjectReport(sources: SubjectSources): SubjectReport | undefined {
  const { host, supervisor, view, judge } = sources;
  const judged = judge.judge(supervisor);
  if (judged.health.state === 'removed') return undefined;
  const context = host.defects.guard(supervisor.subject, () => contextOf(sources, judged));
  // The judge must hear of a defect that has shown only just now.
  const { health, details } = context === undefined ? judge.judge(supervisor) : judged;
  const { state, reason, since, heldBy, clients, ownState } = health;
  if (state === 'removed') return undefined;
  const { facts: _onThisClock, ...shared } = details;
  const isUneventful = state === 'running' || state === 'finished' || state === 'elsewhere';
  return {
    subject: supervisor.subject,
    component: view.role.condition === 'member' ? undefined : view.policy.group,
    ...encodeState(ownState ?? state),
    ...(clients && { clients }),
    problem: reason && shortened(reason),
    ...(!isUneventful && { forMs: Math.round(host.stamp() - since) }),
    ...(heldBy && { heldBy: shortened(heldBy) }),
    ...shared,
    ...context,
  };
}

const shortened = <Text extends Said>(own: Text): Text =>
  own.text.length > TEXT_MAX ? cleaned(own, (text) => text.slice(0, TEXT_MAX)) : own;

/** Leaves out the base facts that do not fit. The first instance of each component goes before any second one. */
export function withBoundedFacts(reports: readonly SubjectReport[]): readonly SubjectReport[] {
  const observed = reports.filter(({ facts }) => facts !== undefined);
  const ordered = new Set([...firstOfEach(observed, ({ component = '' }) => component), ...observed]);
  let room = FACTS_CHARACTERS_MAX;
  const dropped = new Set([...ordered].filter(({ facts }) => room < 0 || (room -= JSON.stringify(facts).length) < 0));
  return reports.map((each) => (dropped.has(each) ? { ...each, facts: undefined } : each));
}

function contextOf(sources: SubjectSources, judged: SubjectJudgement): Partial<SubjectReport> {
  const { host, supervisor, view } = sources;
  const { subject } = supervisor;
  const { state } = judged.health;
  const isHere = state !== 'elsewhere';
  const files = isHere ? host.files.of(subject) : host.places.filesOf?.(subject);
  return {
    isJob: view.policy.oneShot,
    ...(view.policy.replication !== undefined && { isDatabase: true }),
    ...(isAwaitedJob(view, state) && host.jobs.spent(subject) === undefined && { isAwaited: true }),
    ...(keepsHost(files) && { files }),
    ...(view.policy.isOwned && { isOwned: true, ...(view.owner()?.isProbed === false && { isUnprobed: true }) }),
    ...examined(sources, judged),
    ...(isHere && host.tracing?.edgesOf(subject)),
    ...(isHere && supervisor.process === undefined && !view.policy.isOwned && whileUnconfirmed(sources)),
    // The maintenance of this host does not excuse what runs on another.
    maintenanceMs: maintenanceLeft(host, isHere ? [subject, EVERYTHING] : [subject]),
  };
}

function examined(
  sources: SubjectSources,
  { health: { state, ownState }, details }: SubjectJudgement,
): Pick<SubjectReport, 'rootCause' | 'facts' | 'notices'> {
  const { host, supervisor } = sources;
  const { subject } = supervisor;
  const isUnwell = state === 'down' || state === 'degraded' || state === 'unknown';
  const ofStart = state === 'starting' ? whyNotReady(sources) : undefined;
  const rootCause = details.rootCause ?? (isUnwell ? host.examinations?.explanationOf(subject) : ofStart);
  const notices = serves(ownState ?? state) ? noticesOf(sources) : [];
  const isWorse = notices.some(({ kind, isWeak }) => kind === 'regression' && !isWeak);
  const seen = isUnwell || rootCause !== undefined ? host.examinations?.factsOf(subject) : undefined;
  const facts = shiftedFacts(
    details.facts ?? seen ?? (isWorse ? host.examinations?.followServing(subject) : undefined),
    -host.stamp(),
  );
  return {
    ...(rootCause && { rootCause }),
    ...(facts && { facts }),
    ...(notices.length > 0 && { notices: notices.map((notice) => ({ ...notice, since: notice.since + host.skewMs() })) }),
  };
}

function noticesOf({ host, supervisor: { subject }, changes }: SubjectSources): readonly SubjectNotice[] {
  const [others, found] = [host.driver.notices(subject), changes.noticeOf(subject)];
  if (found === undefined) return others;
  // Nobody is paged for an instance in maintenance.
  const regression = maintenanceLeft(host, [subject, EVERYTHING]) === undefined ? found : { ...found, isWeak: true as const };
  return [regression, ...others.filter(({ kind }) => kind !== 'error-surge' || found.evidence.length === 0)];
}

/** An operator who stops a job does not want anything to wait for it. */
const isAwaitedJob = ({ policy, memory }: SubjectView, state: SubjectState): boolean =>
  policy.oneShot === true && !memory.hasFinished && !['elsewhere', 'stopping', 'stopped', 'finished'].includes(state);

function whileUnconfirmed({ host, supervisor: { subject, state, incident }, view }: SubjectSources): Partial<SubjectReport> {
  if (host.places.objectionTo(subject) === undefined) return {};
  if (state.kind !== 'held') return { isUnconfirmed: true };
  if (view.memory.isHere !== true) return { isUnconfirmed: true, isUnplaced: true };
  return { isUnconfirmed: true, ...(incident !== undefined && isFence(incident) && { isFenced: true }) };
}

export function maintenanceLeft(host: HostContext, scopes: readonly string[]): Millis | undefined {
  const ends = host.restraints
    .inForce()
    .flatMap(({ scope, mode, until }) => (mode === 'maintenance' && scopes.includes(scope) ? (until ?? []) : []));
  return ends.length === 0 ? undefined : Math.round(Math.max(...ends) - host.stamp());
}

/** A start that was ordered is excused until its limit, but one that logs errors meanwhile has a cause to show. */
function whyNotReady({ host, supervisor: { subject, state, incident } }: SubjectSources): RootCause | undefined {
  if (state.kind !== 'starting' || incident?.request === undefined) return undefined;
  const { rootCause: own, answersBadly } = host.examinations?.findings(subject, processOf(state)) ?? {};
  // A program that is merely slow to listen gets no guess.
  const isFailing = answersBadly || own?.confidence === 'confirmed' || own?.evidence.some(({ source }) => source === 'log');
  return own !== undefined && isFailing ? host.examinations?.explanationOf(subject) : undefined;
}
