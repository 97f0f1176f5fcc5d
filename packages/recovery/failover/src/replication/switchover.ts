// Hands the role over without loss: the primary ends its writes, the successor gets its final position, and then it is released.
// An operator asks for that, or the primary does so itself when it cannot take writes or keeps failing (outages.ts).
//
// Every planned change of primary comes through here. It is refused if it would lose what does not replicate, unless it accepts that.

import type { Millis } from '@reknit/base';
import { type Message, say } from '@reknit/base/codes';
import type { Observation } from '@reknit/model';
import { formatBytes } from '@reknit/model';
import type { Outcome, Results, SwitchoverRequest } from './contract.js';
import { FRESH_INSPECTION_MS, inspectionOf, isFreshlyInspected } from './inspection.js';
import { departureOf } from './outages.js';
import { DISPLACED } from './own-copy.js';
import { lagBehind, recentFailovers } from './record.js';
import type { Resignation, Term } from './state.js';
import { mayBePrimary, type Step } from './step.js';
import { describeUnfit, successors } from './synchronous.js';
import { dropTerm, endTerm } from './term.js';
import { confirmedSwitchover, lostByChange, refusalOfLoss } from './unreplicated.js';

/** Writes wait for this long for a successor to catch up. */
const CATCH_UP_MS: Millis = 4000;
const SUCCESSOR_LAG_BYTES_MAX = 64_000_000;
/** A disk that is full for a moment is no reason to change the primary. */
const FAULT_LASTS_MS: Millis = 2000;
/** Each attempt to hand over interrupts the clients. */
const HAND_OVER_AGAIN_MS: Millis = 30_000;
/** A request that accepts the loss waits only this long for a new list of it. */
const INSPECTION_MS: Millis = 1000;
/** The synchronous replica is preferred unless it has more than this left to replay. */
const PREFERRED_LAG_BYTES_MAX = 16_000_000;

/** Returns true while a hand-over is under way. */
export function handOver(step: Step, term: Term, current: Observation): boolean {
  if (term.handOver === undefined) consider(step, term, current);
  if (term.handOver === undefined) return false;
  const { resignation, drained } = term.handOver;
  step.hurry();
  if (drained === undefined) step.call({ kind: 'drain' });
  else if (current.role === 'replica' && current.upstream === undefined && current.staysReadOnly === true)
    dropTerm(step, term, { ...resignation, last: { position: drained.position }, isFinal: true });
  else if (step.now - drained.at > CATCH_UP_MS)
    cancel(step, term, step.self.failure?.text ?? `${step.label(resignation.to ?? '')} did not catch up in time`);
  else if (lagBehind(drained, step.freshObservation(resignation.to ?? '')?.position) === 0) step.call({ kind: 'detach' });
  return true;
}

function consider(step: Step, term: Term, current: Observation): void {
  const { self, view, now } = step;
  const requests = [self.request, ...step.others.map(({ name }) => step.freshReport(name)?.request)];
  const request = requests.find((each) => each?.epoch === term.record.epoch && !self.answered.has(each.id));
  for (const { name } of step.promotable) {
    const inspection = step.freshReport(name)?.inspection;
    if (inspection !== undefined) term.inspections.set(name, inspection);
  }
  if (request?.id !== term.requested?.id) {
    term.requested = request && { id: request.id, at: now };
    if (request !== undefined) self.inspectionAskedAt = now;
  }
  if (request !== undefined) return answer(step, term, current, request);
  if (whyNoAutomaticFailover(step, term) !== undefined) return;
  if (term.faultSince === undefined) return depart(step, term, current);
  if (now - term.faultSince < FAULT_LASTS_MS) return;
  const successor = successorOf(step, term, current, undefined);
  const text = `${step.label(view.self.name)} cannot take writes: ${current.fault ?? DISPLACED}`;
  if ('to' in successor && step.freshReport(successor.to)?.restraint === undefined)
    begin(step, term, { cause: 'fault', text, to: successor.to }, { acceptsLoss: true });
}

/** An attempt interrupts the clients, so only a further failure earns another one. */
function depart(step: Step, term: Term, current: Observation): void {
  const { key, text = '', to: steady = [] } = departureOf(step, term.record) ?? {};
  const to = key === term.departure ? undefined : steady.find((name) => 'to' in successorOf(step, term, current, name));
  if (to === undefined) return;
  term.departure = key;
  begin(step, term, { cause: 'switchover', text, to, by: 'Reknit', isPlanned: true }, {});
}

function answer(step: Step, term: Term, current: Observation, request: SwitchoverRequest): void {
  const { id, to, by, acceptsLoss = false } = request;
  const { self, view, now } = step;
  const mayWait = now - (term.requested?.at ?? now) < (acceptsLoss ? INSPECTION_MS : FRESH_INSPECTION_MS);
  const successor = view.restraint?.kind === 'off' ? { why: view.restraint.text } : successorOf(step, term, current, to);
  const refuse = (text: string): void => {
    self.answered.add(id);
    self.refusal = { id, text };
  };
  if ('why' in successor) {
    const isEarly = !isFreshlyInspected(self) && now - (term.requested?.at ?? now) < INSPECTION_MS;
    return isEarly ? undefined : refuse(successor.why);
  }
  const doubt = whyUninspected(step, successor.to);
  if (doubt !== undefined && mayWait) return;
  const lost = lostTo(step, successor.to);
  if (!acceptsLoss && lost.length > 0) return refuse(refusalOfLoss(view.component, lost, to));
  if (!acceptsLoss && doubt !== undefined)
    return refuse(
      `it is unknown what would be lost, because ${doubt}; to go on, run  ${confirmedSwitchover(view.component, to)}`,
    );
  self.answered.add(id);
  begin(
    step,
    term,
    { cause: 'switchover', text: `${by} asked for a switchover`, to: successor.to, by, isPlanned: true },
    request,
  );
}

const lostTo = (step: Step, name: string): readonly string[] =>
  lostByChange(inspectionOf(step), [step.freshReport(name)?.inspection]);

function whyUninspected(step: Step, successor: string): string | undefined {
  const { self } = step;
  if (!isFreshlyInspected(self)) return `the primary cannot be inspected (${self.inspected?.failure ?? 'it does not answer'})`;
  const isUnseen = inspectionOf(step) !== undefined && step.freshReport(successor)?.inspection === undefined;
  return isUnseen ? `${step.label(successor)} has not been inspected` : undefined;
}

function begin(
  step: Step,
  term: Term,
  resignation: Resignation,
  { id, acceptsLoss = false }: Partial<Pick<SwitchoverRequest, 'id' | 'acceptsLoss'>>,
): void {
  term.handOver = { resignation, id, acceptsLoss };
  step.self.failure = undefined;
  step.tell(`hands over to ${step.label(resignation.to ?? '')}: ${resignation.text}`);
  for (const text of lostTo(step, resignation.to ?? '')) step.tell(`the next primary will not have ${text}`);
}

/** Returns why no other instance would be promoted without an operator. */
export function whyNoAutomaticFailover({ view }: Step, { record }: Term): Message | undefined {
  const count = recentFailovers(record, view.wall).length;
  return view.restraint
    ? say('failover.restrained', { reason: view.restraint })
    : count >= view.settings.failoversMax
      ? spentBudget(count)
      : undefined;
}

export const spentBudget = (count: number): Message => say('failover.budget-spent', { count });

function successorOf(
  step: Step,
  term: Term,
  current: Observation,
  wanted: string | undefined,
): { readonly to: string } | { readonly why: string } {
  if (wanted === step.name) return { why: `${step.label(wanted)} is the primary already` };
  if (wanted === undefined ? step.others.length > 0 && step.promotable.length === 0 : !mayBePrimary(step.view.settings, wanted))
    return { why: `${wanted === undefined ? 'every replica' : step.label(wanted)} is listed in replication.neverPromote` };
  if (term.hasLostStore || term.lease === undefined)
    return { why: 'the store does not answer, so no other instance could be promoted' };
  const all = successors(step, term, current).filter(
    ({ name }) => (wanted ?? name) === name && step.freshReport(name)?.restraint?.kind !== 'off',
  );
  const ready = all.filter(({ isBlocked, replayLag }) => !isBlocked && replayLag <= PREFERRED_LAG_BYTES_MAX);
  const best = ready.find(({ name }) => term.record.synchronous.some((copy) => copy.name === name)) ?? all[0];
  if (best === undefined)
    return {
      why:
        describeUnfit(step, current, wanted) ??
        (wanted === undefined
          ? 'no replica streams from the primary'
          : `${step.label(wanted)} does not stream from the primary, or cannot be promoted`),
    };
  return best.replayLag > SUCCESSOR_LAG_BYTES_MAX
    ? { why: `${step.label(best.name)} is ${formatBytes(best.replayLag)} behind` }
    : { to: best.name };
}

export function drained(step: Step, term: Term, outcome: Outcome<Results['drain']>): void {
  const { handOver } = term;
  if (handOver === undefined) return;
  const { resignation } = handOver;
  if ('error' in outcome) cancel(step, term, `the primary could not end its writes: ${outcome.error}`);
  else if (outcome.result === 'by-stopping') endTerm(step, term, 'stop', resignation);
  else handOver.drained = { position: outcome.result, at: step.now };
}

/** Even a primary that cannot take writes goes on, because it may hold some that no replica has. */
function cancel(step: Step, term: Term, why: string): void {
  const { resignation, id } = term.handOver ?? {};
  if (resignation?.cause === 'fault') term.faultSince = step.now + HAND_OVER_AGAIN_MS;
  if (id !== undefined) step.self.refusal = { id, text: why };
  step.tell(`stays the primary: ${why}`);
  step.self.failure = undefined;
  term.handOver = undefined;
  term.isPromoted = false;
}
