// Handles the events of a subject's process: an agent finds it, it exits, it is diagnosed, and the next one is ready. The
// first repair of a dead child is a reflex, which needs only the kernel's word and the local journal.

import { say } from '@reknit/base/codes';
import { ladderOf } from '@reknit/diagnosis';
import type { Diagnosis, ProcessEnd } from '@reknit/model';
import { type Boot, describeExit, type Incident, type Mender, sameBoot, sameProcess, sayExit, withFinished } from '@reknit/model';
import { lastRun, reasonOf, underWay } from '@reknit/repair';
import type { ProcessIdentity } from '@reknit/runtime';
import { type Down, type Found, type Opening, patientOf, type Starting } from './contract.js';
import { noteWatchdogFence } from './fences.js';
import * as gate from './gate.js';
import * as record from './incident-record.js';
import { ENDS_BY_ORDER, severityOf, TAKES_DOWN, whyHumanIsNeeded } from './ladder-position.js';
import * as newData from './new-data.js';
import * as repair from './repair.js';
import * as starts from './starts.js';
import type { Step } from './step.js';
import * as stops from './stops.js';

// An agent starts.

export function begin(step: Step, left: Incident | undefined): void {
  if (left !== undefined) record.resume(step, left);
  if (left?.runs.some(({ action }) => action === 'restart')) step.self.resumedStart = left.id;
  step.enter({ kind: 'looking' });
  step.send({ kind: 'search' }, ['state']);
}

export function searched(step: Step, found: Found | undefined): void {
  const { mark } = step.memory;
  if (found?.silentBoot !== undefined) adoptSilent(step, found.silentBoot);
  else if (found !== undefined) starts.adopt(step, found.process, found.by);
  if (mark !== undefined && (mark.endsWithAgent || step.isPlannedDown)) {
    if (found === undefined) noteUnseenEnd(step);
    stops.announceStop(step, mark);
    // A stop of everything sends its signals in an order of its own.
    return mark.endsWithAgent ? undefined : stops.stopAsPlanned(step, mark);
  }
  if (found === undefined && step.memory.process !== undefined) noteWatchdogFence(step, step.memory.process, undefined);
  if (found !== undefined || starts.leaveIfMisplaced(step)) return;
  // An agent that starts has to ask where its subjects run. That is no news, so nothing is told.
  const unconfirmed = reasonOf(step.whyNot('start'), 'unconfirmed');
  if (unconfirmed !== undefined) return starts.stayDown(step, { kind: 'held', reason: unconfirmed.text });
  foundDown(step);
}

/** It is known by pid and start time. The health monitor will weigh its silence, but the incident goes on in any case. */
function adoptSilent(step: Step, boot: Boot): void {
  step.tell(`found running process ${boot.process.pid}, which does not answer: monitoring it`);
  live(step, boot, step.handedOver !== undefined);
  if (step.open !== undefined && step.open.phase.kind !== 'suspected') goOnLiving(step, boot, 'engine');
}

/** It is to run here, and no process of it lives. */
export function foundDown(step: Step): void {
  const { process, boot, halt } = step.memory;
  if (halt?.isFinished === true) {
    // The last agent may have died before it had written all that follows from this.
    if (process !== undefined) starts.noteGone(step, process, { code: 0 }, 'requested');
    record.expire(step, 'it is finished');
    return starts.halt(step, halt);
  }
  if (step.open !== undefined) {
    noteUnseenEnd(step);
    return newData.hasNewData(step.open) ? starts.launch(step) : goOnDown(step);
  }
  if (process === undefined) return halt === undefined ? starts.launch(step) : starts.halt(step, halt);
  const exitedAt = step.view.exitedAt(process);
  detectExit(step, {
    onset: exitedAt ?? step.now,
    onsetSource: exitedAt === undefined ? 'found dead' : 'exit journal',
    evidence: say('detected.gone-unwatched', { subject: step.subject, pid: process.pid }),
    patient: patientOf({ process, boot }),
  });
}

/** The process has ended while no agent watched, during an incident or a planned stop. Its after-stop hook is still due. */
function noteUnseenEnd(step: Step): void {
  const { open, memory } = step;
  if (memory.process === undefined) return;
  const run = open === undefined ? undefined : underWay(open);
  const isRequested =
    step.isPlannedDown ||
    step.isFenced ||
    (run !== undefined && TAKES_DOWN.has(run.action) && sameProcess(run.process, memory.process));
  const exit = sameProcess(open?.patient.process, memory.process) ? open?.patient.exit : undefined;
  starts.noteGone(step, memory.process, exit, isRequested ? 'requested' : 'unexpected');
}

// A process exits.

export function exited(step: Step, process: ProcessIdentity, end: ProcessEnd): void {
  const { state, open } = step;
  const { exit } = end;
  step.enter({ kind: 'diagnosing' });
  if (state.kind === 'fencing' || (state.kind === 'stopping' && state.next === 'go-on')) return exitedAsAsked(step, process, end);
  if (state.kind === 'stopping' || step.isPlannedDown) return stops.exitedAsPlanned(step, process, end);
  if (noteWatchdogFence(step, process, exit)) return starts.launch(step);
  if (step.view.retired() !== undefined) {
    starts.noteGone(step, process, exit, 'requested');
    return void starts.leaveIfMisplaced(step);
  }
  const run = open === undefined ? undefined : underWay(open);
  if (run !== undefined && ENDS_BY_ORDER.has(run.action) && sameProcess(run.process, process)) {
    starts.noteGone(step, process, exit, 'requested');
    step.enter({ kind: 'acting' });
    return repair.resume(step, run);
  }
  if (exit?.code === 0 && !isAlwaysRestarted(step)) return finish(step, process, state.kind === 'starting' ? state.by : 'engine');
  if (open !== undefined && open.phase.kind !== 'suspected') return exitedAgain(step, state, process, end);
  if (state.kind === 'starting' && isRetryAfterPage(step, state)) return retryFailed(step, process, end);
  detectExit(step, {
    onset: step.now,
    onsetSource: end.source,
    evidence: say('detected.gone', { subject: step.subject, pid: process.pid, exit: sayExit(exit) }),
    patient: patientOf({ process, boot: state.kind === 'living' ? state.boot : undefined, exit }),
  });
}

function exitedAsAsked(step: Step, process: ProcessIdentity, { exit }: ProcessEnd): void {
  starts.noteGone(step, process, exit, 'requested');
  if (step.open === undefined || step.isFenced) return starts.launch(step);
  repair.stopped(step, say('run.stopped', { pid: process.pid, exit: sayExit(exit) }));
}

/** The incident comes first: an exit that is journalled without one would look like a stop that nobody has to repair. */
function detectExit(step: Step, opening: Opening): void {
  const { process, exit } = opening.patient;
  record.detect(step, opening);
  record.keepLog(step);
  if (process !== undefined) starts.noteGone(step, process, exit, 'unexpected');
  investigate(step);
}

function exitedAgain(step: Step, before: Step['state'], process: ProcessIdentity, { exit }: ProcessEnd): void {
  starts.noteGone(step, process, exit, 'unexpected');
  step.tell(`pid ${process.pid} is gone: ${describeExit(exit)}, before incident ${step.incident.id} was resolved`);
  record.keepExit(step, exit);
  record.keepLog(step);
  if (newData.wasInterrupted(step, before, exit)) return newData.startAgain(step, exit);
  record.endRun(step, 'failed', sayExit(exit));
  goOnDown(step);
}

const isAlwaysRestarted = ({ policy }: Step): boolean =>
  (policy.restart ?? (policy.oneShot ? 'on-failure' : 'always')) === 'always';

/** It has done its work. Its exit code is all the proof that an incident about an earlier run can get. */
function finish(step: Step, process: ProcessIdentity, by: Mender): void {
  const { subject, now } = step;
  const reason = 'it has exited with code 0';
  const boot = step.memory.boot ?? { process, bootId: `${process.pid}.${process.startTime}`, incarnation: subject };
  const halt = { at: now, reason, isFinished: true } as const;
  const { budget, runs } = step.memory;
  if (runs !== undefined) step.journal({ kind: 'budget', subject, budget, runs: withFinished(runs) });
  step.commit({ kind: 'halt', subject, halt });
  starts.noteGone(step, process, { code: 0 }, 'requested');
  step.journal({ kind: 'sound', at: now, subject });
  step.tell(`is finished: ${reason}`);
  if (step.policy.oneShot !== true) step.emit({ kind: 'examine-finish' });
  closeAsFinished(step, boot, by);
  starts.halt(step, halt);
}

function closeAsFinished(step: Step, boot: Boot, by: Mender): void {
  const phase = (step.open ?? step.handedOver)?.phase.kind;
  if (phase === undefined || phase === 'suspected') return record.expire(step, 'it is finished');
  record.endRun(step, 'succeeded', say('run.finished', { pid: boot.process.pid }));
  record.verifying(step, boot, by);
  record.reading(step, 'own', { kind: 'good', detail: 'exit code 0' });
  record.resolve(step);
}

const isRetryAfterPage = ({ memory: { halt } }: Step, { by }: Starting): boolean =>
  halt !== undefined && (by === 'engine' || halt.retries === true);

function retryFailed(step: Step, process: ProcessIdentity, { exit, source }: ProcessEnd): void {
  const text = `pid ${process.pid} is gone as well: ${describeExit(exit)}`;
  const patient = patientOf({ process, exit });
  starts.noteGone(step, process, exit, 'unexpected');
  step.tell(text);
  const opening = { onset: step.now, onsetSource: source, evidence: `${step.subject}: ${text}`, patient };
  step.send({ kind: 'investigate', for: 'failed-retry', opening, patient }, ['state']);
}

/** The cause may have changed since the page. A graver one that restarts do not repair supersedes the paged incident. */
export function diagnosedAfterRetry(step: Step, opening: Opening, diagnosis: Diagnosis): void {
  const { verdict } = diagnosis;
  const { halt } = step.memory;
  const isGraver = severityOf(verdict) > Math.max(severityOf(step.handedOver?.diagnosis?.verdict), severityOf('crash-loop'));
  if (halt !== undefined && (!isGraver || ladderOf(verdict).flat().includes('restart'))) return starts.halt(step, halt);
  record.detect(step, opening);
  step.journal({ kind: 'halt', subject: step.subject, halt: null });
  record.keepLog(step);
  record.diagnosed(step, diagnosis);
  treatDown(step, diagnosis);
}

/** No process came into being. */
export function startRefused(step: Step, reason: string): void {
  step.tell(`cannot be started: ${reason}`);
  step.self.refusal = reason;
  step.emit({ kind: 'examine', end: { startError: reason } });
  if (step.open === undefined) return starts.retryRefusedStart(step, reason);
  record.endRun(step, 'failed', reason);
  goOnDown(step);
}

// A subject is down and its incident is open.

/** The incident was left by an earlier agent or by another host, or it was not resolved before the next exit. */
export function goOnDown(step: Step): void {
  if (step.isFenced) return starts.launch(step);
  const { phase, diagnosis, patient, moments } = step.incident;
  if (phase.kind === 'suspected') {
    const evidence = say('detected.found-dead', { subject: step.subject });
    record.detect(step, { onset: moments.onset, onsetSource: 'found dead', evidence, patient });
  }
  if (phase.kind === 'diagnosed' && diagnosis !== undefined) return treatDown(step, diagnosis);
  const hasPlan = phase.kind !== 'suspected' && phase.kind !== 'detected' && phase.kind !== 'diagnosed';
  if (hasPlan && !isPlannedForLiving(step.incident)) repair.goOn(step);
  else investigate(step);
}

/** The plan was made for a living subject, and no step of it has taken the subject down. */
function isPlannedForLiving(incident: Incident): boolean {
  const { diagnosis, request } = incident;
  const last = lastRun(incident);
  if (request?.action === 'reload') return last === undefined || !TAKES_DOWN.has(last.action);
  if (request !== undefined || diagnosis === undefined || (last !== undefined && TAKES_DOWN.has(last.action))) return false;
  return diagnosis.facts.processState !== 'gone' && diagnosis.facts.processState !== 'unknown';
}

function investigate(step: Step): void {
  step.enter({ kind: 'diagnosing' });
  step.send({ kind: 'investigate', for: 'exit', patient: patientOf(step.incident.patient) }, ['state']);
}

/** If something accepts connections on its port, somebody may have started it already. */
export function investigated(step: Step, diagnosis: Diagnosis): void {
  if (diagnosis.facts.connect === 'accepted') step.send({ kind: 'identify', for: 'diagnosis', diagnosis }, ['state']);
  else diagnosed(step, diagnosis, undefined);
}

export function diagnosed(step: Step, diagnosis: Diagnosis, holder: Boot | undefined): void {
  record.diagnosed(step, diagnosis);
  if (holder === undefined) treatDown(step, diagnosis);
  else starts.adopt(step, holder.process, 'operator');
}

function treatDown(step: Step, diagnosis: Diagnosis): void {
  if (ladderOf(diagnosis.verdict).length === 0) return repair.page(step, whyHumanIsNeeded(step, diagnosis));
  repair.plan(step, diagnosis);
  repair.goOn(step);
}

/** A subject that stays down was looked at. @param holder the process that somebody else has started, if any */
export function lookedAt(step: Step, state: Down, holder: Boot | undefined): void {
  if (holder !== undefined && step.view.elsewhere() !== undefined && state.kind === 'elsewhere') {
    step.tell(`pid ${holder.process.pid} must not run here: stopping it`);
    step.send({ kind: 'evict', process: holder.process, for: 'nothing' }, []);
    return starts.lookAgain(step, state);
  }
  const { heldStep } = state;
  if (holder === undefined && heldStep !== undefined) {
    const [first] = gate.ask(step, { ...heldStep.wanted, lacksQuorum: false, loss: gate.recentLoss(step) });
    return first?.kind === heldStep.firstReason ? starts.lookAgain(step, state) : repair.goOn(step);
  }
  if (holder === undefined && !starts.isWaitOver(step, state)) return starts.lookAgain(step, state);
  if (state.kind === 'parked') stops.voidMark(step);
  if (state.kind === 'finished') step.journal({ kind: 'halt', subject: step.subject, halt: null });
  if (holder !== undefined) return starts.adopt(step, holder.process, 'operator');
  if (state.kind === 'parked' && step.view.elsewhere() === undefined) step.tell('the planned stop is over: starting it');
  starts.launch(step);
}

// A process is ready.

export function ready(step: Step, boot: Boot, by: Mender): void {
  const isSameLife = step.memory.boot !== undefined && sameBoot(step.memory.boot, boot);
  step.journal({ kind: 'living', at: step.now, subject: step.subject, boot });
  // The process of an owner is never left in the journal: see owned.ts.
  if (step.policy.isOwned) starts.noteGone(step, boot.process, undefined, 'requested');
  // Nobody has repaired a process that an earlier agent paged for. It is verified once it is judged well.
  live(step, boot, step.handedOver !== undefined && isSameLife);
  if (step.handedOver !== undefined && !isSameLife) return repair.verify(step, boot, by);
  const { open } = step;
  if (open === undefined) return step.tell(`serves as pid ${boot.process.pid}, boot ${boot.bootId}`);
  if (open.phase.kind === 'suspected') return record.expire(step, 'it answers again');
  goOnLiving(step, boot, by);
}

function goOnLiving(step: Step, boot: Boot, by: Mender): void {
  const open = step.incident;
  // The last agent has died before its kill, or somebody else has started it.
  if (step.isFenced) return repair.verify(step, boot, by);
  if (isUntouched(open, boot)) return goOnUntouched(step, boot);
  // The operator wants more than that it serves, and nothing of that was done yet.
  if (open.request !== undefined && open.request.action !== 'restart' && open.runs.length === 0) return repair.goOn(step);
  if (underWay(open) === undefined) return repair.verify(step, boot, by);
  repair.stepDone(step, say('run.answers', { pid: boot.process.pid, boot: boot.bootId }), by);
}

function live(step: Step, boot: Boot, isUnwell = false): void {
  step.enter({ kind: 'living', boot, since: step.now, isUnwell, investigatedAt: 0, told: '' });
}

/** The process that the incident is about still lives: nothing that was planned has been done to it. */
export function isUntouched(incident: Incident, boot: Boot): boolean {
  const { patient, phase } = incident;
  const run = underWay(incident);
  if (run?.process !== undefined) return sameProcess(run.process, boot.process);
  const isOwn = patient.boot !== undefined && sameBoot(patient.boot, boot);
  return isOwn && phase.kind !== 'verifying' && run?.action !== 'restart';
}

/** An agent died before it did anything to this process. Whether that is still sick is for the next judgement to say. */
export function goOnUntouched(step: Step, { process }: Boot): void {
  const { request } = step.incident;
  const run = underWay(step.incident);
  // The order was admitted, so only a reason that binds every operator can hold it back now.
  const isAdmitted = request?.action === 'restart' && step.whyNot('restart', {}, 'operator-with-force').length === 0;
  if (isAdmitted && !step.view.driverCan('restart')) return stopForRestart(step, process);
  if (step.awaits(repair.isOfAction)) return;
  if (run !== undefined && TAKES_DOWN.has(run.action)) record.endRun(step, 'interrupted', 'the agent exited before it was done');
  else if (run !== undefined && run.action !== 'wait') repair.resume(step, run);
  if (request !== undefined && underWay(step.incident) === undefined) repair.goOn(step);
}

/** The first step of an ordered restart. */
export function stopForRestart(step: Step, process: ProcessIdentity): void {
  record.endRun(step, 'interrupted', 'the agent exited before it was done');
  record.beginRun(step, { step: 0, action: 'stop', process });
  stops.endForStep(step, process, 'stop');
}
