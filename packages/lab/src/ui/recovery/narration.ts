// Tells what happens to the service that the reader has broken. The scene's guide describes only the scripted run.
import { say } from '@reknit/base/codes';
import type { Incident } from '@reknit/model';
import type { Fault, FaultKind } from '../../model/faults.js';
import type { RecoveryFrame, ServiceView } from '../../model/recovery/recovery-view.js';
import type { RecoveryText } from './text.js';

const BREAKING: readonly FaultKind[] = ['crash', 'freeze', 'fail'];

/**
 * @param past the faults up to the time of the frame
 * @returns undefined as long as no service has been broken
 */
export function narrate(frame: RecoveryFrame, past: readonly Fault[], text: RecoveryText): string | undefined {
  const broken = past.findLast(({ kind }) => BREAKING.includes(kind));
  if (broken === undefined) return undefined;
  if (frame.agentPid === undefined) return text.story.agentDead;
  const service = frame.services[broken.members[0]! - 1]!;
  const { name, state, incident } = service;
  const isOver = incident === undefined || (hasEnded(incident) && incident.phase.at - frame.origin <= broken.at);
  if (!isOver) return narrateIncident(service, incident, text);
  return state === 'serving' || state === 'waiting' ? text.story.unharmed(name) : text.story.unnoticed(name);
}

const hasEnded = ({ phase }: Incident): boolean => phase.kind === 'resolved' || phase.kind === 'expired';

function narrateIncident({ name }: ServiceView, incident: Incident, { story, labels, said }: RecoveryText): string {
  const { phase, diagnosis, plan, runs } = incident;
  const verdict = diagnosis?.verdict;
  const fault = verdict === undefined || verdict === 'not-enough-evidence' ? undefined : said(say(`fault.${verdict}`));
  const stepAt = (place: number): string => (plan?.steps[place] === undefined ? '' : said(plan.steps[place]));
  switch (phase.kind) {
    case 'suspected':
      return story.suspected(name);
    case 'detected':
    case 'diagnosed':
    case 'planned':
      return fault === undefined ? story.detected(name) : story.diagnosed(name, fault);
    case 'awaiting-approval':
      return story.needsApproval(name, fault ?? labels.noVerdict);
    case 'recovering':
      return story.recovering(name, stepAt(runs.at(-1)?.step ?? 0));
    case 'verifying':
      return story.verifying(name);
    case 'resolved':
      return phase.by === 'itself' ? story.unharmed(name) : story.resolved(name);
    case 'expired':
      return story.expired(name);
    default:
      return story.givenUp(name);
  }
}
