// From "it must run" to a process that has proven itself, and the states in which it stays down instead.
//
// A start goes: `whyNot`, the intent in the journal, a last look whether somebody else has started it, `whyNot` again, the start.
// After a page, starts go on at most a minute apart. Only damaged data, a declared limit and a rejected plan wait for a human.

import { type Millis, unreachable } from '@reknit/base';
import { codeAndValues, joined, means, type Said, said, say, textOf, type Wording } from '@reknit/base/codes';
import type { Action, ExitStatus, Halt, HookOutcome, OwnerReport, Verdict } from '@reknit/model';
import { type Boot, formatSeconds, type Mender, sameProcess, withLastWords } from '@reknit/model';
import {
  type Asker,
  describeReasons,
  isOutside,
  type Reason,
  reasonOf,
  reasonsBut,
  restartDelay,
  spend,
  underWay,
} from '@reknit/repair';
import { JOB_WITHIN_MS } from '@reknit/rollout';
import type { ProcessIdentity } from '@reknit/runtime';
import type { Down, Launching, Starting } from './contract.js';
import { isAfterStop, runHook } from './hooks.js';
import * as record from './incident-record.js';
import type { Step } from './step.js';
import { whyTrialWaits } from './trials.js';

const READY_POLL_FAST_MS: Millis = 20;
const READY_POLL_SLOW_MS: Millis = 200;
/** A member with a small log is up within this time. Later the poll may be lazy. */
const READY_FAST_FOR_MS: Millis = 5000;
/** A shorter start fits well into the first pause between two trial restarts. */
const NOTABLE_START_MS: Millis = 15_000;
/** How often a subject that is down is looked at. A person who starts it by hand does not notice the delay. */
const LOOK_EVERY_MS: Millis = 2000;
/** The longest back-off after a page: long enough to cost nothing, and short enough not to add much to an outage. */
const RETRY_CAP_MS: Millis = 60_000;
/** One more start cannot repair damaged data, and might change what somebody still needs. */
const NEEDS_HUMAN: ReadonlySet<Verdict> = new Set<Verdict>(['corruption', 'diverged', 'lost-write']);
/** Where one of these has failed, the data may be half changed. */
const CHANGES_DATA: ReadonlySet<Action> = new Set<Action>(['rebuild', 'replace', 'unsafe-recover']);

export const nextDelay = ({ memory, now, view }: Step, capMs: Millis = view.settings.backOff.capMs): Millis =>
  restartDelay(memory.budget, now, view.random(), { ...view.settings.backOff, capMs });

export function launchAfter(step: Step, delayMs: Millis): void {
  if (delayMs === 0) return launch(step);
  step.enter({ kind: 'waiting', until: step.now + delayMs });
  step.send({ kind: 'wait', for: 'back-off' }, ['state'], delayMs);
}

/** While a start is not allowed, the subject stays down until it is. */
export function launch(step: Step, { by = 'engine', asker = step.asker }: { by?: Mender; asker?: Asker } = {}): void {
  const owner = step.view.owner();
  if (owner !== undefined) return stayDown(step, { kind: 'held', reason: owner.reason.text });
  if (leaveIfMisplaced(step) || skipJob(step, asker)) return;
  // The caller has waited out the back-off, by a timer that may fire a moment early.
  const reasons = step.whyNot('start', { retryAt: undefined }, asker);
  if (reasons.length > 0) return holdBack(step, reasons);
  const mayEnd = mayEndUnready(step);
  step.enter({ kind: 'launching', token: writeIntent(step), by, asker, mayEnd });
  prepare(step);
}

/** An old migration fails on a newer schema. A job that is left out counts as finished, so its dependants start. */
function skipJob(step: Step, asker: Asker): boolean {
  const { subject, policy, open, view, self } = step;
  const isResumed = open !== undefined && open.id === self.resumedStart && !self.isOperatorWaiting;
  if (asker !== 'engine' && !isResumed) return false;
  const isFailover = (): boolean => step.isFenced || (open !== undefined && open.id === view.movedFor());
  const skipped = policy.oneShot && view.skippedJob(asker !== 'engine' ? 'resumed-order' : isFailover() ? 'failover' : 'other');
  if (skipped === undefined) return false;
  const { reason, runs } = skipped;
  if (runs !== undefined) step.journal({ kind: 'budget', subject, budget: step.memory.budget, runs });
  step.tell(`is finished: ${reason}`);
  record.expire(step, reason);
  halt(step, { at: step.now, reason, isFinished: true });
  return true;
}

/** Called again when the after-stop hook of the last process has ended. */
export function prepare(step: Step): void {
  if (step.awaits(isAfterStop)) return;
  step.send({ kind: 'identify', for: step.hasHook('before-start') ? 'before-start' : 'start' }, ['state']);
}

/** @param holder the process that is this subject already, if any */
export function portChecked(step: Step, state: Launching, next: 'before-start' | 'start', holder: Boot | undefined): void {
  if (holder !== undefined) return adopt(step, holder.process, 'operator');
  // This agent may have stood still since it asked, for longer than another host waits.
  if (step.whyNot('start', {}, state.asker).length > 0) return launch(step, state);
  if (step.open !== undefined) record.acted(step);
  if (next === 'start') step.send({ kind: 'start', token: state.token }, ['state']);
  else step.send({ kind: 'hook', hook: next, incident: step.open ?? step.handedOver }, ['state']);
}

export const whyHookFailed = (hook: string, { detail }: HookOutcome): string => `its ${hook} command failed: ${detail}`;

export function started(step: Step, { token, by, mayEnd }: Launching, process: ProcessIdentity): void {
  step.journal({ kind: 'launched', at: step.now, subject: step.subject, token, process });
  awaitReady(step, { process, by, mayEnd });
}

export function adopt(step: Step, process: ProcessIdentity, by: Mender): void {
  // A process that somebody else has started is never ended for being slow.
  const mayEnd = by === 'engine' && mayEndUnready(step);
  step.journal({ kind: 'launched', at: step.now, subject: step.subject, token: '', process });
  step.tell(`found running process ${process.pid}: adopting it`);
  awaitReady(step, { process, by, mayEnd });
}

/** A start that repairs something is paid from the budget. One that repairs nothing is free. */
function writeIntent(step: Step): string {
  const { subject, open } = step;
  const attempt = open?.attempt ?? 0;
  const token = `${open?.id ?? subject}/${attempt}/${step.view.nonce()}`;
  if (!step.isFenced && (open ?? step.handedOver ?? step.memory.halt) !== undefined) spendRestart(step);
  step.commit({ kind: 'intent', at: step.now, subject, token, attempt, ...(open === undefined ? {} : { incident: open.id }) });
  return token;
}

function spendRestart(step: Step): void {
  step.self.restarts++;
  step.journal({ kind: 'budget', subject: step.subject, budget: spend(step.memory.budget, step.now) });
}

// Waiting for a process to prove itself.

/**
 * Whether a start that takes too long is ended and tried again. A job, or a program that was never ready, is ended only
 * if a limit is declared.
 */
function mayEndUnready({ memory, open, handedOver, self, view, policy }: Step): boolean {
  const wasReady = (memory.boot ?? (open ?? handedOver)?.patient.boot ?? memory.halt) !== undefined || self.hasBeenReady;
  return !view.role.mayStartSlowly && ((wasReady && policy.oneShot !== true) || policy.startWithinMs !== undefined);
}

export function awaitReady(step: Step, { process, by, mayEnd }: Pick<Starting, 'process' | 'by' | 'mayEnd'>): void {
  step.self.refusal = undefined;
  step.enter({ kind: 'starting', process, by, since: step.now, mayEnd });
  // A start that no other may follow is left running, because it may still become ready.
  if (mayEnd && !isJobThatHasFinished(step) && whyNoRetry(step) !== undefined)
    step.update({ kind: 'starting', process, by, since: step.now, mayEnd: false });
  step.send({ kind: 'identify', for: 'ready' }, ['state']);
}

/** Returns the boot once the started process has proven itself. Until then it asks again, and minds the start limit. */
export function readyBoot(step: Step, state: Starting, boot: Boot | undefined): Boot | undefined {
  const waitedMs = step.now - state.since;
  if (boot !== undefined && sameProcess(boot.process, state.process) && step.policy.oneShot !== true) {
    noteReady(step, waitedMs);
    return boot;
  }
  if (waitedMs > startLimitMs(step)) {
    const overdue = state.overdue ?? reportOverdue(step, state);
    step.update({ ...state, overdue });
    const isLeftToTrials = (): boolean => step.policy.startWithinMs === undefined && whyTrialWaits(step) !== undefined;
    if (state.mayEnd && !isLeftToTrials() && step.whyNot('fence').length === 0)
      return void endUnready(step, state.process, overdue);
  }
  step.send(
    { kind: 'identify', for: 'ready' },
    ['state'],
    waitedMs < READY_FAST_FOR_MS ? READY_POLL_FAST_MS : READY_POLL_SLOW_MS,
  );
  return undefined;
}

/** A start that was slow once may be slow again, so its duration is kept for the next agent too. */
function noteReady(step: Step, tookMs: Millis): void {
  const { budget, slowestStartMs } = step.memory;
  step.self.hasBeenReady = true;
  // The wait for something outside says nothing about the program.
  if (step.handedOver?.rootCause !== undefined && isOutside(step.handedOver.rootCause)) return;
  if (tookMs > Math.max(slowestStartMs, Math.min(NOTABLE_START_MS, step.view.settings.readyTimeoutMs / 2)))
    step.journal({ kind: 'budget', subject: step.subject, budget, slowestStartMs: Math.ceil(tookMs) });
}

export function startLimitMs({ memory, policy, view }: Pick<Step, 'memory' | 'policy' | 'view'>): Millis {
  if (policy.oneShot === true) return policy.startWithinMs ?? JOB_WITHIN_MS;
  const longestMs = Math.max(memory.slowestStartMs, memory.halt?.exceededLimitMs ?? 0);
  return policy.startWithinMs ?? Math.max(view.settings.readyTimeoutMs, 2 * longestMs);
}

/** The next decision follows from the kernel's notice of its exit. */
function endUnready(step: Step, process: ProcessIdentity, reason: string): void {
  const halt = step.memory.halt ?? { at: step.now, reason, retries: true };
  step.commit({ kind: 'halt', subject: step.subject, halt: { ...halt, exceededLimitMs: startLimitMs(step) } });
  step.tell(`killing pid ${process.pid} to start it again`);
  step.send({ kind: 'fence', process, for: 'nothing' }, ['state']);
}

/** Pages a human, unless one knows already. */
function reportOverdue(step: Step, { process, by, since }: Starting): string {
  const why = step.view.whyNotReady();
  const lacks = `has not ${step.policy.oneShot === true ? 'finished' : 'been ready'} for ${formatSeconds(step.now - since)}`;
  const hint = step.view.role.servesStore ? '' : '; if it only needs more time, raise start.within';
  const text = textOf(
    withLastWords(
      `pid ${process.pid} is running but ${lacks}${why === undefined ? '' : ` (${why})`}${hint}`,
      step.view.lastWords(),
    ),
  );
  // An operator who has started it anew waits for the outcome of this start, so only the engine's own retry is no news.
  if (step.handedOver !== undefined && by === 'engine') {
    step.tell(text);
    return text;
  }
  if (step.open === undefined) record.detect(step, { onset: since, onsetSource: 'signal', evidence: text, patient: { process } });
  else record.endRun(step, 'failed', text);
  if (step.incident.phase.kind !== 'suspected') record.escalate(step, text);
  return text;
}

// Staying down.

/** Only exits that nobody asked for count towards a crash loop. */
export function noteGone(
  step: Step,
  process: ProcessIdentity,
  exit: ExitStatus | undefined,
  how: 'requested' | 'unexpected',
): void {
  const entry = { kind: 'gone', at: step.now, subject: step.subject, process, planned: how === 'requested' } as const;
  step.journal(exit === undefined ? entry : { ...entry, exit });
  if (how === 'unexpected' && !step.view.role.servesStore) step.emit({ kind: 'examine', end: { exit: exit ?? {} } });
  runHook(step, 'after-stop');
}

export function stayDown(step: Step, state: Down): void {
  step.enter(state);
  const owner = step.view.owner();
  if (owner !== undefined) return awaitOwner(step, state, owner);
  step.send({ kind: 'identify', for: 'down' }, ['state'], Math.min(Math.max(0, timeLeft(step, state)), LOOK_EVERY_MS));
}

/** If its time is up and something else holds it back, looking again at once would spin. */
export function lookAgain(step: Step, state: Down): void {
  const owner = step.view.owner();
  if (owner !== undefined) return awaitOwner(step, state, owner);
  const leftMs = timeLeft(step, state);
  step.send({ kind: 'identify', for: 'down' }, ['state'], leftMs > 0 ? Math.min(leftMs, LOOK_EVERY_MS) : LOOK_EVERY_MS);
}

/** An owner tells of each start, so only a step that is held back and a start that will be tried again need regular looks. */
function awaitOwner(step: Step, { kind, heldStep }: Down, { version, invocation }: OwnerReport): void {
  const mayAct = heldStep !== undefined || (kind === 'halted' && step.policy.mustRun !== undefined);
  const withinMs = invocation !== undefined ? 0 : mayAct ? LOOK_EVERY_MS : RETRY_CAP_MS;
  step.send({ kind: 'await-owner', version, withinMs }, ['state']);
}

function timeLeft({ memory, now }: Step, state: Down): Millis {
  const until = state.kind === 'parked' ? (memory.mark?.until ?? 0) : state.until;
  return until === undefined ? LOOK_EVERY_MS : until - now;
}

/** Whether the reason for which it stays down has ended. A held step is the ladder's business. */
export function isWaitOver(step: Step, { kind }: Down): boolean {
  switch (kind) {
    case 'parked':
      return !step.isPlannedDown;
    case 'retired':
      return step.view.retired() === undefined;
    case 'elsewhere':
      return step.view.elsewhere() === undefined;
    case 'finished':
      return false;
    case 'held':
    case 'halted': {
      const reasons = step.whyNot('start');
      return reasons.length === 0 || reasonOf(reasons, 'place') !== undefined;
    }
    default:
      return unreachable(kind);
  }
}

function holdBack(step: Step, reasons: readonly Reason[]): void {
  const text = describeReasons(reasons);
  if (step.isRetryOfOrder && underWay(step.incident)?.action === 'restart') {
    record.endRun(step, 'interrupted', text);
    return giveUp(step, whyOrderFailed(step, reasons));
  }
  // A first start that only waits for its turn, is no failure.
  const isFirst = !step.self.hasBeenReady && (step.open ?? step.handedOver ?? step.memory.halt) === undefined;
  const isInLine = isFirst && reasonsBut(reasons, 'dependency', 'unconfirmed').length === 0;
  step.tell(`${isInLine ? 'waits to start' : 'is down and not started'}: ${text}`);
  stayDown(step, { kind: 'held', reason: text });
}

export const whyOrderFailed = ({ view }: Step, reasons: readonly Reason[]): Wording =>
  withLastWords(say('incident.order-failed', { reason: joined(reasons) }), view.lastWords());

/** True if it runs on another host or was removed from its cluster. Then it stays down until that is over. */
export function leaveIfMisplaced(step: Step): boolean {
  const where = step.view.elsewhere();
  if (where !== undefined) {
    stayElsewhere(step, where);
    return true;
  }
  const reason = step.view.retired();
  if (reason === undefined) return false;
  if (step.state.kind !== 'retired') step.tell(`is not started: ${reason}`);
  record.expire(step, reason);
  stayDown(step, { kind: 'retired', reason });
  return true;
}

/** The incident that it was moved for goes with it. */
function stayElsewhere(step: Step, where: string): void {
  const { process } = step.memory;
  if (process !== undefined && step.view.isGone(process)) noteGone(step, process, undefined, 'requested');
  if (step.state.kind !== 'elsewhere') step.tell(`is not started here: it ${where}`);
  if (step.open !== undefined && step.open.id === step.view.movedFor()) record.handOver(step);
  else record.expire(step, `it ${where}`);
  stayDown(step, { kind: 'elsewhere', reason: where });
}

// Giving up.

/** No process came into being, for example because the program is missing, and no incident is open. */
export function retryRefusedStart(step: Step, reason: string): void {
  if (step.memory.halt !== undefined) return halt(step, step.memory.halt);
  const end = isJobThatHasFinished(step) ? whyNoRetry(step) : reasonOf(step.whyNot('restart'), 'restart-budget');
  if (step.handedOver === undefined && end === undefined) {
    spendRestart(step);
    return launchAfter(step, nextDelay(step));
  }
  const evidence = say('incident.cannot-start', { reason });
  record.detect(step, { onset: step.now, onsetSource: 'signal', evidence, patient: {} }, `${step.subject}: ${evidence.text}`);
  giveUp(step, evidence);
}

/** Leaves it to a human. It stays down until it is started by hand, or by the engine where another start may help. */
export function giveUp(step: Step, reason: Wording): void {
  step.self.waitingStep = undefined;
  halt(step, { at: step.now, reason: textOf(reason), ...codeAndValues(reason), ...(mayRetry(step) ? { retries: true } : {}) });
}

/** The halt outlasts this agent. */
export function halt(step: Step, wanted: Halt): void {
  const { reason, retries = false } = wanted;
  const why = said({ text: reason, ...wanted });
  const forbidden = retries ? whyNoRetry(step) : undefined;
  if (forbidden !== undefined) {
    const { text, ...coded } = say('incident.retries-ended', { restraint: forbidden, reason: why });
    return halt(step, { at: step.now, reason: text, ...coded });
  }
  // The halt is written before the incident says so. Without it the next agent would simply start the subject.
  if (step.memory.halt !== wanted) step.commit({ kind: 'halt', subject: step.subject, halt: wanted });
  if (wanted.isFinished === true) return stayDown(step, { kind: 'finished', reason });
  if (step.open !== undefined) record.escalate(step, why);
  stayDown(step, {
    kind: 'halted',
    reason,
    ...codeAndValues(why),
    ...(retries ? { until: step.now + nextDelay(step, RETRY_CAP_MS) } : {}),
  });
}

/** Whether starts go on after a human was paged. */
export function mayRetry(step: Step): boolean {
  const { diagnosis, runs } = step.incident;
  if (step.policy.isOwned || (diagnosis !== undefined && NEEDS_HUMAN.has(diagnosis.verdict))) return false;
  if (runs.some((run) => CHANGES_DATA.has(run.action) && !means({ text: run.detail ?? '', ...run }, 'restraint.no-quorum')))
    return false;
  return whyNoRetry(step) === undefined;
}

const isJobThatHasFinished = ({ policy, memory }: Step): boolean => policy.oneShot === true && memory.hasFinished;

/** Returns undefined if the subject's policy allows another automatic start. */
export function whyNoRetry(step: Step): Said | undefined {
  const { ladder, budget, restart } = step.policy;
  if (ladder !== undefined && !ladder.flat().includes('restart')) return say('restraint.no-restart-step');
  if (budget === undefined && restart !== 'never' && !isJobThatHasFinished(step)) return undefined;
  return reasonOf(step.whyNot('restart', {}, 'engine'), 'repair-budget', 'restart-budget');
}
