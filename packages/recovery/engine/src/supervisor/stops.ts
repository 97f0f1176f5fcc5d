// Ends a living process: for a step of a repair, or on purpose. Nothing goes on before the kernel confirms the end, so two processes
// of one subject never overlap, however late the old one would have woken up.

import type { PlannedStopMark, ProcessEnd } from '@reknit/model';
import { describeExit, formatSeconds } from '@reknit/model';
import type { ProcessIdentity } from '@reknit/runtime';
import { type Answered, patientOf, processOf } from './contract.js';
import * as record from './incident-record.js';
import { noteGone, stayDown } from './starts.js';
import type { Step } from './step.js';

/** Ends the process for the step that is under way. The step goes on when the exit is noticed. */
export function endForStep(step: Step, process: ProcessIdentity, how: 'fence' | 'stop'): void {
  step.enter(how === 'fence' ? { kind: 'fencing', process } : { kind: 'stopping', process, next: 'go-on' });
  if (how === 'fence') record.keepLook(step, process);
  record.acted(step);
  step.send({ kind: how, process, for: 'step' }, ['state']);
}

/** The exit notice says when a process has ended. This answer matters only if it has not, or if an operator waits for it. */
export function stopAnswered(step: Step, answer: Answered<'stop' | 'fence' | 'evict'>): void {
  if (answer.for === 'order') return step.respond(answer.request, { kind: 'stopped', outcome: answer.result });
  if (answer.result !== 'still-there' || answer.for === 'nothing') return;
  const { pid } = answer.process;
  if (answer.for === 'move')
    return step.tell(`pid ${pid} is still there, stuck in the kernel: it may run twice until this machine is restarted`);
  if (step.open === undefined) return;
  if (answer.kind === 'stop') {
    record.endRun(step, 'failed', `pid ${pid} is still there`);
    return record.escalate(step, `pid ${pid} did not exit after its stop signal and SIGKILL: it is stuck in the kernel`);
  }
  record.endRun(step, 'failed', `the kernel has not ended pid ${pid}`);
  const waited = formatSeconds(step.view.settings.fenceTimeoutMs);
  record.escalate(
    step,
    `pid ${pid} was killed and is still there after ${waited}: it is stuck in the kernel, so no replacement is started`,
  );
}

/** The mark is durable before any signal is sent. If somebody starts the subject by hand before its end, the mark is void. */
export function announceStop(step: Step, mark: PlannedStopMark): void {
  step.commit({ kind: 'mark', at: step.now, subject: step.subject, mark });
  record.expire(step, `planned stop by ${mark.by}`);
  const process = processOf(step.state);
  if (process !== undefined) return step.enter({ kind: 'stopping', process, next: 'park' });
  if (step.state.kind !== 'elsewhere') step.tell(`stays down: planned stop by ${mark.by}`);
  park(step);
}

/** @param request the order that waits for the outcome, if any */
export function stopAsPlanned(step: Step, mark: PlannedStopMark, request?: number): void {
  const process = processOf(step.state);
  // An operator has ordered or made a start since the announcement.
  if (!step.isPlannedDown && step.state.kind !== 'released') announceStop(step, mark);
  if (process === undefined) return request === undefined ? undefined : step.respond(request, ALREADY_GONE);
  step.tell(`planned stop by ${mark.by}: stopping pid ${process.pid}`);
  step.send({ kind: 'stop', process, ...(request === undefined ? { for: 'nothing' } : { for: 'order', request }) }, []);
}

/** The mark of `reknit stop` lasts much longer than this. */
const YEAR_MS = 365 * 24 * 3_600_000;
const ALREADY_GONE = { kind: 'stopped', outcome: 'already-gone' } as const;

/** It is diagnosed all the same, so that `why` can say why nothing was done. */
export function exitedAsPlanned(step: Step, process: ProcessIdentity, { exit }: ProcessEnd): void {
  const { boot, mark } = step.memory;
  const leftMs = (mark?.until ?? 0) - step.now;
  const lasting = leftMs > YEAR_MS ? 'until it is started' : `for another ${formatSeconds(leftMs)}`;
  const end = mark?.endsWithAgent ? 'until an agent starts again' : lasting;
  const text = `${describeExit(exit)} with planned stop mark ${mark === undefined ? '' : `by ${mark.by} ${end}`}`;
  noteGone(step, process, exit, 'requested');
  park(step);
  step.send({ kind: 'investigate', for: 'planned-stop', text, patient: patientOf({ process, boot, exit }) }, ['state']);
}

/** The exit notice waits for the last output, and may come after the subject is forgotten. Its successor would then find a crash. */
export function noteEndBeforeNotice(step: Step): void {
  const process = processOf(step.state);
  if (process !== undefined && step.view.isGone(process))
    step.journal({ kind: 'gone', at: step.now, subject: step.subject, process, planned: true });
}

export function voidMark(step: Step): void {
  step.journal({ kind: 'mark', at: step.now, subject: step.subject, mark: null });
}

function park(step: Step): void {
  const { state, memory } = step;
  const wasFinished = state.kind === 'finished' || (state.kind === 'parked' && state.wasFinished === true);
  const reason = `stopped on purpose by ${memory.mark?.by ?? 'somebody'}`;
  stayDown(step, { kind: 'parked', reason, ...(wasFinished && { wasFinished }) });
}
