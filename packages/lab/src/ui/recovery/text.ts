// Everything that the scene on recovery says, apart from its guide.
import type { Said } from '@reknit/base/codes';
import type { Check, Finding, PhaseKind, ProbeOutcome } from '@reknit/model';
import type { ServiceState } from '../../model/recovery/recovery-view.js';

type Label =
  | 'service'
  | 'fail'
  | 'mode'
  | 'active'
  | 'passive'
  | 'approve'
  | 'kill'
  | 'clear'
  | 'system'
  | 'clients'
  | 'served'
  | 'notServed'
  | 'agent'
  | 'agentRuns'
  | 'agentDead'
  | 'probe'
  | 'mttd'
  | 'mttr'
  | 'mttf'
  | 'availability'
  | 'undetected'
  | 'inRepair'
  | 'detect'
  | 'diagnose'
  | 'recover'
  | 'verify'
  | 'notYet'
  | 'noIncident'
  | 'leftRunning'
  | 'onset'
  | 'verdict'
  | 'ruledOut'
  | 'noVerdict'
  | 'otherwise'
  | 'mayLose'
  | 'approved'
  | 'byItself';

/** The narration of a run that has left the guide. */
interface Story {
  readonly agentDead: string;
  readonly pressPlay: string;
  unnoticed(service: string): string;
  unharmed(service: string): string;
  suspected(service: string): string;
  detected(service: string): string;
  diagnosed(service: string, fault: string): string;
  needsApproval(service: string, fault: string): string;
  recovering(service: string, step: string): string;
  verifying(service: string): string;
  resolved(service: string): string;
  expired(service: string): string;
  givenUp(service: string): string;
}

export interface RecoveryText {
  readonly story: Story;
  readonly labels: Readonly<Record<Label, string>>;
  readonly states: Readonly<Record<ServiceState, string>>;
  readonly probes: Readonly<Record<ProbeOutcome, string>>;
  readonly phases: Readonly<Record<PhaseKind, string>>;
  readonly signs: Readonly<Record<'exit' | 'silence' | 'probe', string>>;
  readonly checks: Readonly<Partial<Record<Check, string>>>;
  incidentOf(service: string): string;
  /** These two show what the engine has said. */
  said(words: Said): string;
  finding(finding: Finding): string;
}
