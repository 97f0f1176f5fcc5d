// Reads a subject's status from its supervisor.

import { codeAndValues, joined, say, textOf, type Wording } from '@reknit/base/codes';
import type { SubjectStatus } from '@reknit/health';
import { standingIn, standingOf } from '@reknit/health';
import type { Incident } from '@reknit/model';
import { describeSlowness } from '@reknit/model';
import { describeReasons, type Reason } from '@reknit/repair';
import type { HostContext } from './host-context.js';
import { processOf, type State, type SubjectView } from './supervisor/contract.js';
import { startLimitMs } from './supervisor/starts.js';
import type { Supervisor } from './supervisor.js';

export function subjectStatus(host: HostContext, supervisor: Supervisor, view: SubjectView): SubjectStatus {
  const { subject, state, incident, handedOver } = supervisor;
  const process = mainProcessOf(host, supervisor);
  const reasons = state.kind === 'elsewhere' ? host.places.whyNotMoved(subject) : supervisor.heldBy(view);
  const why = whyDown(host, supervisor, reasons);
  const reason = why && textOf(why);
  const slow = state.kind === 'living' ? describeSlowness(host.signals(subject)) : undefined;
  const unlisted = state.kind === 'living' ? host.upstreams?.whyUnlisted(subject) : undefined;
  const next = reasons[0]?.next;
  const isPendingJob = view.policy.oneShot === true && view.hostView(state, view.memory).isRepeatedJob !== true;
  const spentJob = host.jobs.spent(subject);
  return {
    subject,
    endpoint: host.driver.endpoint(subject),
    state: state.kind,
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
    summary: `${summaryOf(supervisor, reason, reasons)}${slow === undefined ? '' : `, slow: ${slow}`}`,
    restarts: supervisor.restarts,
  };
}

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
  const owner = view.policy.isOwned && view.owner();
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
export function statusAfterDefect({ defects }: HostContext, { subject, state, restarts }: Supervisor): SubjectStatus {
  const process = processOf(state);
  const summary = `${standingIn(state.kind)}, but ${defects.describe(subject)}`;
  return { subject, endpoint: '', state: state.kind, ...(process && { process }), summary, restarts };
}

function codesOf(why: Wording = '', reasons: readonly Reason[] = []): Pick<SubjectStatus, 'coded'> {
  const reason = codeAndValues(why);
  return reason.code === undefined && reasons.length === 0 ? {} : { coded: { reason, heldBy: reasons.map(codeAndValues) } };
}

function examinationOf({ examinations }: HostContext, subject: string): Pick<SubjectStatus, 'rootCause' | 'isBeingExamined'> {
  const rootCause = examinations?.causeOf(subject);
  return { ...(rootCause && { rootCause }), ...(examinations?.awaited(subject) !== undefined && { isBeingExamined: true }) };
}

function whyDown(
  { places, driver }: HostContext,
  { subject, state, refusal }: Supervisor,
  reasons: readonly Reason[],
): Wording | undefined {
  const owner = reasons.length === 0 && state.kind !== 'halted' && 'reason' in state ? driver.ownerReport(subject) : undefined;
  if (owner !== undefined) return owner.reason;
  if (state.kind === 'held') return reasons.length === 0 ? say('instance.unblocked') : joined(reasons);
  if (state.kind === 'elsewhere') return places.elsewhere(subject) ?? 'is about to start here';
  if (state.kind === 'starting') return driver.whyNotReady(subject);
  if (refusal !== undefined && (state.kind === 'waiting' || state.kind === 'launching'))
    return say('incident.cannot-start', { reason: refusal });
  if (state.kind === 'halted') return { text: state.reason, ...codeAndValues(state) };
  return 'reason' in state ? state.reason : undefined;
}

function summaryOf({ state, incident, handedOver }: Supervisor, reason: string | undefined, reasons: readonly Reason[]): string {
  const untold = reasons.filter(({ text }) => reason?.includes(text) !== true);
  const record = incident ?? handedOver;
  const word = standingOf({ state: state.kind, ...(handedOver && { escalated: handedOver.id }), ...overdueOf(state) });
  return [
    reason === undefined ? word : reason.startsWith(`${word} `) ? reason : `${word}: ${reason}`,
    untold.length === 0 ? '' : `${state.kind === 'living' ? ', not acted on' : ''}: ${describeReasons(untold)}`,
    record === undefined ? '' : `, incident ${record.id} (${spokenPhase(record, reason)})`,
  ].join('');
}

const spokenPhase = ({ phase }: Incident, told: string | undefined): string =>
  'reason' in phase && told?.includes(phase.reason) !== true ? `${phase.kind}: ${phase.reason}` : phase.kind;
