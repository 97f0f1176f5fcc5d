// Handles the outcome of a step that the driver carries out.
import { type Millis, unreachable } from '@reknit/base';
import type { ActOutcome, StepRun } from '@reknit/model';
import { reasonOf } from '@reknit/repair';
import type { Answered } from './contract.js';
import * as record from './incident-record.js';
import { ENDS_BY_ORDER, TAKES_DOWN } from './ladder-position.js';
import * as repair from './repair.js';
import * as starts from './starts.js';
import type { Step } from './step.js';
import { endForStep } from './stops.js';

/** An action with a soft failure is tried this many times in all. */
const TRIES_MAX = 3;
/** The pause before the next try, times the tries so far. */
const PAUSE_MS: Millis = 1000;
/** A membership change takes a second or two, and longer if there is much to copy. */
const BUSY_MS: Millis = 5000;

/** Nothing of a subject is touched while a process of it lives. */
export function lookedBeforeAction(step: Step, { run, isResumed, result: found }: Answered<'find'>): void {
  // An earlier agent may have begun it, and sending the same order is the only way to learn its outcome.
  if (found === undefined) return isResumed ? repair.order(step, run) : orderUnlessRestrained(step, run);
  const { process } = found;
  record.endRun(step, 'interrupted', `pid ${process.pid} is still running: its data is not touched until it exits`);
  // This process is not the one that was sick. An operator's order, however, means whichever one runs.
  if (step.incident.request === undefined) return starts.adopt(step, process, 'operator');
  record.beginRun(step, { step: run.step, action: run.action, process, epoch: run.epoch });
  endForStep(step, process, 'stop');
}

/** The stop before it takes seconds, and an operator who has stepped in meanwhile counts on the data being left alone. */
function orderUnlessRestrained(step: Step, run: StepRun): void {
  const restraint = reasonOf(step.whyNot(run.action), 'kill-switch', 'maintenance', 'observe');
  if (restraint === undefined) return repair.order(step, run);
  record.endRun(step, 'interrupted', restraint);
  repair.goOn(step);
}

export function acted(step: Step, run: StepRun, { kind, detail }: ActOutcome): void {
  switch (kind) {
    case 'done':
      return done(step, run, detail);
    case 'retry':
      return retry(step, run, detail);
    case 'busy':
      step.tell(`${run.action} has to wait: ${detail}`);
      return step.send({ kind: 'wait', for: 'busy', run, detail }, ['phase'], BUSY_MS);
    case 'failed':
      return repair.futile(step, detail);
    case 'not-here':
      return repair.futile(step, detail, 'here');
    case 'nowhere':
      return repair.futile(step, detail, 'everywhere');
    case 'unknown':
      return repair.futile(step, `the outcome is unknown: ${detail}`);
    default:
      return unreachable(kind);
  }
}

function done(step: Step, run: StepRun, detail: string): void {
  const isLiving = step.state.kind === 'living';
  // The driver knows of the exit a moment before the kernel's notice comes.
  if (isLiving && ENDS_BY_ORDER.has(run.action)) return repair.order(step, run, PAUSE_MS);
  if (isLiving || !TAKES_DOWN.has(run.action)) return repair.stepDone(step, detail);
  step.tell(`${run.action}: ${detail}`);
  starts.launch(step);
}

/** The step stays under way during the pause, so that nobody takes its rung for futile. */
function retry(step: Step, run: StepRun, detail: string): void {
  const { runs, plan } = step.incident;
  const tries = runs.filter(
    (each) => each.step === run.step && each.attempt > (plan?.since ?? 0) && each.outcome !== 'interrupted',
  );
  if (tries.length >= TRIES_MAX) return repair.futile(step, detail);
  step.tell(`${run.action} is tried again: ${detail}`);
  step.send({ kind: 'wait', for: 'retry', run, detail }, ['phase'], PAUSE_MS * tries.length);
}

export function tryAgain(step: Step, run: StepRun, after: 'retry' | 'busy', detail: string): void {
  record.endRun(step, after === 'retry' ? 'failed' : 'interrupted', detail);
  repair.take(step, { kind: 'step', step: run.step, action: run.action }, step.incident.diagnosis);
}
