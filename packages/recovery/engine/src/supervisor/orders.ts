// An operator's restart, reload, repair or replace. It is recorded and verified like the engine's own repairs, and refused where it
// would cost the majority, where the declared `check` fails, where it could not be started again, or where the engine is at work already.

import { say } from '@reknit/base/codes';
import { stateOfPhase } from '@reknit/health';
import type { Action, HookOutcome } from '@reknit/model';
import { FULL_BUDGET, sameProcess } from '@reknit/model';
import { describeReasons, type Intent, planFor, reasonOf, reasonsBut, whyNot } from '@reknit/repair';
import type { ProcessIdentity } from '@reknit/runtime';
import { discardsData, type Pending, patientOf, processOf, type RepairOrder, type Results, type State } from './contract.js';
import { knownLoss } from './gate.js';
import * as record from './incident-record.js';
import { withMove } from './ladder-position.js';
import { stopForRestart } from './lifecycle.js';
import * as repair from './repair.js';
import { launch, whyHookFailed } from './starts.js';
import type { Step } from './step.js';
import { voidMark } from './stops.js';

const CANNOT = {
  repair: 'it has no data that could be rebuilt from its peers',
  replace: 'there is no spare for it, and no other port or host that it may run on',
  reload: 'nothing is declared under reload: for it',
} as const;

/** The outcome of these states would overtake an order. */
const IN_PASSING: ReadonlySet<State['kind']> = new Set<State['kind']>(['new', 'looking', 'diagnosing', 'launching']);
const STARTABLE: ReadonlySet<State['kind']> = new Set<State['kind']>(['waiting', 'parked', 'held', 'halted', 'finished']);

/** An order passes the check, then the other voters or the guard, then `whyNot`. Each waits for its answer whatever the subject does meanwhile. */
export function receive(step: Step, pending: Pending<RepairOrder>): void {
  const needsCheck = step.state.kind === 'living' && step.hasHook('check') && step.view.silence() === undefined;
  // A check is not run for an order that is refused anyhow.
  if (!needsCheck || whyRefused(step, pending.order, undefined) !== undefined) return askVoters(step, pending);
  step.send({ kind: 'hook', hook: 'check', for: 'order', incident: step.open, ...pending }, []);
}

export function checked(step: Step, { request, order }: Pending<RepairOrder>, outcome: HookOutcome): void {
  if (outcome.ok) return askVoters(step, { request, order });
  step.respond(request, { kind: 'refused', reason: `${refusalOf(step, order)}: ${whyHookFailed('check', outcome)}` });
}

function askVoters(step: Step, pending: Pending<RepairOrder>): void {
  const isRisky = step.state.kind === 'living' || discardsData(pending.order.kind);
  if (pending.order.force || !isRisky) return admit(step, pending, undefined);
  if (step.policy.voters !== true) return askGuard(step, pending);
  step.send({ kind: 'ask-voters', ...pending }, []);
}

/** Any other order passes the guard when its plan comes to the stop. */
function askGuard(step: Step, pending: Pending<RepairOrder>): void {
  const { order } = pending;
  const process = step.state.kind === 'living' && order.kind === 'restart' ? processOf(step.state) : undefined;
  const stop = process && (order.stop ?? step.view.guardedStop());
  if (process === undefined || stop === undefined || whyRefused(step, order, undefined) !== undefined)
    return admit(step, pending, undefined);
  step.send({ kind: 'guard', stop: { ...stop, heedsProxies: true }, for: 'order', process, ...pending }, []);
}

/** The order must not start what an operator has stopped meanwhile. */
export function guarded(
  step: Step,
  { request, order, process }: Pending<RepairOrder> & { readonly process: ProcessIdentity },
  objection: Results['guard'],
): void {
  const { subject, state } = step;
  if (state.kind !== 'living' || !sameProcess(state.boot.process, process)) {
    const reason = `${refusalOf(step, order)}: it has stopped meanwhile, or is stopping; see  reknit why ${subject}`;
    return step.respond(request, { kind: 'refused', reason });
  }
  if (objection === undefined) admit(step, { request, order }, undefined);
  else step.respond(request, { kind: 'held', objection });
}

/** @param risk what asking the other voters has shown */
export function admit(step: Step, { request, order }: Pending<RepairOrder>, risk: Results['ask-voters']): void {
  const reason = whyRefused(step, order, risk);
  if (reason !== undefined) return step.respond(request, { kind: 'refused', reason });
  const action = actionFor(step, order);
  if (order.holdsDependants === true && step.memory.hasFinished)
    step.journal({ kind: 'halt', subject: step.subject, halt: step.memory.halt ?? null, hasFinished: false });
  if (action === 'restart') (step.view.driverCan('restart') ? restartThroughOwner : restart)(step, order.by);
  else if (action !== undefined) mend(step, order, action);
  step.respond(request, { kind: 'accepted', incident: step.incident });
}

/** A subject that has no data of its own, and so no spare, is replaced by itself in another place. */
function actionFor({ view, open }: Step, { kind }: RepairOrder): Action | undefined {
  if (kind === 'restart') return kind;
  if (kind === 'reload') return view.driverCan('reload') ? kind : undefined;
  if (kind === 'repair') return view.driverCan('rebuild') ? 'rebuild' : undefined;
  if (view.driverCan('replace')) return 'replace';
  return view.driverCan('relocate') || view.canMove(open?.id, 'operator') ? 'relocate' : undefined;
}

const refusalOf = ({ subject }: Step, { kind }: RepairOrder): string =>
  kind === 'restart' ? `${subject} is not restarted` : `no ${kind} of ${subject}`;

function whyRefused(step: Step, order: RepairOrder, risk: Results['ask-voters']): string | undefined {
  const { subject, state, view } = step;
  const action = actionFor(step, order);
  const intent: Intent = action === 'restart' && processOf(state) === undefined ? 'start' : (action ?? 'replace');
  // An order overtakes the open incident, so the reasons that hold that one back do not count.
  const asker = order.force ? 'operator-with-force' : 'operator';
  // A stopped instance of a database gets no data, so its start is accepted without them and then waits for the copy.
  const lifted = state.kind === 'parked' && step.policy.replication !== undefined ? { unconfirmed: undefined } : {};
  const found = typeof risk === 'string' ? { majorityRisk: risk } : { loss: risk };
  const reasons = whyNot(intent, { subject, asker, view: { ...view.hostView(state, step.memory), ...found, ...lifted } });
  const majority = reasonOf(reasons, 'majority');
  // The text about the majority names the command itself.
  if (majority !== undefined) return describeReasons([majority, ...reasonsBut(reasons, 'majority')]);
  if (reasons.length > 0) return `${refusalOf(step, order)}: ${describeReasons(reasons)}`;
  const obstacle = order.force || action === undefined ? undefined : repair.whyNoSuccessor(step, action);
  if (obstacle !== undefined) return `${refusalOf(step, order)}: ${obstacle}`;
  if (order.kind === 'restart') return whyNotRestartedNow(step);
  if (action !== undefined) return whyNotMendedNow(step, order);
  const name = step.view.role.condition === 'member' ? step.subject : step.view.policy.group;
  const cure = order.kind === 'reload' ? `, so use  reknit restart ${name}  instead` : '';
  return `${refusalOf(step, order)}: ${CANNOT[order.kind]}${cure}`;
}

function whyNotRestartedNow({ subject, state, open }: Step): string | undefined {
  if (processOf(state) === undefined || state.kind === 'fencing')
    return STARTABLE.has(state.kind) ? undefined : `${subject} is being started already`;
  if (open === undefined || ['suspected', 'awaiting-approval', 'planned'].includes(open.phase.kind)) return undefined;
  return `${subject} is under repair already (incident ${open.id}, ${open.phase.kind}): follow it with  reknit incident ${open.id}`;
}

function whyNotMendedNow(step: Step, order: RepairOrder): string | undefined {
  const { subject, state, open } = step;
  if (IN_PASSING.has(state.kind)) return `${refusalOf(step, order)} at this moment: ask again in a few seconds`;
  // A repair that would lose data waits for just such an order.
  const isAtWork = (open?.phase.kind === 'recovering' || open?.phase.kind === 'verifying') && knownLoss(step) === undefined;
  if (isAtWork || state.kind === 'fencing' || state.kind === 'stopping')
    return `${subject} is under repair already (incident ${open?.id}): follow it with  reknit incident ${open?.id}`;
  if (order.kind !== 'reload' || state.kind === 'living') return undefined;
  return `${refusalOf(step, order)}: it is ${stateOfPhase(state.kind)}, and reads its configuration at its next start`;
}

function restart(step: Step, by: string): void {
  const { subject, policy } = step;
  const process = processOf(step.state);
  if (process === undefined) return startNow(step, by);
  if (step.open !== undefined) record.expire(step, `superseded by a restart that ${by} asked for`);
  const plan = planFor({ subject, policy, ladder: [['stop', 'restart']] });
  record.request(step, { action: 'restart', by }, patientOf({ process, boot: step.memory.boot }), plan);
  if (step.isPlannedDown) voidMark(step);
  if (step.memory.halt !== undefined) step.journal({ kind: 'halt', subject, halt: null });
  step.journal({ kind: 'budget', subject, budget: FULL_BUDGET });
  stopForRestart(step, process);
}

function restartThroughOwner(step: Step, by: string): void {
  const { subject, policy } = step;
  const process = processOf(step.state);
  record.expire(step, `superseded by a restart that ${by} asked for`);
  record.request(step, { action: 'restart', by }, patientOf({ process }), planFor({ subject, policy, ladder: [['restart']] }));
  step.journal({ kind: 'halt', subject, halt: null });
  step.journal({ kind: 'sound', at: step.now, subject });
  if (process === undefined) step.enter({ kind: 'acting' });
  repair.order(step, record.beginRun(step, { step: 0, action: 'restart', process }));
}

/** It is down. If an incident is open or waits for a human, that one becomes the record of the order. */
function startNow(step: Step, by: string): void {
  const { subject, policy } = step;
  if ((step.open ?? step.handedOver) === undefined)
    record.request(step, { action: 'restart', by }, {}, planFor({ subject, policy, ladder: [['restart']] }));
  voidMark(step);
  step.journal({ kind: 'halt', subject, halt: null });
  step.journal({ kind: 'sound', at: step.now, subject });
  step.self.isOperatorWaiting = true;
  step.tell(`restart asked for by ${by}: starting it`);
  const { phase, plan } = step.incident;
  if (phase.kind === 'planned' || phase.kind === 'awaiting-approval') {
    const index = Math.max(0, plan?.steps.findIndex(({ action }) => action === 'restart') ?? 0);
    record.beginRun(step, { step: index, action: 'restart' });
  }
  launch(step, { by: 'operator', asker: 'operator' });
}

/**
 * An order to discard a voter's data needs a quorum, which may need this very voter. So if it is down and no quorum answers, the order ends,
 * and it is started with the data that it has. Returns false in any other case.
 */
export function startForQuorum(step: Step, controllerEpoch: Results['epoch']): boolean {
  const { request } = step.incident;
  const isDownVoter = step.policy.voters === true && processOf(step.state) === undefined && step.view.retired() === undefined;
  if (controllerEpoch !== 'no-quorum' || !isDownVoter || request === undefined || !discardsData(request.action)) return false;
  step.self.waitingStep = undefined;
  record.expire(step, say('restraint.started-for-quorum', { subject: step.subject }));
  startNow(step, request.by);
  return true;
}

function mend(step: Step, { kind, by }: RepairOrder, action: Action): void {
  const { subject, policy } = step;
  if (step.open !== undefined) record.expire(step, `superseded by a ${kind} that ${by} asked for`);
  if (step.isPlannedDown) voidMark(step);
  step.journal({ kind: 'halt', subject, halt: null });
  const plan = planFor({ subject, policy, ladder: withMove(step, [[action], ['page']]) });
  record.request(step, { action: kind, by }, patientOf(step.memory), plan);
  repair.goOn(step);
}
