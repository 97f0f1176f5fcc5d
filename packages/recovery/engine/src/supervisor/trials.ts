// Repeats a restart that has not helped, because what the program needs may be there at a later start. A human is paged first, and
// keeps the incident meanwhile. Each decision follows an examination, so it rests on fresh evidence that the process still fails.

import type { Millis } from '@reknit/base';
import { say } from '@reknit/base/codes';
import { isAlive } from '@reknit/diagnosis';
import type { Incident } from '@reknit/model';
import { allowsTrials, type HostView, hasTriedRestart, nextTrialAt, type Reason, reasonsBut, whyNot } from '@reknit/repair';
import { processOf } from './contract.js';
import * as record from './incident-record.js';
import type { Step } from './step.js';

/** A new process that has failed this long for a confirmed outside cause has shown that the restart did not help. */
const DISPROVEN_AFTER_MS: Millis = 5000;
/** A pause that ends before the next examination does not wait for that. */
const FRESH_MS: Millis = 6000;

interface FailedTrial {
  readonly incident: Incident;
  readonly view: HostView;
  readonly dueAt: number;
}

/** It is called after each examination, and at the end of a pause. */
export function review(step: Step): void {
  const trial = failedTrial(step);
  if (trial === undefined || step.awaits(({ kind }) => kind === 'hook')) return;
  const leftMs = Math.ceil(trial.dueAt - step.now);
  if (leftMs > 0 && leftMs <= FRESH_MS) step.send({ kind: 'wait', for: 'trial' }, ['state'], leftMs);
  if (step.open !== undefined) {
    const { outsideCause: cause } = trial.view;
    const isDisproven =
      cause !== undefined && cause.goneAt === undefined && step.now - step.memory.budget.lastAt >= DISPROVEN_AFTER_MS;
    if (!isDisproven && step.now < trial.dueAt) return;
    record.endRun(step, 'failed', step.view.whyNotReady() ?? 'it is not ready');
    record.escalate(step, say('restraint.next-trial'));
  }
  if (whyTrialWaits(step)?.length !== 0) return;
  if (step.hasHook('check'))
    step.send({ kind: 'hook', hook: 'check', for: 'trial', incident: step.incident }, ['state', 'phase']);
  else checked(step, undefined);
}

/** @param failure why its `check` command has failed */
export function checked(step: Step, failure: string | undefined): void {
  const process = processOf(step.state);
  if (process === undefined || whyTrialWaits(step)?.length !== 0) return;
  const obstacle = failure ?? step.view.whyNotStartable();
  if (obstacle !== undefined) {
    const { id } = step.incident;
    step.self.refusedTrials = { incident: id, count: refusedTrials(step).count + 1, lastAt: step.now };
    return step.tell(`is not restarted as a trial: ${obstacle}`);
  }
  step.tell(`still fails: restarting pid ${process.pid} as another trial`);
  step.enter({ kind: 'stopping', process, next: 'go-on' });
  step.send({ kind: 'stop', process, for: 'step' }, ['state']);
}

/** Returns undefined unless its restart is being repeated. An empty result means that the next one is due. It has no effects. */
export function whyTrialWaits(step: Step): readonly Reason[] | undefined {
  const trial = failedTrial(step);
  if (trial === undefined || step.open !== undefined) return undefined;
  const { subject, policy, now } = step;
  const { incident, view, dueAt } = trial;
  // The process answers, so the brakes apply even if it has never been ready.
  const all = whyNot('restart', { subject, asker: 'engine', incident, view: { ...view, condition: 'serving' } });
  const reasons = policy.budget === undefined ? reasonsBut(all, 'restart-budget') : all;
  if (reasons.length > 0 || now >= dueAt) return reasons;
  return [{ kind: 'back-off', ...say('restraint.next-trial'), until: dueAt, next: `reknit why ${subject}` }];
}

function failedTrial(step: Step): FailedTrial | undefined {
  const { state, memory } = step;
  const incident = step.open ?? step.handedOver;
  if (incident === undefined || !mayRepeat(step, incident) || !stillFails(step, incident)) return undefined;
  const view = step.view.hostView(state, memory);
  const refused = refusedTrials(step);
  const lastAt = Math.max(memory.budget.lastAt, refused.lastAt, incident.runs.at(-1)?.startedAt ?? 0);
  const startMs = state.kind === 'starting' ? (step.policy.startWithinMs ?? 2 * memory.slowestStartMs) : undefined;
  return { incident, view, dueAt: nextTrialAt(view, { restarts: memory.budget.restarts + refused.count, lastAt }, startMs) };
}

/** A declared ladder ends where it says, an approval is for one restart, and an order keeps its start limit. */
function mayRepeat({ policy, state, view }: Step, incident: Incident): boolean {
  const { phase, approval, request } = incident;
  const isDeclared = policy.ladder !== undefined || policy.restart === 'never' || policy.oneShot || policy.isOwned;
  if (!allowsTrials(policy) || view.role.servesStore || isDeclared || approval !== undefined || !hasTriedRestart(incident))
    return false;
  if (state.kind === 'living') return state.isUnwell && phase.kind === 'escalated';
  return state.kind === 'starting' && (phase.kind === 'escalated' || (phase.kind === 'recovering' && request === undefined));
}

/** A process that is merely not ready may still be starting. After a crash it may also answer with errors while it recovers its data. */
function stillFails({ state, view }: Step, { diagnosis }: Incident): boolean {
  const { findings, outsideCause } = view.examined(state);
  if (outsideCause !== undefined) return true;
  if (findings === undefined) return false;
  const wasIll = diagnosis !== undefined && isAlive(diagnosis.facts) && diagnosis.facts.silence === undefined;
  const blamesOutside = findings.rootCause?.restartCures === false;
  if (findings.answersBadly) return wasIll || blamesOutside || state.kind === 'living';
  // It may retry its login for ever before it listens.
  const complains = blamesOutside && findings.rootCause.evidence.some(({ source }) => source === 'log');
  return complains && (wasIll || findings.hasNewSettings === true);
}

const refusedTrials = ({ self, incident }: Step): { readonly count: number; readonly lastAt: number } =>
  self.refusedTrials?.incident === incident.id ? self.refusedTrials : { count: 0, lastAt: 0 };
