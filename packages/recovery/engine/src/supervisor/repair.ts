// Climbs the ladder of one incident: chooses the next step, asks whether anything holds it back, and begins it. A rung that helps
// ends in a verification, one that does not leads to the next, and the last one pages a human.

import { type Millis, unreachable } from '@reknit/base';
import { joined, say, type Wording } from '@reknit/base/codes';
import { explain, isAnotherGroupFull, ladderOf } from '@reknit/diagnosis';
import type { Action, Diagnosis } from '@reknit/model';
import { type Boot, formatSeconds, type Mender, type StepRun, sameBoot, withLastWords } from '@reknit/model';
import type { VerificationOutcome } from '@reknit/repair';
import {
  afterFutile,
  afterSuccess,
  COORDINATED,
  describeReasons,
  type Futility,
  lastRun,
  type Move,
  type Reason,
  reasonOf,
  reasonsBut,
  type StepMove,
  underWay,
} from '@reknit/repair';
import { type Command, type Living, patientOf, processOf, type Results, type WantedStep } from './contract.js';
import * as gate from './gate.js';
import * as record from './incident-record.js';
import * as course from './ladder-position.js';
import * as starts from './starts.js';
import type { Step } from './step.js';
import { endForStep } from './stops.js';

/** After so many exits in a row, what the last one left may tell more than the first diagnosis. */
const AGAIN_EXITS = 2;
/** What a changed program connects to may be starting too, so the change is not undone before it has failed for this long. */
const FALL_BACK_AFTER_MS: Millis = 10_000;
/** This is longer than an observer's own trouble usually lasts. Faults that the kernel proves are still acted upon. */
const SUSPEND_MS: Millis = 30_000;
/** A human may take hours, and what was missing may come back meanwhile. */
const VERIFY_AGAIN_MS: Millis = 60_000;
/** An operator waits for an order that is held back, so it is asked for as often as a subject that is down is looked at. */
const ASK_AGAIN_MS: Millis = 2000;
/** A process that still answers is not put through these while its declared `check` fails. */
const CHECKED: ReadonlySet<Action> = new Set<Action>(['stop', 'restart', 'relocate', 'reload']);

export function plan(step: Step, { verdict }: Diagnosis): void {
  record.planned(step, course.planAgainst(step, verdict));
}

/** Goes on with the incident of a subject that is down, or with an order. */
export function goOn(step: Step): void {
  const run = underWay(step.incident);
  if (run !== undefined) return resume(step, run);
  const { diagnosis } = step.incident;
  const next = course.planAfterOrderedMove(step);
  if (next !== undefined) record.planned(step, next);
  take(step, course.nextMove(step, diagnosis), diagnosis);
}

/** Goes on with a living subject that is sick by a diagnosis of this moment. It is called again at each judgement. */
export function treat(step: Step, diagnosis: Diagnosis): void {
  const run = underWay(step.incident);
  if (run?.action === 'wait') {
    if (course.mayEndByItself(step)) return;
    record.endRun(step, 'failed', say('incident.not-back'));
  } else if (run !== undefined) {
    if (step.awaits(isOfAction)) return;
    if (!course.TAKES_DOWN.has(run.action)) return resume(step, run);
    record.endRun(step, 'interrupted', 'the agent exited before it was done');
  } else if (course.mayStillTakeEffect(step, diagnosis)) return;
  take(step, course.nextMove(step, diagnosis), diagnosis);
}

/** Goes on with a step that an earlier agent began. A driver's action is ordered again, and the driver does not act twice. */
export function resume(step: Step, run: StepRun): void {
  if (run.action === 'fence' || run.action === 'stop') return stepDone(step, say('run.down'));
  if (!course.OWN.has(run.action)) return step.awaits(isOfAction) ? undefined : act(step, run, 'resumed');
  record.endRun(step, 'interrupted', 'the agent exited, and the process is not running');
  goOn(step);
}

/** The kernel has confirmed the end of the process that a step stopped. */
export function stopped(step: Step, detail: Wording): void {
  const run = underWay(step.incident);
  if (run === undefined) return goOn(step);
  if (run.action === 'restart') return starts.launch(step);
  if (course.NEEDS_DOWN.has(run.action)) return act(step, run);
  stepDone(step, detail);
}

export function stepDone(step: Step, detail: Wording, by: Mender = 'engine'): void {
  const { plan: inForce, diagnosis } = step.incident;
  const run = underWay(step.incident);
  if (run === undefined || inForce === undefined) return;
  record.endRun(step, 'succeeded', detail);
  const move = afterSuccess(inForce, run.step);
  if (move.kind === 'verify' && step.state.kind === 'living') return verify(step, step.state.boot, by);
  take(step, move, diagnosis);
}

/** A rung has not helped: by default the one of the last step that was begun. */
export function futile(step: Step, reason: Wording, futility: Futility = 'rung', ofStep?: number): void {
  const { plan: inForce, diagnosis } = step.incident;
  const index = ofStep ?? lastRun(step.incident)?.step;
  record.endRun(step, 'failed', reason);
  if (inForce === undefined || index === undefined) return page(step, reason);
  take(step, afterFutile(inForce, index, futility), diagnosis, reason);
}

/** Runs the last rung. A subject that is down stays down, and a living one is still watched. */
export function page(step: Step, reason: Wording): void {
  step.self.waitingStep = undefined;
  if (processOf(step.state) !== undefined) record.escalate(step, reason);
  else starts.giveUp(step, reason);
}

/** @param reason why the rung before was futile */
export function take(step: Step, move: Move, diagnosis: Diagnosis | undefined, reason?: Wording): void {
  switch (move.kind) {
    case 'end':
      return page(step, reason ?? say('incident.all-steps-failed'));
    case 'verify':
      if (step.state.kind === 'living') return verify(step, step.state.boot, 'engine');
      return starts.leaveIfMisplaced(step) ? undefined : futile(step, say('run.down'));
    case 'step':
      if (move.action === 'page') return page(step, reason ?? course.whyHumanIsNeeded(step, diagnosis));
      return beginUnlessHeld(step, move, diagnosis, 'unchecked');
    default:
      return unreachable(move);
  }
}

export function beginUnlessHeld(
  step: Step,
  move: StepMove,
  diagnosis: Diagnosis | undefined,
  check: 'passed' | 'unchecked',
): void {
  const wanted = { action: move.action, diagnosis, loss: gate.recentLoss(step), lastServing: gate.recentObjection(step) };
  const reasons = gate.ask(step, wanted);
  if (reasons.length > 0) return holdBack(step, wanted, reasons);
  if (step.awaits(isBeforeStep)) return;
  // A process that is silent serves nobody, and once it is gone, starts are retried until the obstacle is gone too.
  const obstacle = step.asker === 'engine' && !course.isSilent(step) ? whyNoSuccessor(step, move.action) : undefined;
  if (obstacle !== undefined) return fail(step, move, obstacle);
  if (check === 'unchecked' && needsCheck(step, move.action)) {
    const command = { kind: 'hook', hook: 'check', for: 'step', move, diagnosis, incident: step.incident } as const;
    return step.send(command, ['state', 'phase', 'plan']);
  }
  if (!COORDINATED.has(move.action) || !step.view.hasStore) return askGuard(step, move, undefined);
  // Both sides of a partition would carry out such a step, so a quorum has to answer first. Until then the step counts as waiting.
  if (processOf(step.state) === undefined) step.enter({ kind: 'acting' });
  step.send({ kind: 'epoch', move }, ['state', 'phase', 'plan']);
}

/** Returns why this action would end a process that could not be started again here. A roll-back changes what is started. */
export function whyNoSuccessor({ state, view }: Step, action: Action): string | undefined {
  const startsHere = action === 'stop' || action === 'restart' || (action === 'relocate' && !view.isMovable());
  const obstacle = startsHere && processOf(state) !== undefined ? view.whyNotStartable() : undefined;
  return obstacle && `it is left running, because it could not be started again: ${obstacle}`;
}

/** An order was checked when it was admitted. */
const needsCheck = (step: Step, action: Action): boolean =>
  step.state.kind === 'living' &&
  CHECKED.has(action) &&
  step.hasHook('check') &&
  !course.isSilent(step) &&
  step.asker === 'engine';

export function controllerEpochRead(step: Step, move: StepMove, controllerEpoch: Results['epoch']): void {
  const loss = typeof controllerEpoch === 'object' ? { ...controllerEpoch, at: step.now } : undefined;
  const wanted = { action: move.action, diagnosis: step.incident.diagnosis, lacksQuorum: controllerEpoch === 'no-quorum', loss };
  // Another repair may have begun meanwhile.
  const reasons = gate.ask(step, wanted);
  if (reasonsBut(reasons, 'quorum').length > 0) return holdBack(step, wanted, reasons);
  if (typeof controllerEpoch === 'number') return askGuard(step, move, controllerEpoch);
  const next = step.incident.plan === undefined ? undefined : afterFutile(step.incident.plan, move.step);
  if (next?.kind === 'step' && next.action !== 'page') return fail(step, move, joined(reasons));
  // The step waits, because a human could not do more either. But a move that waits must not keep it from being started here.
  const needsNewData = ladderOf(wanted.diagnosis?.verdict ?? 'crash').some((rung) => rung.includes('replace'));
  if (processOf(step.state) === undefined && move.action === 'relocate' && !needsNewData && starts.mayRetry(step))
    return page(step, joined([...reasons, course.whyHumanIsNeeded(step, wanted.diagnosis)]));
  holdBack(step, wanted, reasons);
}

/** A silent process is fenced, which nothing holds back. A restart that was ordered has passed the guard as an order. */
function askGuard(step: Step, move: StepMove, epoch: number | undefined): void {
  const isOrderly = move.action === 'stop' || move.action === 'restart' || course.NEEDS_DOWN.has(move.action);
  const isVoluntary = isOrderly && step.state.kind === 'living' && !course.isSilent(step) && !step.isRetryOfOrder;
  const stop = isVoluntary && step.incident.request?.action !== 'restart' ? step.view.guardedStop() : undefined;
  if (stop === undefined) return begin(step, move, epoch);
  step.send({ kind: 'guard', stop, for: 'step', move, epoch }, ['state', 'phase', 'plan']);
}

export function guarded(
  step: Step,
  { move, epoch }: { readonly move: StepMove; readonly epoch: number | undefined },
  objection: Results['guard'],
): void {
  const awaited = objection !== undefined && 'awaited' in objection ? objection.awaited : undefined;
  const lastServing = awaited && { awaited, since: gate.knownObjection(step)?.since ?? step.now, at: step.now };
  const wanted = { action: move.action, diagnosis: step.incident.diagnosis, lastServing };
  // Another repair or a pause may have begun meanwhile.
  const reasons = gate.ask(step, wanted);
  if (reasons.length > 0) holdBack(step, wanted, reasons);
  else begin(step, move, epoch);
}

/** Records a step that could not be begun, and goes on to the next rung. */
export function fail(step: Step, move: StepMove, reason: Wording): void {
  step.self.waitingStep = undefined;
  record.beginRun(step, { ...move, process: processOf(step.state) });
  futile(step, reason);
}

/** A subject that is down stays so until the answer may be another. A sick one is judged again anyhow. */
function holdBack(step: Step, wanted: WantedStep, reasons: readonly Reason[]): void {
  if (processOf(step.state) === undefined && reasonOf(reasons, 'place') !== undefined && starts.leaveIfMisplaced(step)) return;
  if (gate.isRefusal(step, reasons))
    return page(step, reasonOf(reasons, 'repair-budget') ?? starts.whyOrderFailed(step, reasons));
  gate.wait(step, wanted, reasons);
  const text = describeReasons(reasons);
  if (processOf(step.state) !== undefined) {
    askAgainForOrder(step);
    const held = `${step.incident.diagnosis?.verdict ?? 'its repair'}, not acted on`;
    // A text that counts down is the same news each time.
    return step.tellOnce(`${held}: ${text}`, `${held} ${reasons.map(({ kind }) => kind).join()}`);
  }
  step.tell(`is down and not started: ${text}`);
  starts.stayDown(step, { kind: 'held', reason: text, heldStep: { wanted, firstReason: reasons[0]?.kind } });
}

/** No judgement moves an order on while its process is silent, ill or still starting. */
function askAgainForOrder(step: Step): void {
  if (!step.isOrderUnderWay) return;
  if (step.awaits((command) => command.kind === 'wait' && command.for === 'held-order')) return;
  step.send({ kind: 'wait', for: 'held-order' }, ['state', 'phase', 'plan'], ASK_AGAIN_MS);
}

function begin(step: Step, move: StepMove, controllerEpoch?: number): void {
  const { action } = move;
  const process = processOf(step.state);
  step.self.waitingStep = undefined;
  if (action === 'wait') return beginWait(step, move);
  if (action === 'suspend-accusations') return suspendAccusations(step, move);
  if (action === 'restart' && step.view.driverCan('restart')) return act(step, record.beginRun(step, { ...move, process }));
  if (action === 'restart' && process === undefined) return beginRestart(step, move.step);
  if (action === 'reload' && process === undefined)
    return futile(step, 'it is down: there is nothing to reload', 'rung', move.step);
  const run = record.beginRun(step, { ...move, process, epoch: controllerEpoch });
  if (action === 'fence' || action === 'stop')
    return process === undefined ? stepDone(step, say('run.down')) : endForStep(step, process, action);
  if (process !== undefined && (action === 'restart' || course.NEEDS_DOWN.has(action)))
    return endForStep(step, process, course.isSilent(step) ? 'fence' : 'stop');
  act(step, run);
}

/** The reflex for a subject that is down. After several exits it is diagnosed again, in case one more start would be futile. */
function beginRestart(step: Step, index: number): void {
  const { diagnosis, patient } = step.incident;
  if (step.asker === 'operator' || step.memory.exits.length < AGAIN_EXITS || diagnosis?.verdict === 'crash-loop')
    return restart(step, index);
  step.enter({ kind: 'diagnosing' });
  step.send({ kind: 'investigate', for: 'restart', step: index, patient: patientOf(patient) }, ['state']);
}

export function diagnosedBeforeRestart(step: Step, index: number, diagnosis: Diagnosis): void {
  const { verdict } = diagnosis;
  const before = step.incident.diagnosis?.verdict;
  if (verdict === 'config-error' && isTooEarlyToFallBack(step)) return restart(step, index);
  const isFutile = verdict === 'crash-loop' || verdict === 'config-error';
  if (verdict === before || !(isFutile || course.severityOf(verdict) > course.severityOf(before))) return restart(step, index);
  record.diagnosed(step, diagnosis);
  plan(step, diagnosis);
  goOn(step);
}

const isTooEarlyToFallBack = (step: Step): boolean =>
  step.view.driverCan('roll-back') &&
  step.now - step.incident.moments.onset < FALL_BACK_AFTER_MS &&
  reasonOf(step.whyNot('restart'), 'restart-budget') === undefined;

function restart(step: Step, index: number): void {
  const spent = reasonOf(step.whyNot('restart'), 'restart-budget');
  if (spent !== undefined) return futile(step, withLastWords(spent, step.view.lastWords()), 'rung', index);
  const delayMs = step.asker === 'operator' ? 0 : starts.nextDelay(step);
  record.beginRun(step, { step: index, action: 'restart', delayMs });
  starts.launchAfter(step, delayMs);
}

function beginWait(step: Step, move: StepMove): void {
  const { plan: inForce, diagnosis } = step.incident;
  if (step.state.kind !== 'living') return futile(step, 'it is down: there is nothing to wait for', 'rung', move.step);
  const isSilent = course.isSilent(step);
  if (isSilent && !course.mayEndByItself(step))
    return inForce === undefined ? undefined : take(step, afterFutile(inForce, move.step), diagnosis);
  record.beginRun(step, move);
  const { blockedPatienceMs, patienceMs } = step.view.settings;
  const leftMs = isSilent ? blockedPatienceMs - (step.now - step.view.lastHeardAt()) : patienceMs;
  step.tellOnce(`waiting another ${formatSeconds(leftMs)} for it to recover by itself`, 'waiting');
}

function suspendAccusations(step: Step, move: StepMove): void {
  const { diagnosis } = step.incident;
  record.beginRun(step, move);
  step.emit({ kind: 'suspend-accusations', until: step.now + SUSPEND_MS });
  step.tell(`repairs are suspended for ${formatSeconds(SUSPEND_MS)}: ${diagnosis === undefined ? '' : explain(diagnosis)}`);
  stepDone(step, 'this agent may itself be at fault');
}

/** Hands a step to the driver. Before data are touched it looks again, because somebody may have started the subject. */
function act(step: Step, run: StepRun, how: 'new' | 'resumed' = 'new'): void {
  const needsDown = course.NEEDS_DOWN.has(run.action);
  if (needsDown || (step.view.driverCan('restart') ? processOf(step.state) === undefined : step.state.kind !== 'living'))
    step.enter({ kind: 'acting' });
  if (needsDown) step.send({ kind: 'find', run, isResumed: how === 'resumed' }, ['state', 'phase']);
  else order(step, run);
}

/** The answer counts as long as the step is under way, also if the process exits as it was ordered to. */
export function order(step: Step, run: StepRun, delayMs: Millis = 0): void {
  record.acted(step);
  const risk = run.action === 'restart' && step.view.owner()?.risk !== undefined && { isRiskKnown: true as const };
  step.send({ kind: 'act', run, incident: step.incident, asker: step.asker, ...risk }, ['phase'], delayMs);
}

/** A driver's action is in this agent's hands, or about to be tried again. */
export const isOfAction = (command: Command): boolean => 'run' in command;
const isBeforeStep = (command: Command): boolean => 'move' in command;
/** The verification of a rung, the diagnosis after its failure, or a question before the next rung. */
export const followsRung = (command: Command): boolean =>
  command.kind === 'verify' || (command.kind === 'investigate' && command.for === 'failed-verification') || isBeforeStep(command);

export function verify(step: Step, boot: Boot, by: Mender): void {
  const { phase } = step.incident;
  step.self.waitingStep = undefined;
  record.verifying(step, boot, phase.kind === 'verifying' && sameBoot(phase.boot, boot) ? phase.by : by);
  step.send({ kind: 'verify', boot, incident: step.incident }, ['state', 'phase']);
}

export function verified(step: Step, { boot }: Living, outcome: VerificationOutcome): void {
  if (outcome.kind === 'cancelled') return;
  if (outcome.kind === 'verified') {
    step.journal({ kind: 'sound', at: step.now, subject: step.subject });
    return record.resolve(step);
  }
  const reason = `verification failed at ${outcome.check}: ${outcome.reason}`;
  const { phase } = step.incident;
  const isOwnRepair = phase.kind === 'verifying' && phase.by === 'engine' && lastRun(step.incident) !== undefined;
  if (!isOwnRepair) return leaveToHuman(step, reason);
  const patient = { process: boot.process, boot };
  step.send({ kind: 'investigate', for: 'failed-verification', reason, patient }, ['state', 'phase']);
}

/**
 * The engine's own repair has not helped. If the subject is still sick the next rung follows, and without a verdict a
 * human is paged.
 */
export function diagnosedAfterVerification(step: Step, reason: Wording, diagnosis: Diagnosis): void {
  if (diagnosis.verdict === 'not-enough-evidence') return leaveToHuman(step, reason);
  const before = step.incident.diagnosis?.verdict;
  const isAnother = isAnotherGroupFull(step.incident.diagnosis, diagnosis.facts.signals);
  // The groups that were full stay on record, or each would count as new when its alarm returns.
  const isStillFull = before === 'disk-full' && diagnosis.verdict === before && !isAnother;
  const isKept = isStillFull || course.keepsVerdict(step.incident, diagnosis.verdict);
  if (!isKept) record.diagnosed(step, diagnosis);
  if (isKept || (diagnosis.verdict === before && !isAnother)) return futile(step, reason);
  plan(step, diagnosis);
  treat(step, diagnosis);
}

function leaveToHuman(step: Step, reason: Wording): void {
  record.escalate(step, reason);
  step.send({ kind: 'wait', for: 'verification' }, ['state', 'phase'], VERIFY_AGAIN_MS);
}
