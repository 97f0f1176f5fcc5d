// Handles the health monitor's judgements of a living process. A suspicion is investigated at each round, until the
// subject is well again or what is wrong with it is known.

import type { Millis } from '@reknit/base';
import { say } from '@reknit/base/codes';
import { classOf, explain, isAnotherGroupFull, ladderOf, onsetOf, saySickness } from '@reknit/diagnosis';
import type { Diagnosis, Facts, Silence } from '@reknit/model';
import { isOutside, isPlainProgram, underWay } from '@reknit/repair';
import type { Judgement, Living } from './contract.js';
import * as record from './incident-record.js';
import { ENDS_BY_ORDER, hasBetterPlan, keepsVerdict, severityOf } from './ladder-position.js';
import { goOnUntouched, isUntouched } from './lifecycle.js';
import * as repair from './repair.js';
import type { Step } from './step.js';

/** While a human has the incident, only something graver would change anything. That is looked for less often. */
const HANDED_OVER_EVERY_MS: Millis = 5000;
/** An outside cause may last for many minutes, and is itself examined only every few seconds. */
const WITHHELD_EVERY_MS: Millis = 1000;

export function judged(step: Step, state: Living, judgement: Judgement): void {
  if (judgement.kind === 'suspect') return suspect(step, state, judgement.facts);
  if (judgement.kind === 'speed')
    return step.tell(
      judgement.slowness === undefined ? 'is no longer slow' : `is slow: ${judgement.slowness}; no action is taken`,
    );
  const isNews = state.isUnwell || state.told !== '' || judgement.wasSuspected || step.open !== undefined;
  if (!isNews) return;
  step.update({ ...state, isUnwell: false, told: '' });
  wellAgain(step, state);
}

function suspect(step: Step, state: Living, facts: Facts): void {
  const { open, handedOver, now } = step;
  if (step.awaits((command) => command.kind === 'investigate' && command.for === 'health')) return;
  // An operator's order may well make it silent or ill until it is verified.
  if (step.isOrderUnderWay) return;
  if (handedOver !== undefined && now - state.investigatedAt < HANDED_OVER_EVERY_MS) return;
  const isWithheld = open?.rootCause !== undefined && isOutside(open.rootCause) && step.self.waitingStep?.incident === open.id;
  if (isWithheld && now - state.investigatedAt < WITHHELD_EVERY_MS) return;
  const { boot } = state;
  const { silence } = facts;
  const patient = { process: boot.process, boot };
  step.update({ ...state, isUnwell: true, investigatedAt: now });
  if (open === undefined && handedOver === undefined) {
    const phi = silence === undefined ? '' : ` (phi ${silence.phi.toFixed(1)})`;
    const evidence = say('detected.suspicion', { symptom: saySickness(facts), phi, pid: boot.process.pid });
    record.suspect(step, { ...onsetOf(facts, step.view.lastHeardAt()), evidence, patient });
  }
  // An order that overtakes the incident has a plan of its own, which this diagnosis must not replace.
  step.send({ kind: 'investigate', for: 'health', patient, silence }, ['state', 'incident']);
}

export function diagnosed(step: Step, state: Living, silence: Silence | undefined, diagnosis: Diagnosis): void {
  const { verdict, facts } = diagnosis;
  const isOver = silence === undefined ? !step.view.isIll() : step.view.lastHeardAt() > facts.at;
  if (isOver) return;
  if (verdict === 'not-enough-evidence')
    return step.tellOnce(`${explain(diagnosis)}: nothing done, watching`, 'not enough evidence');
  // Beside an incident that a human has, only something graver or another full group opens one of its own.
  const handedOver = step.handedOver?.diagnosis;
  const isGraver = severityOf(verdict) > (classOf(handedOver?.verdict)?.severity ?? -1);
  if (step.open === undefined && !isGraver && !isAnotherGroupFull(handedOver, facts.signals)) return;
  // A member that carries out an order to end falls silent before its exit is noticed.
  if (step.awaits((command) => 'run' in command && ENDS_BY_ORDER.has(command.run.action))) return;
  if (awaitsExamination(step, facts)) return;
  recordSickness(step, state, diagnosis);
  if (ladderOf(verdict).length === 0) step.tellOnce(`${verdict}: no action is needed`);
  else repair.treat(step, diagnosis);
}

/**
 * The root cause chooses the repair, and the repair destroys its evidence. A silent process has usually been examined by now, and
 * neither a stopped one nor a database waits at all.
 */
function awaitsExamination({ view, policy, open, state }: Step, { processState, silence }: Facts): boolean {
  const awaited = view.awaitedExamination() ?? view.examined(state).findings?.awaitedTrace;
  if (awaited === undefined || processState === 'stopped' || !isPlainProgram(policy)) return false;
  // The verification of an ill process must not pass meanwhile.
  if (open?.phase.kind === 'verifying') return false;
  return awaited === 'first' || silence === undefined;
}

function recordSickness(step: Step, { boot }: Living, diagnosis: Diagnosis): void {
  const { facts, verdict } = diagnosis;
  if (step.open === undefined || step.open.phase.kind === 'suspected') {
    const evidence = say('detected.sickness', { subject: step.subject, symptom: saySickness(facts) });
    record.detect(step, { ...onsetOf(facts, step.view.lastHeardAt()), evidence, patient: { process: boot.process, boot } });
  }
  const { incident } = step;
  const isNew =
    incident.phase.kind === 'detected' ||
    (incident.diagnosis?.verdict !== verdict && !keepsVerdict(incident, verdict)) ||
    (underWay(incident) === undefined && isAnotherGroupFull(incident.diagnosis, facts.signals));
  if (isNew) record.diagnosed(step, diagnosis);
  // An earlier agent may have died between its diagnosis and its plan.
  if (isNew || incident.phase.kind === 'diagnosed' || incident.plan === undefined) repair.plan(step, diagnosis);
  else if (hasBetterPlan(step, verdict)) {
    record.endRun(step, 'interrupted', 'there is a better plan');
    repair.plan(step, diagnosis);
  }
}

function wellAgain(step: Step, { boot }: Living): void {
  const { open } = step;
  if (open === undefined)
    return step.handedOver === undefined ? step.tell('answers again') : repair.verify(step, boot, 'operator');
  if (open.phase.kind === 'suspected') return record.expire(step, 'it answers again');
  // After a verification that has failed, the next rung may have been held back until now.
  if (open.phase.kind === 'verifying') return step.awaits(repair.followsRung) ? undefined : repair.verify(step, boot, 'itself');
  if (step.isOrderUnderWay) return isUntouched(open, boot) ? goOnUntouched(step, boot) : undefined;
  const run = underWay(open);
  if (run !== undefined && run.action !== 'wait') return;
  // A process that was stopped by a signal does not go on by itself.
  const by = open.diagnosis?.facts.processState === 'stopped' ? 'operator' : 'itself';
  record.endRun(step, 'succeeded', `pid ${boot.process.pid} answers again`);
  repair.verify(step, boot, by);
}
