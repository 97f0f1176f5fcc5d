// Asks `whyNot` before a step of a ladder, and sets in motion what would end a reason: it finds out what the step would cost, asks
// for the approval, or takes the repair lock.

import type { Millis } from '@reknit/base';
import { joined, means, say } from '@reknit/base/codes';
import type { Action, Foresight } from '@reknit/model';
import { fingerprintOf, isApproved, type Reason, reasonOf, reasonsBut } from '@reknit/repair';
import type { WantedStep } from './contract.js';
import * as record from './incident-record.js';
import type { Step } from './step.js';

/** The cost changes with each member that comes back, and an operator should not read an outdated one for long. */
const FORESEE_EVERY_MS: Millis = 10_000;
/** Each question to the guard probes the other instances. */
const ASK_GUARD_EVERY_MS: Millis = 2000;
/** These cannot be undone. Their cost stands in the plan before anybody is asked, and an approval is bound to it. */
export const IRREVERSIBLE: ReadonlySet<Action> = new Set<Action>(['unsafe-recover', 'revoke-lock']);

/** An empty result means that the step may begin. */
export function ask(step: Step, wanted: WantedStep): readonly Reason[] {
  refreshCost(step, wanted.action);
  const reasons = whyNotStep(step, wanted);
  if (reasons[0]?.kind === 'approval' && !isRefusal(step, reasons)) askForApproval(step);
  // Other agents are not kept waiting by a step that could not begin anyway.
  if (reasonsBut(reasons, 'repair-lock').length > 0) step.emit({ kind: 'unlock' });
  else if (reasons.length > 0) step.emit({ kind: 'lock' });
  return reasons;
}

/** The step does not wait for these reasons to end: a human is paged instead. */
export function isRefusal(step: Step, reasons: readonly Reason[]): boolean {
  if (reasonOf(reasons, 'repair-budget') !== undefined) return true;
  return step.isRetryOfOrder && reasonsBut(reasons, 'repair-lock').length > 0;
}

/** Notes why and for how long the step has been waiting, unless a human wanted that. */
export function wait(step: Step, wanted: WantedStep, reasons: readonly Reason[]): void {
  const { incident, now } = step;
  const [first] = reasons;
  step.self.waitingStep = { wanted, incident: incident.id, isOffer: means(first, 'restraint.offered') };
  const isByChoice = reasonOf(reasons, 'kill-switch', 'maintenance', 'observe', 'approval', 'unforeseen', 'owner') !== undefined;
  if (first === undefined || isByChoice) return;
  const { outsideCause, trial } = step.view.hostView(step.state, step.memory);
  // After a trial that has helped, it only waits for its turn.
  const waitedMs = Math.abs(now - (trial?.kind === 'helped' ? trial.at : (incident.moments.detected ?? now)));
  const isShared = reasonOf(reasons, 'outside-cause', 'trial') !== undefined;
  const needsPerson = first.kind === 'outside-cause' && outsideCause !== undefined && outsideCause.goneAt === undefined;
  const reason = say('page.restrained', { reason: joined(reasons) });
  step.self.waitingStep = { wanted, incident: incident.id, hold: { reason, next: first.next, waitedMs, needsPerson, isShared } };
}

/** Returns undefined if no step waits. It has no effects. */
export function whyStepWaits(step: Step): readonly Reason[] | undefined {
  const { waitingStep } = step.self;
  return waitingStep !== undefined && waitingStep.incident === step.open?.id ? whyNotStep(step, waitingStep.wanted) : undefined;
}

/** Returns the loss that holds a step back. */
export const knownLoss = ({ self: { waitingStep }, open }: Step): WantedStep['loss'] =>
  waitingStep?.incident === open?.id ? waitingStep?.wanted.loss : undefined;

/** Returns undefined once it is time to ask the driver again. */
export function recentLoss(step: Step): WantedStep['loss'] {
  const loss = knownLoss(step);
  return loss !== undefined && step.now - loss.at < FORESEE_EVERY_MS ? loss : undefined;
}

export const knownObjection = ({ self: { waitingStep }, open }: Step): WantedStep['lastServing'] =>
  waitingStep?.incident === open?.id ? waitingStep?.wanted.lastServing : undefined;

/** Returns undefined once it is time to ask the guard again. */
export function recentObjection(step: Step): WantedStep['lastServing'] {
  const objection = knownObjection(step);
  return objection !== undefined && step.now - objection.at < ASK_GUARD_EVERY_MS ? objection : undefined;
}

function whyNotStep(step: Step, { action, diagnosis, lacksQuorum = false, loss, lastServing }: WantedStep): readonly Reason[] {
  const isSilent = step.state.kind === 'living' && diagnosis?.facts.silence !== undefined;
  const found = { lacksQuorum, loss, lastServing, unforeseen: whyUnforeseen(step, action) };
  // A spent restart budget does not hold the step back: it makes its rung futile.
  return reasonsBut(step.whyNot(action, isSilent ? { ...found, condition: 'silent' } : found), 'restart-budget');
}

/** Asks once for each plan, and renews the question when it has expired. */
function askForApproval(step: Step): void {
  const { open: incident } = step;
  if (incident === undefined) return;
  const { phase } = incident;
  const fingerprint = fingerprintOf(incident);
  if (phase.kind === 'awaiting-approval' && phase.fingerprint === fingerprint && phase.expiresAt > step.now) return;
  record.awaitApproval(step, fingerprint);
}

export function costForeseen(step: Step, action: Action, foresight: Foresight | undefined): void {
  const { id, plan } = step.incident;
  step.self.foreseen = { at: step.now, incident: id, foresight };
  if (foresight?.kind === 'possible') record.foreseen(step, foresight);
  else if (foresight?.kind === 'refused' && plan?.grounds !== undefined)
    step.tell(`${action} is not offered any more: ${foresight.reason}`);
}

/** Keeps the cost in the plan up to date until the plan is approved. */
function refreshCost(step: Step, action: Action): void {
  if (!IRREVERSIBLE.has(action) || isApproved(step.incident)) return;
  const last = lastForeseen(step);
  const isDue = last === undefined || step.now - last.at >= FORESEE_EVERY_MS;
  if (isDue && !step.awaits(({ kind }) => kind === 'foresee')) step.send({ kind: 'foresee', action, for: 'plan' }, ['incident']);
  // The plan may have been made anew since.
  if (last?.foresight?.kind === 'possible') record.foreseen(step, last.foresight);
}

function whyUnforeseen(step: Step, action: Action): string | undefined {
  if (!IRREVERSIBLE.has(action)) return undefined;
  const last = lastForeseen(step);
  if (last === undefined) return `determining the effect of ${action}`;
  return last.foresight?.kind === 'refused' ? `${action} is not offered: ${last.foresight.reason}` : undefined;
}

const lastForeseen = ({ self, open }: Step): Step['self']['foreseen'] =>
  self.foreseen?.incident === open?.id ? self.foreseen : undefined;
