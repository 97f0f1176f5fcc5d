// The life cycle of a subject that an owner runs, in place of lifecycle.ts and starts.ts. Its starts and exits are the owner's, so
// each decision begins with the owner's report. A living process is judged, repaired and verified like any other.
//
// The journal never keeps a process for it, because commands and older versions end what they find there.

import { backOffMs } from '@reknit/base';
import { means, say, type Wording } from '@reknit/base/codes';
import type { ActOutcome, Diagnosis, Incident, OwnerReport, ProcessEnd, StepRun } from '@reknit/model';
import { EXITS_MAX, type ExitStatus, type Halt, sayExit, withLastWords } from '@reknit/model';
import { planFor, reasonOf, reasonsBut, spend, underWay } from '@reknit/repair';
import type { ProcessIdentity } from '@reknit/runtime';
import { type Down, type Patient, patientOf, processOf } from './contract.js';
import { acted } from './driver-actions.js';
import * as gate from './gate.js';
import * as record from './incident-record.js';
import { whyHumanIsNeeded } from './ladder-position.js';
import * as repair from './repair.js';
import * as starts from './starts.js';
import type { Step } from './step.js';

/** Nobody hears of an agent before all its subjects are looked for, so an owner that hangs is not awaited for longer. */
const FIRST_REPORT_MS = 5000;
/** The pause between two starts of a service that must run. Each start lifts its owner's own limit, and so may be a burst of them. */
const START_AGAIN = { first: 10_000, max: 300_000 };

export function begin(step: Step, left: Incident | undefined): void {
  if (left !== undefined) record.resume(step, left);
  step.enter({ kind: 'looking' });
  step.send({ kind: 'await-owner', version: 0, withinMs: FIRST_REPORT_MS }, ['state']);
}

/** Takes up the next invocation, or else stays down for the owner's reason. */
export function follow(step: Step): void {
  const report = step.view.owner()!;
  const { halt } = step.memory;
  if (report.invocation !== undefined) return adopt(step, report.invocation);
  if (report.state === 'failed') return failed(step, report);
  // `compose down` removes a container. A name that the owner has never known is a mistake.
  const wasRemoved = report.state === 'missing' && hasRunAs(step, report.service);
  const isStopped = report.state === 'stopped' || report.state === 'finished' || wasRemoved;
  if (!isStopped) return stayDown(step, 'held', report);
  if (!wasRemoved && report.restartsInSteps === true && wasLeftDown(step)) return starts.halt(step, halt ?? interrupted(step));
  record.expire(step, report.reason);
  if (halt !== undefined) step.journal({ kind: 'halt', subject: step.subject, halt: null });
  stayDown(step, report.state === 'finished' ? 'finished' : 'parked', report);
}

/** A file may have given the subject another service since its last boot. Older agents wrote the subject in the place of that name. */
const hasRunAs = ({ subject, memory: { boot, exits } }: Step, service: string): boolean =>
  boot === undefined ? exits.length > 0 : boot.incarnation === service || boot.incarnation === subject;

/** Nothing tells whether the last agent's restart has stopped it, or somebody else. So it is paged, and not started. */
function wasLeftDown({ state, open, memory: { halt } }: Step): boolean {
  if (halt !== undefined) return means({ text: halt.reason, ...halt }, 'owner.interrupted');
  return state.kind === 'looking' && open !== undefined && underWay(open)?.action === 'restart';
}

function interrupted(step: Step): Halt {
  record.endRun(step, 'interrupted', 'the agent exited before it was done');
  return leftDown(step);
}

function leftDown(step: Step): Halt {
  const { text, ...coded } = say('owner.interrupted', { command: step.view.owner()!.next });
  return { at: step.now, reason: text, ...coded };
}

function adopt(step: Step, { process, by }: NonNullable<OwnerReport['invocation']>): void {
  const isOwnRepair = step.open !== undefined && underWay(step.open)?.action === 'restart';
  if (by === 'itself' || isOwnRepair) step.self.restarts++;
  starts.awaitReady(step, { process, by: isOwnRepair ? 'engine' : by, mayEnd: false });
}

function stayDown(step: Step, kind: Down['kind'], { reason }: OwnerReport): void {
  const { state } = step;
  if (!('reason' in state) || state.reason !== reason.text) step.tell(reason.text);
  step.self.waitingStep = undefined;
  starts.stayDown(step, { kind, reason: reason.text });
}

export function exited(step: Step, process: ProcessIdentity, { exit, isRequested = false }: ProcessEnd): void {
  const { state, open, handedOver } = step;
  const patient = patientOf({ process, boot: state.kind === 'living' ? state.boot : undefined, exit });
  const evidence = say('owner.exited', { subject: step.subject, exit: sayExit(exit) });
  step.enter({ kind: 'diagnosing' });
  if (!isRequested && (open === undefined ? handedOver === undefined : open.phase.kind === 'suspected'))
    record.detect(step, { onset: step.now, onsetSource: 'kernel exit notice', evidence, patient });
  else if (!isRequested) step.tell(sayExit(exit).text);
  if (!isRequested) noteFailure(step, exit);
  // The owner's answer tells whether this was the restart, or somebody else's request.
  if (step.awaits(isRestart)) return step.enter({ kind: 'acting' });
  if (isRequested || step.open === undefined) return follow(step);
  record.keepExit(step, exit);
  record.keepLog(step);
  record.endRun(step, 'failed', sayExit(exit));
  investigate(step, patient);
}

function noteFailure(step: Step, exit: ExitStatus | undefined): void {
  const exits = [...step.memory.exits, { at: step.now, ...(exit && { exit }) }].slice(-EXITS_MAX);
  step.journal({ kind: 'exits', subject: step.subject, exits });
  step.emit({ kind: 'examine', end: { exit: exit ?? {} } });
}

export const isRestart: Parameters<Step['awaits']>[0] = (command) => command.kind === 'act' && command.run.action === 'restart';

function investigate(step: Step, patient: Patient): void {
  step.enter({ kind: 'diagnosing' });
  step.send({ kind: 'investigate', for: 'exit', patient }, ['state']);
}

/** The owner goes on starting what exits, so the engine only pages for a loop. */
export function diagnosed(step: Step, diagnosis: Diagnosis): void {
  const report = step.view.owner()!;
  record.diagnosed(step, diagnosis);
  if (report.state === 'failed' && report.invocation === undefined) return offerStart(step, report);
  const isOver = report.state === 'failed' || report.state === 'stopped';
  if (!isOver && (diagnosis.verdict === 'crash-loop' || step.incident.request !== undefined))
    record.escalate(step, whyHumanIsNeeded(step, diagnosis));
  follow(step);
}

function failed(step: Step, report: OwnerReport): void {
  const { state, open, handedOver, memory } = step;
  if (open !== undefined && state.kind === 'held' && state.heldStep !== undefined) {
    const [first] = gate.ask(step, state.heldStep.wanted);
    return first?.kind === state.heldStep.firstReason ? starts.lookAgain(step, state) : repair.goOn(step);
  }
  if (handedOver?.phase.kind === 'escalated' && memory.halt !== undefined && mayStartAgain(step))
    step.journal({ kind: 'halt', subject: step.subject, halt: null });
  else if (handedOver !== undefined && (memory.halt !== undefined || isOnlyObserved(step)))
    return starts.halt(step, memory.halt ?? { at: step.now, reason: report.reason.text });
  const patient = patientOf((open ?? handedOver)?.patient ?? {});
  if (open === undefined || open.phase.kind === 'suspected')
    record.detect(step, { onset: step.now, onsetSource: 'found dead', evidence: report.reason, patient });
  // The loop that the owner has given up is explained by its last exit.
  if (open === undefined && handedOver !== undefined)
    step.emit({ kind: 'examine', end: { exit: memory.exits.at(-1)?.exit ?? {} } });
  investigate(step, patient);
}

const isOnlyObserved = (step: Step): boolean => reasonOf(step.whyNot('restart', {}, 'engine'), 'observe') !== undefined;

const isInPause = ({ memory: { budget }, now }: Step): boolean =>
  budget.restarts > 0 && Math.abs(now - budget.lastAt) < backOffMs(START_AGAIN, budget.restarts - 1);

/** The cause may pass, so the starts of a service that must run go on after its page. Each has an incident of its own. */
const mayStartAgain = (step: Step): boolean =>
  step.policy.mustRun !== undefined &&
  !isInPause(step) &&
  starts.whyNoRetry(step) === undefined &&
  reasonsBut(step.whyNot('restart', {}, 'engine'), 'restart-budget').length === 0;

/** Unless it must run, `whyNot` asks for an approval of this plan in every mode. A start that has failed is not offered again. */
function offerStart(step: Step, { reason }: OwnerReport): void {
  const { subject, policy, incident } = step;
  record.endRun(step, 'failed', reason);
  const wasTried = incident.runs.some(({ process, outcome }) => process === undefined && outcome !== 'interrupted');
  const isDeclaredOut = policy.ladder?.flat().includes('restart') === false;
  if (wasTried || isDeclaredOut || incident.request !== undefined || isOnlyObserved(step)) return giveUp(step, reason);
  if (policy.mustRun !== undefined) {
    if (isInPause(step) || starts.whyNoRetry(step) !== undefined) return giveUp(step, reason);
    step.journal({ kind: 'budget', subject, budget: spend(step.memory.budget, step.now) });
  }
  record.planned(step, planFor({ subject, policy, ladder: [['restart'], ['page']] }));
  repair.goOn(step);
}

const giveUp = (step: Step, reason: Wording): void => starts.giveUp(step, withLastWords(reason, step.view.lastWords()));

/** The driver answers `busy` if it has left the service alone, or has yielded to somebody's stop. */
export function restarted(step: Step, run: StepRun, outcome: ActOutcome): void {
  const process = processOf(step.state);
  // A restart that is done ends the present invocation, whose notice is on its way.
  if (process !== undefined) return outcome.kind === 'done' ? undefined : acted(step, run, outcome);
  if (outcome.kind !== 'done') record.endRun(step, outcome.kind === 'busy' ? 'interrupted' : 'failed', outcome.detail);
  const { state, restartsInSteps = false } = step.view.owner()!;
  // The owner takes the end of its process for a requested stop.
  if (outcome.kind === 'failed' && restartsInSteps && state === 'stopped') starts.halt(step, leftDown(step));
  else follow(step);
}
