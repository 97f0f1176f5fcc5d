// Reads a subject's status from its supervisor.

import { codeAndValues, type Wording } from '@reknit/base/codes';
import type { SubjectHealth, SubjectState, SubjectStatus } from '@reknit/health';
import type { Incident } from '@reknit/model';
import { describeSlowness } from '@reknit/model';
import { describeReasons, type Reason } from '@reknit/repair';
import type { HostContext } from './host-context.js';
import { restraintsOn, whyLeftDown } from './subject-judge.js';
import { processOf, type State, type SubjectView } from './supervisor/contract.js';
import { startLimitMs } from './supervisor/starts.js';
import type { Supervisor } from './supervisor.js';

export function subjectStatus(
  host: HostContext,
  supervisor: Supervisor,
  view: SubjectView,
  health: SubjectHealth,
): SubjectStatus {
  const { subject, state, incident, handedOver } = supervisor;
  const process = mainProcessOf(host, supervisor);
  const reasons = restraintsOn(host, supervisor, view);
  const why = whyLeftDown(host, supervisor, reasons);
  const reason = why?.text;
  const slow = state.kind === 'living' ? describeSlowness(host.signals(subject)) : undefined;
  const unlisted = state.kind === 'living' ? host.upstreams?.whyUnlisted(subject) : undefined;
  const next = reasons[0]?.next;
  const isPendingJob = view.policy.oneShot === true && view.hostView(state, view.memory).isRepeatedJob !== true;
  const spentJob = host.jobs.spent(subject);
  return {
    subject,
    endpoint: host.driver.endpoint(subject),
    state: state.kind,
    health: onWallClock(host, health),
    ...(process === undefined ? {} : { process }),
    ...(state.kind === 'living' ? { bootId: state.boot.bootId } : {}),
    ...(incident === undefined ? {} : { incident: incident.id }),
    ...(handedOver === undefined ? {} : { escalated: handedOver.id }),
    ...(reason === undefined ? {} : { reason }),
    ...(reasons.length === 0 ? {} : { heldBy: reasons.map(({ text }) => text) }),
    ...codesOf(why, reasons),
    ...('until' in state && state.until !== undefined ? { until: state.until + host.skewMs() } : {}),
    ...ownerOf(state, view),
    ...(next === undefined ? {} : { next }),
    ...startOf(state, view),
    ...(slow === undefined ? {} : { slow }),
    ...(unlisted && { unlisted }),
    ...filesOf(host, supervisor),
    ...examinationOf(host, subject),
    ...(isPendingJob ? { isPendingJob } : {}),
    ...(spentJob && { spentJob }),
    ...(spentJob && state.kind === 'finished' && host.jobs.hasPassed(subject) && { isPassedJob: true }),
    summary: `${summaryOf(supervisor, health.state, reason, reasons)}${slow === undefined ? '' : `, slow: ${slow}`}`,
    restarts: supervisor.restarts,
  };
}

const onWallClock = (host: HostContext, health: SubjectHealth): SubjectHealth => ({
  ...health,
  since: Math.round(health.since + host.skewMs()),
});

/** The engine knows an invocation by its first process, but another one may have taken over. */
function mainProcessOf({ driver }: HostContext, { subject, state }: Supervisor): SubjectStatus['process'] {
  const first = processOf(state);
  return first && (driver.ownerReport(subject)?.main ?? first);
}

function filesOf(host: HostContext, { subject, state }: Supervisor): Pick<SubjectStatus, 'files' | 'isMovable'> {
  const files = state.kind === 'elsewhere' ? host.places.filesOf?.(subject) : host.files.of(subject);
  return files === undefined ? {} : { files, ...(host.places.isMovable(subject) && { isMovable: true }) };
}

function ownerOf({ kind }: State, view: SubjectView): Pick<SubjectStatus, 'isOwned' | 'isUnprobed' | 'next'> {
  const owner = view.owner();
  if (owner === undefined) return {};
  const isDown = kind === 'held' || kind === 'parked';
  return { isOwned: true, ...(!owner.isProbed && { isUnprobed: true }), ...(isDown && { next: owner.next }) };
}

const overdueOf = (state: State): Pick<SubjectStatus, 'isOverdue'> =>
  state.kind === 'starting' && state.overdue !== undefined ? { isOverdue: true } : {};

const startOf = (state: State, view: SubjectView): Pick<SubjectStatus, 'startLimitMs' | 'isOverdue'> =>
  state.kind === 'starting'
    ? { startLimitMs: startLimitMs({ memory: view.memory, policy: view.policy, view }), ...overdueOf(state) }
    : {};

/** It asks no driver. */
export function statusAfterDefect(
  host: HostContext,
  { subject, state, restarts }: Supervisor,
  health: SubjectHealth,
): SubjectStatus {
  const process = processOf(state);
  const summary = `${health.state}: ${host.defects.describe(subject)}`;
  return {
    subject,
    endpoint: '',
    state: state.kind,
    health: onWallClock(host, health),
    ...(process && { process }),
    summary,
    restarts,
  };
}

function codesOf(why: Wording = '', reasons: readonly Reason[] = []): Pick<SubjectStatus, 'coded'> {
  const reason = codeAndValues(why);
  return reason.code === undefined && reasons.length === 0 ? {} : { coded: { reason, heldBy: reasons.map(codeAndValues) } };
}

function examinationOf({ examinations }: HostContext, subject: string): Pick<SubjectStatus, 'rootCause' | 'isBeingExamined'> {
  const rootCause = examinations?.causeOf(subject);
  return { ...(rootCause && { rootCause }), ...(examinations?.awaited(subject) !== undefined && { isBeingExamined: true }) };
}

function summaryOf(
  { state, incident, handedOver }: Supervisor,
  word: SubjectState,
  reason: string | undefined,
  reasons: readonly Reason[],
): string {
  const untold = reasons.filter(({ text }) => reason?.includes(text) !== true);
  const record = incident ?? handedOver;
  return [
    reason === undefined ? word : reason.startsWith(`${word} `) ? reason : `${word}: ${reason}`,
    untold.length === 0 ? '' : `${state.kind === 'living' ? ', not acted on' : ''}: ${describeReasons(untold)}`,
    record === undefined ? '' : `, incident ${record.id} (${spokenPhase(record, reason)})`,
  ].join('');
}

const spokenPhase = ({ phase }: Incident, told: string | undefined): string =>
  'reason' in phase && told?.includes(phase.reason) !== true ? `${phase.kind}: ${phase.reason}` : phase.kind;
