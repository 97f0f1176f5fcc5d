// The one description of a subject's state. `status`, `why` and `incident` all show it, so they cannot contradict each other.
import type { ProcessIdentity } from '@reknit/runtime';
import type { KnownController } from '../controller/candidacy.js';
import { describeSlowness } from '../detect/signal.js';
import type { Incident } from '../incidents/incident.js';
import type { SwitchState } from '../recover/kill-switch.js';
import type { ModeMark } from '../recover/modes.js';
import type { Pause } from '../recover/restraint.js';
import { type Reason, spokenReasons } from '../recover/why-not.js';
import type { HostContext } from './host-context.js';
import { processOf, type State, type SubjectView } from './supervisor/contract.js';
import type { Supervisor } from './supervisor.js';

export interface SubjectStatus {
  readonly subject: string;
  readonly endpoint: string;
  readonly state: State['kind'];
  readonly process?: ProcessIdentity;
  readonly bootId?: string;
  /** The open one. */
  readonly incident?: string;
  /** The incident that waits for a human: escalated, or its plan rejected. */
  readonly escalated?: string;
  /** Its state, what holds it back and its incident, in one sentence. Agents of version 0.1 do not send it. */
  readonly summary?: string;
  /** The command that ends the first of `heldBy`, or tells more about it. */
  readonly next?: string;
  /** Which probe answers well but slowly. Nothing is done about that. */
  readonly slow?: string;
  /** Since the agent began. */
  readonly restarts: number;
  /** Why it is left down. */
  readonly reason?: string;
  /** What keeps the engine from its next act on it. */
  readonly heldBy?: readonly string[];
  /** Wall-clock milliseconds at which the next start comes. */
  readonly until?: number;
}

export interface EngineStatus {
  readonly observer: string;
  readonly since: number;
  readonly subjects: readonly SubjectStatus[];
  /** Escalated ones too: they wait for a human. */
  readonly open: readonly Incident[];
  /** Those that hold now. */
  readonly pauses: readonly Pause[];
  /** Set by operators. */
  readonly modes: readonly (ModeMark & { readonly subject?: string })[];
  /** Says why the controller does not know this host's pauses and modes as they are now. Absent: it does, or need not. */
  readonly unsharedRestraints?: string;
  /** Absent while none is known: only reflexes act then. */
  readonly controller?: KnownController & { readonly mine: boolean };
  readonly killSwitch?: { readonly path: string; readonly state: SwitchState };
}

export function subjectStatus(host: HostContext, supervisor: Supervisor, view: SubjectView): SubjectStatus {
  const { subject, state, incident, handedOver } = supervisor;
  const process = processOf(state);
  const reasons = state.kind === 'elsewhere' ? host.places.whyNotMoved(subject) : supervisor.heldBy(view);
  const reason = whyDown(host, supervisor, reasons);
  const slow = state.kind === 'living' ? describeSlowness(host.signals(subject)) : undefined;
  const next = reasons[0]?.next;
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
    summary: `${summaryOf(supervisor, reason, reasons)}${slow === undefined ? '' : `, slow: ${slow}`}`,
    restarts: supervisor.restarts,
  };
}

function whyDown(
  { places, driver }: HostContext,
  { subject, state }: Supervisor,
  reasons: readonly Reason[],
): string | undefined {
  if (state.kind === 'held') return reasons.length === 0 ? 'nothing holds it back any more' : spokenReasons(reasons);
  if (state.kind === 'elsewhere') return places.elsewhere(subject) ?? 'is about to start here';
  if (state.kind === 'starting') return driver.whyNotReady?.(subject);
  return 'reason' in state ? state.reason : undefined;
}

function summaryOf({ state, incident, handedOver }: Supervisor, reason: string | undefined, reasons: readonly Reason[]): string {
  const untold = reasons.filter(({ text }) => reason?.includes(text) !== true);
  const record = incident ?? handedOver;
  return [
    state.kind,
    reason === undefined ? '' : `: ${reason}`,
    untold.length === 0 ? '' : `${state.kind === 'living' ? ', not acted on' : ''}: ${spokenReasons(untold)}`,
    record === undefined ? '' : `, incident ${record.id} (${spokenPhase(record, reason)})`,
  ].join('');
}

const spokenPhase = ({ phase }: Incident, told: string | undefined): string =>
  'reason' in phase && told?.includes(phase.reason) !== true ? `${phase.kind}: ${phase.reason}` : phase.kind;
