// Sets and lifts an operator's modes and pauses, and reports each change.
import { assert } from '@reknit/base';
import type { EngineStatus } from '@reknit/health';
import type { Mode } from '@reknit/model';
import { EVERYTHING } from '@reknit/model';
import { describeMaintenance, type Pause, type Restraint, restraintOfMode, subjectOf } from '@reknit/repair';
import type { Placement } from './fleet-duties.js';
import type { HostContext } from './host-context.js';
import type { Reporter } from './reporter.js';
import type { ModeRequest, PauseRequest, ResumeRequest } from './requests.js';

export function setMode(
  host: HostContext,
  reporter: Reporter,
  { subject = EVERYTHING, mode, by }: ModeRequest,
): EngineStatus['modes'] {
  const { restraints } = host;
  const stamped = typeof mode === 'object' ? { ...mode, until: mode.until - host.skewMs() } : mode;
  if (stamped === undefined) restraints.lift(({ scope }) => scope === subject);
  else restraints.set(restraintOfMode(subject, { mode: stamped, by }));
  reporter.tell(
    subjectOf(subject).subject,
    `${subject === EVERYTHING ? 'everything' : subject}: ${spokenMode(mode)}, set by ${by}`,
  );
  return host.restraints.modes();
}

export function pause(
  host: HostContext,
  reporter: Reporter,
  { subject = EVERYTHING, forMs, by }: PauseRequest,
): readonly Pause[] {
  assert(forMs > 0, 'a pause has a length', () => forMs);
  const at = host.stamp();
  const restraint: Restraint = { scope: subject, mode: 'maintenance', until: at + forMs, by, command: 'pause' };
  host.restraints.set(restraint);
  reporter.tell(subjectOf(subject).subject, describeMaintenance(restraint, at).text);
  return host.restraints.pauses();
}

export function resume(
  host: HostContext,
  reporter: Reporter,
  placement: Placement | undefined,
  { subject = EVERYTHING, by, acceptLoss }: ResumeRequest,
): readonly Pause[] {
  host.restraints.lift(({ mode, scope }) => mode === 'maintenance' && (subject === EVERYTHING || scope === subject));
  placement?.places.resume(subject, by, { acceptLoss });
  reporter.tell(subjectOf(subject).subject, `healing${subject === EVERYTHING ? '' : ` of ${subject}`} is resumed by ${by}`);
  return host.restraints.pauses();
}

const spokenMode = (mode: Mode | undefined): string =>
  mode === undefined ? 'mode as declared' : `mode ${typeof mode === 'object' ? mode.kind : mode}`;
