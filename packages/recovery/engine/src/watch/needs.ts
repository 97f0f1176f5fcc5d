// Reads from the state of a supervisor whether its incident needs a person.
import { codeAndValues, means, say } from '@reknit/base/codes';
import type { Need } from '@reknit/health';
import type { Halt } from '@reknit/model';
import { isApproved } from '@reknit/repair';
import type { Supervisor } from '../supervisor.js';

export function needOf(supervisor: Supervisor, halt: Halt | undefined): Need | undefined {
  const { subject, incident, handedOver, heldRepair } = supervisor;
  if (handedOver !== undefined) {
    const { phase } = handedOver;
    const escalation = phase.kind === 'escalated' ? { text: phase.reason, ...codeAndValues(phase) } : undefined;
    const whyHalted = halt && { text: halt.reason, ...codeAndValues(halt) };
    // The person who got the first page may be counting on the retries, so their end is a need of its own.
    if (whyHalted !== undefined && means(whyHalted, 'incident.retries-ended') && !means(escalation, 'incident.retries-ended'))
      return { kind: 'retries-ended', incident: handedOver, reason: whyHalted };
    return escalation && { kind: 'escalated', incident: handedOver, reason: escalation };
  }
  if (incident === undefined) return undefined;
  if (heldRepair !== undefined) return { kind: 'held', incident, ...heldRepair };
  if (incident.phase.kind !== 'awaiting-approval' || isApproved(incident)) return undefined;
  // The page of the failing caller tells of an offer.
  if (supervisor.isRestartOffered) return undefined;
  // The page does not show the plan, and nobody should approve one unseen.
  const next = `reknit incident ${incident.id}`;
  return { kind: 'approval', incident, fingerprint: incident.phase.fingerprint, reason: say('page.approval', { subject }), next };
}
