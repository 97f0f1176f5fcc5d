// Describes one supervised subject for the model of health. A living process is not enough: it serves only while its probes pass.

import type { Millis } from '@reknit/base';
import { cleaned, codeAndValues, joined, type Said, said, say, type Wording } from '@reknit/base/codes';
import { breached, classOf, firstOfEach } from '@reknit/diagnosis';
import type { Problem, SubjectReport, SubjectStatus } from '@reknit/health';
import { standingIn } from '@reknit/health';
import type { SubjectNotice } from '@reknit/model';
import {
  badAmong,
  describeSignal,
  EVERYTHING,
  formatSeconds,
  type Incident,
  isFailingProbe,
  isFence,
  keepsHost,
  lastWordsOf,
  type Signal,
  type StoreSignal,
  saySignal,
  shiftedFacts,
  withLastWords,
} from '@reknit/model';
import { commandAfterStop, reasonOf } from '@reknit/repair';
import { DEFECT_NEXT } from '../defects.js';
import type { HostContext } from '../host-context.js';
import { subjectStatus } from '../status.js';
import { type Living, processOf, type SubjectView } from '../supervisor/contract.js';
import type { Supervisor } from '../supervisor.js';
import type { ChangeWatch } from './change-watch.js';
import type { HealthOptions } from './options.js';
import { recurringCrashes } from './recurring-crashes.js';
import type { StoreProbe } from './store-probe.js';

/** A report goes to every host each second, so a long error is cut. The incident has all of it. */
const TEXT_MAX = 600;
/** A message above 1 MiB is dropped, and the host would look lost just when hundreds of its instances fail. */
const FACTS_CHARACTERS_MAX = 64_000;
/** The start of a dependency excuses a failure for this long. The grace of an outage comes on top. */
const LASTING_MS: Millis = 20_000;

export interface SubjectSources {
  readonly host: HostContext;
  readonly supervisor: Supervisor;
  readonly view: SubjectView;
  readonly probe: StoreProbe;
  readonly changes: ChangeWatch;
  readonly isDrained: HealthOptions['isDrained'];
}

type Finding = Pick<
  SubjectReport,
  | 'activity'
  | 'problem'
  | 'needs'
  | 'isUnknown'
  | 'placedOn'
  | 'isStranded'
  | 'refusesWrites'
  | 'fullKeyspaces'
  | 'rootCause'
  | 'facts'
  | 'keepsCrashing'
  | 'isLasting'
>;

/** Returns undefined for a subject that no longer counts, such as a removed member. */
export function subjectReport(sources: SubjectSources): SubjectReport | undefined {
  const { host, supervisor, view } = sources;
  const { subject } = supervisor;
  const report = host.defects.guard(subject, () => describeSubject(sources));
  const text = host.defects.describe(subject)?.slice(0, TEXT_MAX);
  if (text === undefined) return report;
  const component = view.role.condition === 'member' ? undefined : view.policy.group;
  const activity = report?.activity === 'failing' ? 'failing' : 'impaired';
  return { subject, component, ...report, activity, problem: { text, next: DEFECT_NEXT } };
}

/** Leaves out the base facts that do not fit. The first instance of each component goes before any second one. */
export function withBoundedFacts(reports: readonly SubjectReport[]): readonly SubjectReport[] {
  const observed = reports.filter(({ facts }) => facts !== undefined);
  const ordered = new Set([...firstOfEach(observed, ({ component = '' }) => component), ...observed]);
  let room = FACTS_CHARACTERS_MAX;
  const dropped = new Set([...ordered].filter(({ facts }) => room < 0 || (room -= JSON.stringify(facts).length) < 0));
  return reports.map((each) => (dropped.has(each) ? { ...each, facts: undefined } : each));
}

function describeSubject(sources: SubjectSources): SubjectReport | undefined {
  const { host, supervisor, view } = sources;
  const { subject, state } = supervisor;
  if (state.kind === 'retired' || state.kind === 'released') return undefined;
  // A stop of everything also parks what was not going to run here.
  if (state.kind === 'parked' && view.retired() !== undefined) return undefined;
  const { problem, ...finding } = state.kind === 'living' ? whileLiving(sources, state) : whileNotLiving(sources);
  // The maintenance of this host does not excuse what runs on another.
  const scopes = finding.activity === 'elsewhere' ? [subject] : [subject, EVERYTHING];
  const files = finding.activity === 'elsewhere' ? host.places.filesOf?.(subject) : host.files.of(subject);
  return {
    subject,
    component: view.role.condition === 'member' ? undefined : view.policy.group,
    isJob: view.policy.oneShot,
    ...(isAwaitedJob(view, finding) && host.jobs.spent(subject) === undefined && { isAwaited: true }),
    ...finding,
    ...(keepsHost(files) && { files }),
    ...(view.policy.isOwned && { isOwned: true, ...(view.owner()?.isProbed === false && { isUnprobed: true }) }),
    ...examined(sources, finding),
    ...(finding.activity !== 'elsewhere' && host.tracing?.edgesOf(subject)),
    ...(processOf(state) === undefined && finding.activity !== 'elsewhere' && !view.policy.isOwned && whileUnconfirmed(sources)),
    problem: problem && problem.text.length > TEXT_MAX ? cleaned(problem, (text) => text.slice(0, TEXT_MAX)) : problem,
    maintenanceMs: maintenanceLeft(host, scopes),
  };
}

function examined(sources: SubjectSources, finding: Finding): Pick<SubjectReport, 'rootCause' | 'facts' | 'notices'> {
  const {
    host,
    supervisor: { subject },
  } = sources;
  const { activity } = finding;
  const rootCause =
    finding.rootCause ??
    (activity === 'failing' || activity === 'impaired' ? host.examinations?.explanationOf(subject) : undefined);
  const isTroubled = activity === 'failing' || activity === 'impaired' || rootCause !== undefined;
  const notices = activity === 'serving' || activity === 'impaired' ? noticesOf(sources) : [];
  const isWorse = notices.some(({ kind, isWeak }) => kind === 'regression' && !isWeak);
  const seen = isTroubled ? host.examinations?.factsOf(subject) : undefined;
  const facts = shiftedFacts(
    finding.facts ?? seen ?? (isWorse ? host.examinations?.followServing(subject) : undefined),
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
const isAwaitedJob = ({ policy, memory }: SubjectView, { activity }: Finding): boolean =>
  policy.oneShot === true && !memory.hasFinished && !['elsewhere', 'stopped', 'finished'].includes(activity);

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

const lastingSince = (host: HostContext, since: number): Pick<Finding, 'isLasting'> =>
  host.stamp() - since >= LASTING_MS ? { isLasting: true } : {};

function whileLiving(sources: SubjectSources, state: Living): Finding {
  const { boot, since } = state;
  const { host, supervisor, view, probe } = sources;
  const { subject, incident, handedOver } = supervisor;
  const signals = host.signals(subject).filter(({ at }) => at >= since);
  const needs = view.policy.dependsOn;
  const failing = signals.find(isFailingProbe);
  if (failing !== undefined)
    return {
      activity: 'failing',
      problem: advised(
        sources,
        joined([say('instance.probe-fails', { reason: saySignal(failing) }), ...whyLeftRunning(sources)]),
      ),
      needs,
      ...(failing.kind === 'probe' && lastingSince(host, failing.since ?? failing.at)),
    };
  const silence = view.silence();
  if (silence !== undefined)
    return {
      activity: 'failing',
      problem: advised(sources, say('instance.silent', { duration: formatSeconds(silence.ms) })),
      needs,
    };
  if (view.role.servesStore) {
    const read = probe.ofMember(subject, boot.bootId);
    if (read === undefined) return { activity: 'starting', problem: say('member.starting') };
    if (read.failure !== undefined)
      return {
        activity: 'failing',
        problem: advised(sources, say('member.no-reads', { error: read.failure })),
        needs: ['store'],
      };
    const refusal = whileRefusingWrites(signals);
    if (refusal !== undefined) return refusal;
  }
  const record = incident ?? handedOver;
  // Without a probe, a program in a crash loop looks well for a moment after each start.
  const isRetry = record !== undefined && record.attempt > 1 && record.phase.kind === 'verifying';
  if (isRetry && view.checks()?.has('probe') === false)
    return { activity: 'failing', problem: advised(sources, describeIncident(record)), needs };
  return whileAnswering(sources, state, signals);
}

function whileAnswering(sources: SubjectSources, { since, isUnwell }: Living, signals: readonly Signal[]): Finding {
  const { host, supervisor, view } = sources;
  const { subject } = supervisor;
  const record = supervisor.incident ?? supervisor.handedOver;
  const needs = view.policy.dependsOn;
  const crashes = view.role.servesStore ? undefined : recurringCrashes(host, subject, since);
  if (crashes !== undefined) return { activity: 'impaired', ...crashes, keepsCrashing: true, needs };
  if (sources.isDrained?.(subject) === true)
    return {
      activity: 'impaired',
      problem: { ...say('instance.drained'), next: 'reknit logs agent' },
    };
  const doubt = whyInDoubt(host, subject);
  if (doubt !== undefined) return { activity: 'impaired', problem: advised(sources, doubt) };
  const [complaint] = badAmong(signals);
  if (complaint === undefined && record === undefined && !isUnwell) return { activity: 'serving' };
  const text = complaint === undefined ? record && describeIncident(record) : describeSignal(complaint);
  return { activity: 'impaired', problem: advised(sources, text ?? say('instance.suspected')), needs };
}

function whyLeftRunning({ supervisor, view }: SubjectSources): readonly Said[] {
  const reason = supervisor.incident?.rootCause && reasonOf(supervisor.heldBy(view), 'outside-cause');
  return reason === undefined ? [] : [reason];
}

const whyInDoubt = ({ driver, upstreams }: HostContext, subject: string): string | undefined =>
  driver.whyUnchecked(subject) ?? upstreams?.whyNotAdmitted(subject) ?? driver.whyImpaired(subject);

/** Full shards do not make the store as a whole refuse writes. The condition of their keyspace says what does. */
function whileRefusingWrites(signals: readonly Signal[]): Finding | undefined {
  const alarms = signals.filter((signal) => signal.kind === 'store');
  const refusal = alarms.find(({ refusesWrites }) => refusesWrites === true);
  if (refusal !== undefined) return { activity: 'impaired', problem: whyWritesAreRefused(refusal), refusesWrites: true };
  const shards = alarms.flatMap((alarm) => alarm.shards ?? []);
  if (shards.length === 0) return undefined;
  const fullKeyspaces = [...new Set(shards.map((shard) => shard.split('/')[0]!))];
  const full = say('member.shards-full', { shards: shards.join(', ') });
  return {
    activity: 'impaired',
    problem: { ...full, next: `reknit keyspace disarm ${fullKeyspaces[0]} --compact` },
    fullKeyspaces,
  };
}

function whyWritesAreRefused({ alarm }: StoreSignal): Problem {
  if (alarm !== 'nospace') return { ...say('member.diverged'), next: 'reknit check' };
  return { ...say('member.full'), next: 'reknit alarm disarm' };
}

function whileNotLiving(sources: SubjectSources): Finding {
  const { host, supervisor, view } = sources;
  const { subject, state } = supervisor;
  if (state.kind === 'finished') return { activity: 'finished' };
  const ofOwner = view.policy.isOwned && whileLeftToOwner(sources);
  if (ofOwner !== undefined) return ofOwner;
  const where = state.kind === 'parked' && view.memory.mark?.endsWithAgent === true ? view.elsewhere() : undefined;
  if (where !== undefined)
    return { activity: 'elsewhere', problem: { text: `it ${where}` }, placedOn: host.places.hostOf?.(subject) };
  if (state.kind === 'parked' || (state.kind === 'stopping' && state.next === 'park')) return whileStopped(sources);
  const status = subjectStatus(host, supervisor, view);
  const { next, coded } = status;
  const reason = status.reason === undefined ? undefined : { text: status.reason, ...coded?.reason };
  if (state.kind === 'elsewhere')
    return { activity: 'elsewhere', problem: whyElsewhere(status), placedOn: host.places.hostOf?.(subject) };
  if (host.places.planned?.isEndingInOrder(subject)) return { activity: 'starting', problem: say('instance.moving') };
  const hold = state.kind === 'held' ? describeHold(host, subject) : undefined;
  if (hold !== undefined) return hold;
  if (isOrderlyStart(sources)) {
    const doing = view.policy.oneShot === true ? say('instance.running') : say('instance.starting');
    return {
      activity: 'starting',
      problem: reason === undefined ? doing : say('instance.detailed', { state: doing, detail: reason }),
      ...whyNotReady(sources),
      ...(state.kind === 'starting' && view.policy.oneShot !== true && lastingSince(host, state.since)),
    };
  }
  return afterFailure(sources, reason, next);
}

/** Returns undefined if it has a process or has failed. */
function whileLeftToOwner({ supervisor: { state, incident, handedOver }, view }: SubjectSources): Finding | undefined {
  if ((state.kind !== 'held' && state.kind !== 'parked') || (incident ?? handedOver) !== undefined) return undefined;
  const report = view.owner()!;
  const problem = { ...report.reason, next: report.next };
  if (state.kind === 'parked') return { activity: 'stopped', problem };
  if (report.state === 'unknown') return { activity: 'failing', isUnknown: true, problem };
  return { activity: report.state === 'missing' || report.isOverdue === true ? 'failing' : 'starting', problem };
}

/** A start that was ordered is excused until its limit, but one that logs errors meanwhile has a cause to show. */
function whyNotReady({ host, supervisor: { subject, state, incident } }: SubjectSources): Pick<Finding, 'rootCause'> {
  if (state.kind !== 'starting' || incident?.request === undefined) return {};
  const { rootCause: own, answersBadly } = host.examinations?.findings(subject, processOf(state)) ?? {};
  const rootCause = own && host.examinations?.explanationOf(subject);
  // A program that is merely slow to listen gets no guess.
  const isFailing = answersBadly || own?.confidence === 'confirmed' || own?.evidence.some(({ source }) => source === 'log');
  return rootCause !== undefined && isFailing ? { rootCause } : {};
}

function whyElsewhere({ subject, reason, heldBy, next, coded }: SubjectStatus): Problem {
  const restraints = (heldBy ?? []).map((text, at) => ({ text, ...coded?.heldBy?.[at] }));
  return {
    ...joined([`it ${reason}`, ...restraints]),
    next: heldBy === undefined ? undefined : (next ?? `reknit why ${subject}`),
  };
}

function describeHold({ roles, remoteJobs }: HostContext, subject: string): Finding | undefined {
  const [job] = remoteJobs?.unheardBy(subject) ?? [];
  if (job === undefined) return roles.describeHold(subject);
  return { activity: 'starting', problem: say('instance.awaits-job', { job }) };
}

function whileStopped({ host, supervisor: { subject, state }, view }: SubjectSources): Finding {
  // The stop of its host makes the next agent consider it again, but does not undo its run.
  if (
    state.kind === 'parked' &&
    state.wasFinished === true &&
    view.policy.oneShot === true &&
    view.memory.mark?.endsWithAgent === true
  )
    return { activity: 'finished' };
  const stranded = host.places.planned?.handover.whyStranded(subject);
  if (stranded !== undefined)
    return {
      activity: 'stopped',
      isStranded: true,
      problem: say('instance.stranded', { reason: stranded }),
    };
  const stopped = say('instance.stopped', { by: view.memory.mark?.by ?? say('term.operator') });
  return { activity: 'stopped', problem: { ...stopped, next: commandAfterStop(subject, view.hostView(state, view.memory)) } };
}

function afterFailure(sources: SubjectSources, reason: Said | undefined, next: string | undefined): Finding {
  const { host, supervisor, view } = sources;
  const { subject, state, incident, handedOver } = supervisor;
  const record = incident ?? handedOver;
  const unconfirmed = host.places.objectionTo(subject);
  const cause = state.kind === 'starting' && reason !== undefined ? say('instance.not-ready', { reason }) : reason;
  const text =
    cause ??
    (record === undefined ? (unconfirmed ?? say('instance.state', { state: standingIn(state.kind) })) : describeIncident(record));
  const needs = [...(unconfirmed === undefined ? [] : ['store']), ...view.policy.dependsOn];
  return { activity: 'failing', problem: advised(sources, text, next), needs };
}

/** A start that repairs nothing, or the first try of an operator's order, while it is within its limit. */
function isOrderlyStart({ supervisor: { state, incident, handedOver, refusal }, view }: SubjectSources): boolean {
  if (state.kind === 'new' || state.kind === 'looking') return true;
  if (incident === undefined && refusal !== undefined) return false;
  if (handedOver !== undefined || (state.kind === 'starting' && state.overdue !== undefined)) return false;
  if (incident === undefined) return view.memory.halt === undefined && (state.kind === 'launching' || state.kind === 'starting');
  const hasFailed = incident.runs.some(({ outcome }) => outcome === 'failed');
  return incident.request !== undefined && !hasFailed && state.kind !== 'held' && state.kind !== 'halted';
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
  return phase.kind === 'verifying' && incident.attempt <= 1 ? text : withLastWords(text, lastWordsOf(incident));
}

function advised({ supervisor: { subject, incident, handedOver } }: SubjectSources, problem: Wording, next?: string): Problem {
  const record = incident ?? handedOver;
  return { ...said(problem), next: next ?? (record === undefined ? `reknit why ${subject}` : `reknit incident ${record.id}`) };
}
