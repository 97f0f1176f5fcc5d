// An operator's answer to a plan that waits, or to a page.
//
// An approval is bound to what the plan rests on. It names the incident and the plan that were seen, and the subject is diagnosed once
// more. If the facts have changed, the approval is refused with what has changed, and asked for anew.
import type { Diagnosis } from '@reknit/model';
import { formatSeconds } from '@reknit/model';
import { approveCommand, describePlan, fingerprintOf, whatChanged } from '@reknit/repair';
import { type Answering, type Approval, type Pending, patientOf, processOf, type Response } from './contract.js';
import { IRREVERSIBLE } from './gate.js';
import * as record from './incident-record.js';
import * as repair from './repair.js';
import { halt } from './starts.js';
import type { Step } from './step.js';

/** The cost of an irreversible step is found out again first. */
export function receive(step: Step, pending: Pending<Approval>): void {
  const grave = step.open?.plan?.steps.find(({ action, skipped }) => IRREVERSIBLE.has(action) && skipped === undefined);
  if (grave === undefined) investigate(step, pending);
  else step.send({ kind: 'foresee', action: grave.action, for: 'approval', ...pending }, ['state', 'incident']);
}

export function investigate(step: Step, { request, order }: Pending<Approval>): void {
  const { state } = step;
  // An owner starts further processes during one incident, and the plan is about the last of them.
  const last = step.policy.isOwned ? step.open?.diagnosis?.facts.process : undefined;
  const dead = { ...step.open?.patient, ...(last && { process: last }) };
  const patient = patientOf(state.kind === 'living' ? { process: state.boot.process, boot: state.boot } : dead);
  const silence = state.kind === 'living' ? step.view.silence() : undefined;
  step.send({ kind: 'investigate', for: 'approval', patient, silence, request, order }, ['state']);
}

export function approve(step: Step, { id, answering }: Approval, diagnosis: Diagnosis): Response {
  const reason = whyNotAnswerable(step, id, answering) ?? whyNotApproved(step, answering, diagnosis);
  if (reason !== undefined) return { kind: 'refused', reason };
  record.approve(step, answering.by, fingerprintOf(step.incident));
  // A process that lives is judged again anyhow, and so is one that is starting.
  if (processOf(step.state) === undefined) repair.goOn(step);
  return { kind: 'accepted', incident: step.incident };
}

export function reject(step: Step, id: string, answering: Answering, why: string): Response {
  const reason = whyNotAnswerable(step, id, answering);
  if (reason !== undefined) return { kind: 'refused', reason };
  record.reject(step, answering.by, why);
  if (processOf(step.state) === undefined)
    halt(step, { at: step.now, reason: `its plan is rejected by ${answering.by}: ${why}` });
  return { kind: 'accepted', incident: step.incident };
}

export function acknowledge(step: Step, id: string, by: string): Response {
  if ((step.open ?? step.handedOver)?.id !== id)
    return { kind: 'refused', reason: `incident ${id} is closed: there is nothing to acknowledge` };
  record.acknowledge(step, by);
  return { kind: 'accepted', incident: step.incident };
}

function whyNotApproved({ incident }: Step, { fingerprint }: Answering, diagnosis: Diagnosis): string | undefined {
  const { id, plan = { steps: [] } } = incident;
  if (fingerprint === undefined)
    return `specify the plan to approve. The pending plan is: ${describePlan(plan)}. To approve it:  ${approveCommand(incident)}`;
  const changes = incident.diagnosis === undefined ? [] : whatChanged(incident.diagnosis, diagnosis);
  if (changes.length === 0) return undefined;
  return `the plan of ${id} is not approved: ${changes.join('; ')}. A new plan is being made: see it with  reknit incident ${id}`;
}

/** Returns undefined if the plan that the operator has seen is the one that would be carried out. */
function whyNotAnswerable({ subject, open, now }: Step, id: string, { fingerprint }: Answering): string | undefined {
  if (open === undefined) return `${subject} has no plan that waits for an approval`;
  const { phase, plan } = open;
  if (open.id !== id)
    return `incident ${id} is over: ${subject} has another one now, look at it with  reknit incident ${open.id}`;
  if (phase.kind !== 'awaiting-approval')
    return `${subject} has no plan that waits for an approval: incident ${id} is ${phase.kind}`;
  if (now >= phase.expiresAt)
    return `too late: the plan of ${id} expired ${formatSeconds(now - phase.expiresAt)} ago; a new plan is being made`;
  if (fingerprint !== undefined && fingerprint !== phase.fingerprint)
    return `the plan has changed (${phase.fingerprint}, not ${fingerprint}): ${plan === undefined ? 'none' : describePlan(plan)}`;
  const current = fingerprintOf(open);
  if (current === phase.fingerprint) return undefined;
  return `the expected effect of the plan of ${id} has changed since it was shown (${current}, not ${phase.fingerprint}): see  reknit incident ${id}`;
}
