// The one description of a subject's state. `status`, `why` and `incident` all show it, so they cannot contradict each other.

import type { ProcessIdentity } from '@reknit/runtime';
import type { Writes } from '../databases/replication/writes.js';
import type { SpentJob } from '../deploy/jobs/job-runs.js';
import type { KnownController } from '../fleet/controller/election.js';
import type { Incident } from '../model/incident.js';
import type { RootCause } from '../model/root-cause.js';
import { describeSlowness } from '../model/signal.js';
import type { SwitchState } from '../recover/kill-switch.js';
import type { ModeMark } from '../recover/modes.js';
import type { Pause } from '../recover/restraint.js';
import { describeReasons, type Reason } from '../recover/why-not.js';
import type { HostContext } from './host-context.js';
import { processOf, type State, type SubjectView } from './supervisor/contract.js';
import type { Supervisor } from './supervisor.js';

export interface SubjectStatus {
  readonly subject: string;
  readonly endpoint: string;
  readonly state: State['kind'];
  readonly process?: ProcessIdentity;
  readonly bootId?: string;
  /** The id of its open incident. */
  readonly incident?: string;
  /** The incident that waits for a human: escalated, or its plan rejected. */
  readonly escalated?: string;
  /** Its state, what holds it back and its incident, in one sentence. Agents of version 0.1 do not send it. */
  readonly summary?: string;
  /** The command that ends the first of `heldBy`, or tells more about it. */
  readonly next?: string;
  /** Why it fails, as far as the last examination could tell. */
  readonly rootCause?: RootCause;
  /** The examination of its failure is under way, and takes a few seconds at most. */
  readonly isBeingExamined?: true;
  /** Describes a probe that answers well but slowly. Nothing is done about that. */
  readonly slow?: string;
  /** It is the serving primary of a database with replicas. */
  readonly isPrimary?: true;
  /** It is present while its database has a serving primary, on any host. */
  readonly writes?: Writes;
  /** It is a primary that must restart before its replicas, and without a switchover, for a setting to take effect. */
  readonly restartsInPlace?: true;
  /** Why the writes in its memory can be saved neither by it nor by another instance. */
  readonly whyUnsaved?: string;
  /** No primary serves, and its memory holds data that no other instance has. */
  readonly isLastCopy?: true;
  /** What the primary of its database has, and does not replicate. */
  readonly unreplicated?: readonly string[];
  /** It is a job that has not finished yet, so the engine runs it as it is declared now. */
  readonly isPendingJob?: true;
  /** It is a job whose declared version needs no further run. */
  readonly spentJob?: SpentJob;
  /** Not even a deploy runs it: it runs once for the fleet, and its declared version has finished before a later one. */
  readonly isPassedJob?: true;
  /** Its database has a primary, from which it does not stream yet. */
  readonly joining?: { readonly text: string; readonly isFailing: boolean };
  /** It lives, but a proxy that should send it requests is not known to do so. `isFailing` blames the proxy. */
  readonly unlisted?: { readonly text: string; readonly isFailing: boolean };
  /** The number of restarts since the agent began. */
  readonly restarts: number;
  /** Why it is left down. */
  readonly reason?: string;
  /** The reasons that hold back the engine's next action on it. */
  readonly heldBy?: readonly string[];
  /** The time of the next start, in wall-clock milliseconds. */
  readonly until?: number;
}

/** It runs, and needs no repair. Rollouts order their steps by this, but only serving.ts permits a stop. */
export const isWell = ({ state, incident }: SubjectStatus): boolean => state === 'living' && incident === undefined;

export interface EngineStatus {
  readonly observer: string;
  readonly since: number;
  readonly subjects: readonly SubjectStatus[];
  /** The open incidents, including the escalated ones that wait for a human. */
  readonly open: readonly Incident[];
  /** The pauses that are in force now. */
  readonly pauses: readonly Pause[];
  /** The modes that operators have set. */
  readonly modes: readonly (ModeMark & { readonly subject?: string })[];
  /** Says why the controller does not know this host's pauses and modes as they are now. It is absent if it does, or need not. */
  readonly unsharedRestraints?: string;
  /** The hosts of the fleet that take no instances. It is absent if there are none. */
  readonly drainedHosts?: readonly string[];
  /** Says why a channel has not taken a page, while that is tried again. */
  readonly undeliveredPage?: string;
  /** What went wrong with pages that were delivered all the same. */
  readonly pageWarnings?: readonly string[];
  /** This is absent while no controller is known. Only reflexes act then. */
  readonly controller?: KnownController & { readonly mine: boolean };
  readonly killSwitch?: { readonly path: string; readonly state: SwitchState };
}

export function subjectStatus(host: HostContext, supervisor: Supervisor, view: SubjectView): SubjectStatus {
  const { subject, state, incident, handedOver } = supervisor;
  const process = processOf(state);
  const reasons = state.kind === 'elsewhere' ? host.places.whyNotMoved(subject) : supervisor.heldBy(view);
  const reason = whyDown(host, supervisor, reasons);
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
    ...('until' in state && state.until !== undefined ? { until: state.until + host.skewMs() } : {}),
    ...(next === undefined ? {} : { next }),
    ...(slow === undefined ? {} : { slow }),
    ...(unlisted && { unlisted }),
    ...examinationOf(host, subject),
    ...(isPendingJob ? { isPendingJob } : {}),
    ...(spentJob && { spentJob }),
    ...(spentJob && state.kind === 'finished' && host.jobs.hasPassed(subject) && { isPassedJob: true }),
    summary: `${summaryOf(supervisor, reason, reasons)}${slow === undefined ? '' : `, slow: ${slow}`}`,
    restarts: supervisor.restarts,
  };
}

/** It asks no driver. */
export function statusAfterDefect({ defects }: HostContext, { subject, state, restarts }: Supervisor): SubjectStatus {
  const process = processOf(state);
  const summary = `${state.kind}, but ${defects.describe(subject)}`;
  return { subject, endpoint: '', state: state.kind, ...(process && { process }), summary, restarts };
}

function examinationOf({ examinations }: HostContext, subject: string): Pick<SubjectStatus, 'rootCause' | 'isBeingExamined'> {
  const rootCause = examinations?.causeOf(subject);
  return { ...(rootCause && { rootCause }), ...(examinations?.awaited(subject) !== undefined && { isBeingExamined: true }) };
}

function whyDown(
  { places, driver }: HostContext,
  { subject, state, refusal }: Supervisor,
  reasons: readonly Reason[],
): string | undefined {
  if (state.kind === 'held') return reasons.length === 0 ? 'nothing blocks it any more' : describeReasons(reasons);
  if (state.kind === 'elsewhere') return places.elsewhere(subject) ?? 'is about to start here';
  if (state.kind === 'starting') return driver.whyNotReady(subject);
  if (refusal !== undefined && (state.kind === 'waiting' || state.kind === 'launching'))
    return `it cannot be started: ${refusal}`;
  return 'reason' in state ? state.reason : undefined;
}

function summaryOf({ state, incident, handedOver }: Supervisor, reason: string | undefined, reasons: readonly Reason[]): string {
  const untold = reasons.filter(({ text }) => reason?.includes(text) !== true);
  const record = incident ?? handedOver;
  return [
    state.kind,
    reason === undefined ? '' : `: ${reason}`,
    untold.length === 0 ? '' : `${state.kind === 'living' ? ', not acted on' : ''}: ${describeReasons(untold)}`,
    record === undefined ? '' : `, incident ${record.id} (${spokenPhase(record, reason)})`,
  ].join('');
}

const spokenPhase = ({ phase }: Incident, told: string | undefined): string =>
  'reason' in phase && told?.includes(phase.reason) !== true ? `${phase.kind}: ${phase.reason}` : phase.kind;
