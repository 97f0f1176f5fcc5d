// The state machine of one subject: inputs in, effects out. It has no clock, no driver and no callbacks, and it never waits. This
// file routes each input to its decision; the decisions stand in supervisor/, and the transcripts in test/golden show them at work.
//
// The contract with the executor:
//  1. There is one input at a time, and its effects are carried out in order.
//  2. Records come before changes: the intent before `start`, the step before `stop`, `fence` and `act`, the incident before the
//     exit that it is about, the page before `escalated`. The journal is synced before each change.
//  3. The supervisor lists the commands that it awaits. `step` drops answers to others, and notices about other processes. Nothing
//     else checks whether an answer is late.
//  4. The executor watches the process that the state names, and cancels the commands that are no longer awaited.
//  5. The journal holds facts, not states. The next agent can go on from any prefix of a step's effects: it finds a started process
//     by its token, repeats a stop for the same process only, and sends a driver the same order again.

import { assert, unreachable } from '@reknit/base';
import type { HeldRepair } from '@reknit/health';
import { type Incident, sameProcess } from '@reknit/model';
import type { Reason } from '@reknit/repair';
import type { ProcessIdentity } from '@reknit/runtime';
import * as approvals from './supervisor/approvals.js';
import {
  type Answered,
  type Effect,
  type Input,
  type OperatorOrder,
  processOf,
  type State,
  type SubjectView,
} from './supervisor/contract.js';
import * as actions from './supervisor/driver-actions.js';
import * as gate from './supervisor/gate.js';
import * as health from './supervisor/health.js';
import { isAfterStop } from './supervisor/hooks.js';
import * as record from './supervisor/incident-record.js';
import * as lifecycle from './supervisor/lifecycle.js';
import * as orders from './supervisor/orders.js';
import * as owned from './supervisor/owned.js';
import * as relocation from './supervisor/relocation.js';
import * as repair from './supervisor/repair.js';
import * as starts from './supervisor/starts.js';
import { handedOverOf, openOf, Step, type SupervisorState } from './supervisor/step.js';
import * as stops from './supervisor/stops.js';
import * as trials from './supervisor/trials.js';

export class Supervisor {
  readonly subject: string;
  readonly #self: SupervisorState = {
    state: { kind: 'new' },
    incident: undefined,
    awaited: new Map(),
    lastId: 0,
    restarts: 0,
    hasBeenReady: false,
    refusal: undefined,
    isOperatorWaiting: false,
    resumedStart: undefined,
    waitingStep: undefined,
    foreseen: undefined,
  };

  constructor(subject: string) {
    this.subject = subject;
  }

  step(input: Input, view: SubjectView): readonly Effect[] {
    if (this.#isLate(input)) return [];
    const step = new Step(this.subject, this.#self, view);
    decide(step, input);
    return step.effects;
  }

  #isLate(input: Input): boolean {
    if ('id' in input) return !this.awaits(input.id);
    if ('process' in input) return !sameProcess(input.process, processOf(this.state));
    return this.state.kind === 'released' && input.kind !== 'order';
  }

  awaits(id: number): boolean {
    return this.#self.awaited.has(id);
  }

  get state(): State {
    return this.#self.state;
  }

  get incident(): Incident | undefined {
    return openOf(this.#self);
  }

  /** The incident that waits for a human. */
  get handedOver(): Incident | undefined {
    return handedOverOf(this.#self);
  }

  /** It is undefined unless a step of the open incident waits, for other reasons than a person's choice. */
  get heldRepair(): HeldRepair | undefined {
    const { waitingStep } = this.#self;
    return waitingStep?.incident === this.incident?.id ? waitingStep?.hold : undefined;
  }

  /** Its restart is only offered, because a caller may be failing for it. An agent that has just started goes by the diagnosis. */
  get isRestartOffered(): boolean {
    const { waitingStep } = this.#self;
    if (waitingStep?.incident === this.incident?.id) return waitingStep?.isOffer === true;
    return this.incident?.diagnosis?.facts.complaint?.link === 'weak';
  }

  get refusal(): string | undefined {
    return this.#self.refusal;
  }

  get process(): ProcessIdentity | undefined {
    return processOf(this.state);
  }

  get hasBeenReady(): boolean {
    return this.#self.hasBeenReady;
  }

  get restarts(): number {
    return this.#self.restarts;
  }

  /** No process of it lives, and the hook that follows its end has run. */
  get hasEnded(): boolean {
    return processOf(this.state) === undefined && ![...this.#self.awaited.values()].some(({ command }) => isAfterStop(command));
  }

  /** Its owner has been asked for a restart, and has not answered yet. */
  get awaitsRestart(): boolean {
    return [...this.#self.awaited.values()].some(({ command }) => owned.isRestart(command));
  }

  /** The result is empty when it is this subject's turn in an orderly stop. */
  whyNotStopped(view: SubjectView): readonly Reason[] {
    return new Step(this.subject, this.#self, view).whyNot('shut-down');
  }

  /** Returns the reasons that hold back the engine's next action on it at this moment. It changes nothing. */
  heldBy(view: SubjectView): readonly Reason[] {
    const step = new Step(this.subject, this.#self, view);
    const { kind } = this.state;
    if (kind === 'stopping') return this.whyNotStopped(view);
    const ofStep = kind === 'living' || kind === 'held' || kind === 'acting' ? gate.whyStepWaits(step) : undefined;
    if (view.policy.isOwned) return ofStep ?? [];
    return (
      ofStep ??
      (kind === 'held' || kind === 'halted' || kind === 'waiting' ? step.whyNot('start') : (trials.whyTrialWaits(step) ?? []))
    );
  }
}

type LifeCycle = Pick<typeof lifecycle, 'begin' | 'exited' | 'investigated'>;

const STARTED_BY_ENGINE: LifeCycle = { begin: lifecycle.begin, exited: lifecycle.exited, investigated: lifecycle.investigated };
const STARTED_BY_OWNER: LifeCycle = { begin: owned.begin, exited: owned.exited, investigated: owned.diagnosed };

const lifeCycleOf = ({ policy }: Step): LifeCycle => (policy.isOwned ? STARTED_BY_OWNER : STARTED_BY_ENGINE);

function decide(step: Step, input: Input): void {
  switch (input.kind) {
    case 'begin':
      return lifeCycleOf(step).begin(step, input.incident);
    case 'exit':
      return lifeCycleOf(step).exited(step, input.process, input.end);
    case 'health':
      return health.judged(step, stateOf(step, 'living'), input.judgement);
    case 'answer': {
      const { command } = step.self.awaited.get(input.id)!;
      step.self.awaited.delete(input.id);
      // The executor answers each kind of command with the result that `Results` names for it.
      return answered(step, { ...command, result: input.result } as Answered);
    }
    case 'progress':
      return record.reading(step, input.check, input.answer);
    case 'observed':
      return record.observed(step, input.incident, input.facts);
    case 'traced':
      return record.traced(step, input.incident, input.cause);
    case 'examined':
      record.examined(step, input.incident, input.examination);
      return trials.review(step);
    case 'order':
      return ordered(step, input.request, input.order);
    case 'announce-stop':
      return stops.announceStop(step, input.mark);
    case 'arrive':
      return relocation.arrive(step, input.incident);
    case 'leave':
      return relocation.leave(step, input.reason, input.how);
    case 'further':
      return record.heedFurther(step, input.incident);
    case 'forget':
      record.expire(step, 'it is no longer declared');
      stops.noteEndBeforeNotice(step);
      stops.voidMark(step);
      step.journal({ kind: 'sound', at: step.now, subject: step.subject });
      return release(step);
    case 'release':
      return release(step);
    default:
      return unreachable(input);
  }
}

function answered(step: Step, answer: Answered): void {
  switch (answer.kind) {
    case 'search':
      return lifecycle.searched(step, answer.result);
    case 'investigate':
      return investigated(step, answer);
    case 'identify':
      return identified(step, answer);
    case 'start':
      if ('refusal' in answer.result) return lifecycle.startRefused(step, answer.result.refusal);
      return starts.started(step, stateOf(step, 'launching'), answer.result.process);
    case 'stop':
    case 'fence':
    case 'evict':
      return stops.stopAnswered(step, answer);
    case 'verify':
      return repair.verified(step, stateOf(step, 'living'), answer.result);
    case 'await-owner':
      return owned.follow(step);
    case 'await-service':
      return record.served(step);
    case 'epoch':
      if (orders.startForQuorum(step, answer.result)) return;
      return repair.controllerEpochRead(step, answer.move, answer.result);
    case 'find':
      return actions.lookedBeforeAction(step, answer);
    case 'act':
      return (answer.run.action === 'restart' ? owned.restarted : actions.acted)(step, answer.run, answer.result);
    case 'foresee':
      gate.costForeseen(step, answer.action, answer.result);
      return answer.for === 'approval' ? approvals.investigate(step, answer) : undefined;
    case 'ask-voters':
      return orders.admit(step, answer, answer.result);
    case 'guard':
      return answer.for === 'order' ? orders.guarded(step, answer, answer.result) : repair.guarded(step, answer, answer.result);
    case 'hook':
      return hookEnded(step, answer);
    case 'wait':
      if ('run' in answer) return actions.tryAgain(step, answer.run, answer.for, answer.detail);
      if (answer.for === 'trial') return trials.review(step);
      if (answer.for === 'held-order') return repair.goOn(step);
      return answer.for === 'back-off' ? starts.launch(step) : repair.verify(step, stateOf(step, 'living').boot, 'operator');
    default:
      return unreachable(answer);
  }
}

function investigated(step: Step, answer: Answered<'investigate'>): void {
  const diagnosis = answer.result;
  switch (answer.for) {
    case 'exit':
      return lifeCycleOf(step).investigated(step, diagnosis);
    case 'health':
      return health.diagnosed(step, stateOf(step, 'living'), answer.silence, diagnosis);
    case 'restart':
      return repair.diagnosedBeforeRestart(step, answer.step, diagnosis);
    case 'failed-retry':
      return lifecycle.diagnosedAfterRetry(step, answer.opening, diagnosis);
    case 'failed-verification':
      return repair.diagnosedAfterVerification(step, answer.reason, diagnosis);
    case 'planned-stop':
      return step.tell(`${answer.text}: ${diagnosis.verdict}, nothing done`);
    case 'approval':
      return step.respond(answer.request, approvals.approve(step, answer.order, diagnosis));
    default:
      return unreachable(answer);
  }
}

function identified(step: Step, answer: Answered<'identify'>): void {
  switch (answer.for) {
    case 'before-start':
    case 'start':
      return starts.portChecked(step, stateOf(step, 'launching'), answer.for, answer.result);
    case 'ready': {
      const starting = stateOf(step, 'starting');
      const boot = starts.readyBoot(step, starting, answer.result);
      return boot === undefined ? undefined : lifecycle.ready(step, boot, starting.by);
    }
    case 'diagnosis':
      return lifecycle.diagnosed(step, answer.diagnosis, answer.result);
    case 'down':
      assert('reason' in step.state, 'only a subject that stays down is looked at', () => step.state);
      return lifecycle.lookedAt(step, step.state, answer.result);
    default:
      return unreachable(answer);
  }
}

function hookEnded(step: Step, answer: Answered<'hook'>): void {
  const failure = answer.result.ok ? undefined : starts.whyHookFailed(answer.hook, answer.result);
  if (answer.hook === 'check') {
    if (answer.for === 'order') return orders.checked(step, answer, answer.result);
    if (answer.for === 'trial') return trials.checked(step, failure);
    if (failure !== undefined) return repair.fail(step, answer.move, failure);
    return repair.beginUnlessHeld(step, answer.move, answer.diagnosis, 'passed');
  }
  if (answer.hook === 'before-start')
    return failure === undefined
      ? step.send({ kind: 'identify', for: 'start' }, ['state'])
      : lifecycle.startRefused(step, failure);
  if (failure !== undefined) step.tell(failure);
  if (answer.hook === 'after-stop' && step.state.kind === 'launching') starts.prepare(step);
}

function ordered(step: Step, request: number, order: OperatorOrder): void {
  if (order.kind === 'stop') return stops.stopAsPlanned(step, order.mark, request);
  if (step.state.kind === 'released') return step.respond(request, { kind: 'refused', reason: whyReleased(step) });
  if (order.kind === 'approve') return approvals.receive(step, { request, order });
  if (order.kind === 'reject') return step.respond(request, approvals.reject(step, order.id, order.answering, order.reason));
  if (order.kind === 'acknowledge') return step.respond(request, approvals.acknowledge(step, order.id, order.by));
  orders.receive(step, { request, order });
}

/** An operator who ordered a stop still gets its outcome. */
function release(step: Step): void {
  step.drop(({ command }) => !(command.kind === 'stop' && command.for === 'order'), whyReleased(step));
  step.enter({ kind: 'released' });
}

const whyReleased = ({ subject }: Step): string => `this agent no longer supervises ${subject}: see  reknit status`;

/** An answer that is still awaited finds the state in which it was asked for. */
function stateOf<Kind extends State['kind']>({ state }: Step, kind: Kind): Extract<State, { readonly kind: Kind }> {
  assert(state.kind === kind, 'an input that is not late finds its state', () => [kind, state]);
  return state as Extract<State, { readonly kind: Kind }>;
}
