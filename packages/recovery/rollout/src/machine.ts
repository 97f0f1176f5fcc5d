// The state machine of rollouts: inputs in, effects out. It works towards a new declaration one step at a time, and a step that
// fails leads back to the previous declaration. It has no clock, no driver and no callbacks, and it never waits. The transcripts in
// the simulator's test/rollout/golden show it at work.
//
// The contract with the executor:
//  1. The effects of an input are carried out in order. At most one is a command, and it comes last.
//  2. At most one command is awaited. `step` drops the answers to others.
//  3. Records come before changes. A declaration and all its steps are durable before the driver learns of it, and the outcome of a
//     step before the next one starts.
//  4. The record holds intents and outcomes, not progress. The next agent can go on from any prefix of the effects: it attempts the
//     first step without an outcome, and compares that instance with the declaration before it orders anything.
//  5. A rollout is cancelled or replaced only between commands that change something. Until then `isChanging` is true.
//
// In a fleet the work is split. The controller's machine sees all hosts: it plans, records the outcomes and chooses the way back, but
// attempts nothing. The machine of each host follows that record, and attempts a step when it is told to.
//
// A host has one machine for its deploys, and one for the restarts of each component: see restarts/restarts.ts.
import { type Millis, unreachable } from '@reknit/base';
import { Attempt, type Next, type StepAttempt } from './attempt.js';
import { ClosingAttempt, planClosingSteps } from './closing-steps.js';
import type {
  Answered,
  ApplyRequest,
  Command,
  Effect,
  FleetInput,
  Input,
  Progress,
  Response,
  RestartRequest,
  RolloutView,
} from './contract.js';
import { DEADLINE_STEP_MS } from './contract.js';
import { isSame } from './difference.js';
import { follow, leftBehind } from './fleet/follow.js';
import { componentsInEffect } from './in-effect.js';
import { holdBack, withAwaitedFirst } from './last-serving.js';
import { nextLateUndrain, undrainPause } from './late-undrain.js';
import { admit, admitRestart, plan, planRestore, type Standing, stillUnderWay, undoRoomMade } from './plan.js';
import {
  compareStamps,
  currentStep,
  drainedSubjects,
  inheritedFrom,
  isRemoval,
  isUnderWay,
  leavesInForce,
  NO_STAMP,
  nameOfRollout,
  type Rollout,
  type RolloutRecord,
  revised,
  type Step,
  verifiedOf,
  withOutcome,
  withUndrained,
} from './record.js';
import { pinned } from './releases.js';

/** Their answers can be dropped without harm. */
const QUESTIONS: ReadonlySet<Command['kind']> = new Set<Command['kind']>(['wait', 'probe', 'probe-proxy', 'check', 'guard']);
const ASK_GUARD_AGAIN: Command = { kind: 'wait', for: 'instance', forMs: 500 };

/** What the controller of a fleet asks of a host's machine. */
export interface MachineStanding {
  readonly hasEnded: boolean;
  readonly isAttempting: boolean;
  /** The current step, if this host has finished it. */
  readonly finished?: Step | undefined;
  readonly backAgoMs: Readonly<Record<string, Millis>>;
}

/** It is the same for two records in which the same step is due. */
const positionIn = ({ rollout }: RolloutRecord): string =>
  JSON.stringify([
    rollout?.revision,
    rollout?.isOfFleet,
    rollout?.phase,
    rollout?.steps?.findIndex(({ outcome }) => !outcome),
    rollout && currentStep(rollout)?.subject,
  ]);

export class RolloutMachine {
  readonly #backAt: Map<string, Millis>;
  readonly #readyAt: Map<string, Millis> = new Map();
  #record: RolloutRecord;
  #attempt: StepAttempt | undefined;
  #closing: ClosingAttempt | undefined;
  #awaited: { readonly id: number; readonly command: Command } | undefined;
  /** The outcome of this host's attempt at the fleet's current step, until the controller has recorded it. */
  #finished: Step | undefined;
  #lastId = 0;
  /** The components that the driver was last told, as JSON, with their revision. */
  #declared: string | undefined;
  #progress: Progress = {};
  /** The deadline in the progress that was last published. */
  #endsAt: Millis = 0;
  #hasEnded = false;
  #failedUndrains = 0;
  /** Whether the present attempt has had to kill its instance. */
  #hasKilled = false;

  constructor(record: RolloutRecord, backAt: Map<string, Millis> = new Map()) {
    this.#backAt = backAt;
    this.#record = record;
  }

  get isChanging(): boolean {
    return this.#awaited !== undefined && !QUESTIONS.has(this.#awaited.command.kind);
  }

  standing(now: Millis): MachineStanding {
    const backAgoMs = Object.fromEntries([...this.#backAt].map(([subject, at]) => [subject, now - at]));
    return { hasEnded: this.#hasEnded, isAttempting: this.#attempt !== undefined, finished: this.#finished, backAgoMs };
  }

  step(input: Input, view: RolloutView): readonly Effect[] {
    if (view.beside?.declaration !== undefined) this.#record = { ...this.#record, declaration: view.beside.declaration };
    return this.#route(input, view);
  }

  #route(input: Input, view: RolloutView): readonly Effect[] {
    const { rollout } = this.#record;
    const active = isUnderWay(rollout) ? rollout : undefined;
    switch (input.kind) {
      case 'resume':
        return active === undefined ? this.#undrainLate(view) : this.#resume(view, active);
      case 'apply':
        return this.#apply(view, input.request);
      case 'restart':
        return this.#restart(view, input);
      case 'fall-back':
        return this.#fallBack(view, input);
      case 'cancel':
        return this.#cancel(view, active, input.by);
      case 'follow':
      case 'attempt':
      case 'progress':
        return this.#hasEnded ? [] : this.#obey(view, input);
      case 'finished':
        return this.#finishStep(view, input.step);
      case 'deploy':
      case 'undrained':
        return this.#heedNeighbour(view, input);
      case 'exit':
        this.#attempt?.exited(view, input.subject, input.exit);
        return [];
      case 'killed':
        this.#hasKilled ||= this.#attempt !== undefined && currentStep(this.#rollout)?.subject === input.subject;
        return [];
      case 'answer': {
        if (this.#awaited?.id !== input.id) return [];
        const { command } = this.#awaited;
        this.#awaited = undefined;
        // The executor answers each kind of command with the result that `Results` names for it.
        return this.#answered(view, { ...command, result: input.result } as Answered);
      }
      case 'error':
        if (active === undefined) this.#awaited = undefined;
        return active === undefined || this.#hasEnded ? [] : this.#giveUp(active, input.message);
      case 'interrupt':
      case 'end':
        this.#hasEnded = true;
        this.#dropAttempt();
        // The rollout of a fleet goes on without this host.
        return input.kind === 'end' || active === undefined || active.isOfFleet
          ? []
          : this.#journal({ ...active, phase: 'interrupted' });
      default:
        return unreachable(input);
    }
  }

  #heedNeighbour(view: RolloutView, input: Extract<Input, { readonly kind: 'deploy' | 'undrained' }>): readonly Effect[] {
    if (input.kind === 'deploy') return (this.#attempt && this.#giveWay(view)) ?? [];
    const isMarked = !isUnderWay(this.#record.rollout) && this.leftDrained(input.subject);
    return isMarked ? this.#journal(withUndrained(this.#rollout, input.subject)) : [];
  }

  /** An order that is late, repeated, or from an earlier controller has no effect. */
  #obey(view: RolloutView, order: FleetInput): readonly Effect[] {
    const before = this.#record;
    const lead = compareStamps(order.kind === 'follow' ? order.fleet.stamp : order.stamp, before.fleet?.stamp ?? NO_STAMP);
    const isDue = lead === 0 && this.#isFollowing(view) && isUnderWay(before.rollout) && !(this.#attempt ?? this.#finished);
    if (order.kind === 'follow' ? lead <= 0 : !isDue) return [];
    if (order.kind === 'progress') {
      this.#progress = order.progress;
      return [this.#publish()];
    }
    for (const [subject, agoMs] of Object.entries(order.backAgoMs)) this.#backAt.set(subject, view.now - agoMs);
    if (order.kind === 'attempt') return this.#attemptStep(view);
    this.#record = follow(view, before, order);
    const journal: Effect = { kind: 'journal', record: this.#record };
    const isSameStep = positionIn(before) === positionIn(this.#record) && before.declaration === this.#record.declaration;
    if (isSameStep) return [journal, this.#publish()];
    this.#dropAttempt();
    if (before.rollout?.revision !== this.#rollout.revision) this.#forgetRollout();
    return [journal, this.#publish(), ...this.#startStep(view)];
  }

  #isFollowing(view: RolloutView): boolean {
    return view.fleet === undefined && this.#record.rollout?.isOfFleet === true;
  }

  /** Goes on with the rollout of an earlier agent, or plans the one that `reknit up` has asked for. */
  #resume(view: RolloutView, rollout: Rollout): readonly Effect[] {
    if (rollout.steps !== undefined) return this.#startStep(view);
    const { declaration } = this.#record;
    const { changes, steps } = plan(view, declaration, declaration, 'declaration', { drained: rollout.drained });
    return [...this.#journal({ ...rollout, changes, steps }), ...this.#startStep(view)];
  }

  #apply(view: RolloutView, request: ApplyRequest): readonly Effect[] {
    const record = this.#record;
    const response = admit(view, this.#standing, request);
    if ('refusal' in response || response.rollout === undefined || response.revision <= record.revision)
      return [{ kind: 'respond', response }];
    const next = revised(record, request.declaration, response.rollout);
    return [this.#send({ kind: 'commit', record: { ...next, previous: verifiedOf(record) }, answer: response })];
  }

  #restart(view: RolloutView, request: RestartRequest): readonly Effect[] {
    const answer = admitRestart(view, this.#standing, request);
    if ('refusal' in answer || answer.rollout === undefined) return [{ kind: 'respond', response: answer }];
    return [
      this.#send({ kind: 'commit', record: { ...this.#record, revision: answer.revision, rollout: answer.rollout }, answer }),
    ];
  }

  #fallBack(
    { rules }: RolloutView,
    { declaration, changes, basedOn }: Input & { readonly kind: 'fall-back' },
  ): readonly Effect[] {
    const record = this.#record;
    if (this.#hasEnded || isUnderWay(record.rollout) || basedOn !== record.revision)
      return [{ kind: 'respond', response: { refusal: 'another change came first' } }];
    const revision = record.revision + 1;
    const rollout: Rollout = {
      ...{ revision, by: 'the agent', phase: 'applying', onFailure: 'stop', changes, steps: [], isFallBack: true },
      ...inheritedFrom(record.rollout, declaration.components, rules),
    };
    const answer = { changes, newPorts: [], revision, rollout };
    return [this.#send({ kind: 'commit', record: revised(record, declaration, rollout), answer })];
  }

  /** Without a way back, the current step is brought to its end, so that its instance is not left half started or drained. */
  #cancel(view: RolloutView, active: Rollout | undefined, by: string): readonly Effect[] {
    const respond = (response: Response): Effect => ({ kind: 'respond', response });
    if (active === undefined || this.#hasEnded) return [respond({ refusal: 'no change is under way' })];
    const answer = (rollout: Rollout): Effect =>
      respond({ changes: rollout.changes, newPorts: [], revision: rollout.revision, rollout });
    if (active.phase === 'restoring' || active.cancelledBy !== undefined) return [answer(active)];
    const step = currentStep(active);
    if (step === undefined || this.#standing.isBusy || this.#isFollowing(view)) return [respond(stillUnderWay(active))];
    const { steps = [] } = active;
    const cancelled = { ...active, cancelledBy: by, steps: steps.slice(0, steps.indexOf(step) + 1) };
    if (this.#wayBack(view) === undefined) return [...this.#journal(cancelled), answer(cancelled)];
    this.#record = { ...this.#record, rollout: cancelled };
    return [answer(cancelled), ...this.#finishStep(view, { ...step, outcome: 'failed', detail: `cancelled by ${by}` })];
  }

  /** While room is made, neither declaration runs as a whole. */
  get #standing(): Standing {
    const { rollout } = this.#record;
    const isMakingRoom = rollout !== undefined && isUnderWay(rollout) && currentStep(rollout)?.action === 'make-room';
    return { record: this.#record, hasEnded: this.#hasEnded, isBusy: this.isChanging || isMakingRoom };
  }

  #wayBack(view: RolloutView): RolloutRecord['previous'] {
    const { previous, declaration, rollout } = this.#record;
    const canRestore = rollout?.phase === 'applying' && rollout.onFailure === 'restore' && previous !== undefined;
    return canRestore && !isSame(view.rules, previous, declaration) ? pinned(previous, declaration) : undefined;
  }

  #answered(view: RolloutView, answer: Answered): readonly Effect[] {
    if (answer.kind === 'declare') return this.#takeTurn(view);
    if (answer.kind !== 'commit')
      return this.#attempt === undefined
        ? this.#answeredLate(view, answer)
        : this.#follow(view, this.#attempt.answered(view, answer));
    if (answer.result !== undefined) {
      const refusal = `the declaration cannot be written (${answer.result.failure}); make room in the data directory`;
      // The commit has taken the place of the question that the current step was waiting for.
      const goOn =
        this.#attempt === undefined ? this.#undrainLate(view) : [this.#send({ kind: 'wait', for: 'instance', forMs: 0 })];
      return [{ kind: 'respond', response: { refusal } }, ...goOn];
    }
    this.#dropAttempt();
    this.#record = answer.record;
    this.#forgetRollout();
    return [this.#publish(), { kind: 'respond', response: answer.answer }, ...this.#startStep(view)];
  }

  /** The declaration takes effect once room is made for it. */
  #startStep(view: RolloutView): readonly Effect[] {
    const { declaration, revision } = this.#record;
    const rollout = this.#rollout;
    if (view.fleet !== undefined) return currentStep(rollout) === undefined ? this.#attemptStep(view) : [];
    if (rollout.restartOf !== undefined) return this.#takeTurn(view);
    const components = componentsInEffect(view.rules, this.#record);
    const declared = JSON.stringify([revision, components]);
    const isNew = this.#declared !== declared;
    const removed = (rollout.steps ?? [])
      .filter((step) => isRemoval(step) && step.outcome !== undefined)
      .map(({ subject }) => subject);
    const forget = this.#isFollowing(view) ? leftBehind(view, components, removed) : removed;
    if (currentStep(rollout)?.action === 'make-room' || (!isNew && forget.length === 0)) return this.#takeTurn(view);
    this.#declared = declared;
    return [this.#send({ kind: 'declare', declaration: isNew ? { ...declaration, components } : undefined, forget })];
  }

  #takeTurn(view: RolloutView): readonly Effect[] {
    if (!this.#isFollowing(view)) return this.#attemptStep(view);
    return isUnderWay(this.#rollout) ? [] : this.#undrainLate(view);
  }

  #attemptStep(view: RolloutView): readonly Effect[] {
    const rollout = this.#rollout;
    const step = currentStep(rollout);
    const end = rollout.phase === 'restoring' ? 'restored' : rollout.cancelledBy === undefined ? 'applied' : 'failed';
    if (step !== undefined) {
      this.#attempt = this.#attemptAt(view, step);
      return this.#giveWay(view) ?? this.#follow(view, this.#attempt.look(view));
    }
    const closing = planClosingSteps(view, this.#record);
    if (closing.length === 0) return [...this.#finish(rollout, end), ...this.#undrainLate(view)];
    return [...this.#journal({ ...rollout, steps: [...(rollout.steps ?? []), ...closing] }), ...this.#startStep(view)];
  }

  /** A restart ends when a deploy takes its component over. A job's run goes on, because the deploy waits for it. */
  #giveWay(view: RolloutView): readonly Effect[] | undefined {
    const { deploy, runOf } = view.beside ?? {};
    const step = currentStep(this.#rollout)!;
    if (deploy === undefined || runOf?.(this.#rollout, step.subject) !== undefined) return undefined;
    const detail = `${nameOfRollout(deploy)} has taken its place`;
    return this.#endAttempt(view, { ...step, outcome: 'failed', detail, ...(this.#attempt?.isDrained && { isDrained: true }) });
  }

  #attemptAt(view: RolloutView, step: Step): StepAttempt {
    if (step.isClosing !== true)
      return new Attempt(step, { ...this.#record, rollout: this.#rollout, readyAt: this.#readyAt, backAt: this.#backAt }, view);
    this.#closing ??= new ClosingAttempt(view, () => this.#record);
    return this.#closing;
  }

  #follow(view: RolloutView, next: Next): readonly Effect[] {
    if ('finished' in next) return this.#endAttempt(view, { ...next.finished, ...(this.#hasKilled && { wasKilled: true }) });
    if ('awaited' in next) return this.#holdBack(view, next.awaited, next.waitedMs);
    if (next.command.kind === 'guard') return [this.#send(next.command)];
    const { waitingFor, leftMs, isPausing } = this.#attempt ?? {};
    return this.#proceed(view, { restraint: next.restraint, waitingFor, leftMs, isPausing }, next.command);
  }

  #holdBack(view: RolloutView, awaited: readonly string[], waitedMs: Millis): readonly Effect[] {
    const reordered = withAwaitedFirst(this.#rollout, awaited);
    if (reordered !== undefined && !this.#isFollowing(view)) {
      this.#dropAttempt();
      return [...this.#journal(reordered), ...this.#attemptStep(view)];
    }
    const hold = holdBack(this.#rollout, awaited, waitedMs);
    return hold.kind === 'finish' ? this.#endAttempt(view, hold.step) : this.#proceed(view, hold.progress, ASK_GUARD_AGAIN);
  }

  #proceed({ now }: RolloutView, progress: Progress, command: Command): readonly Effect[] {
    const { restraint, waitingFor, leftMs } = progress;
    const hasMoved = waitingFor !== undefined && leftMs !== undefined && Math.abs(now + leftMs - this.#endsAt) > DEADLINE_STEP_MS;
    const isNews = restraint !== this.#progress.restraint || waitingFor !== this.#progress.waitingFor || hasMoved;
    if (isNews) this.#endsAt = now + (leftMs ?? 0);
    this.#progress = progress;
    return [...(isNews ? [this.#publish()] : []), this.#send(command)];
  }

  /** An instance that was stopped because it moves says nothing about its version. The controller then asks its next host. */
  #endAttempt(view: RolloutView, step: Step): readonly Effect[] {
    const { action, subject } = step;
    const hasLeft =
      !isRemoval(step) && view.status().subjects.some((each) => each.subject === subject && each.state === 'elsewhere');
    if (this.#isFollowing(view)) return this.#report(hasLeft ? undefined : step);
    const isExcused = hasLeft && this.#rollout.isCatchUp === true;
    return this.#finishStep(view, isExcused ? { action, subject, outcome: 'skipped', detail: 'it is not on this host' } : step);
  }

  #report(finished: Step | undefined): readonly Effect[] {
    this.#dropAttempt();
    this.#finished = finished;
    return [this.#publish()];
  }

  #finishStep(view: RolloutView, step: Step): readonly Effect[] {
    const { action, subject, outcome, detail } = step;
    const rollout = withOutcome(this.#rollout, step);
    const text = `${nameOfRollout(rollout)}: ${action} of ${subject} ${outcome}${detail === undefined ? '' : `: ${detail}`}`;
    const log: Effect = { kind: 'log', level: outcome === 'failed' ? 'warn' : 'info', text, subject };
    this.#dropAttempt();
    const goesOn = outcome !== 'failed' || (rollout.cancelledBy === undefined && leavesInForce(this.#rollout));
    if (goesOn) return [log, ...this.#journal(rollout), ...this.#startStep(view)];
    const previous = this.#wayBack(view);
    if (previous === undefined) return [log, ...this.#finish(rollout, 'failed'), ...this.#undrainLate(view)];
    const past = (rollout.steps ?? []).filter((each) => each.outcome !== undefined);
    const steps = [...past, ...undoRoomMade(past, step), ...planRestore(view, this.#record, previous, step)];
    const restoring: Rollout = { ...rollout, phase: 'restoring', steps };
    this.#record = revised(this.#record, previous, restoring);
    return [log, ...this.#journal(restoring), ...this.#startStep(view)];
  }

  /** Tells whether a step has ended and left this instance out of its proxy. */
  leftDrained(subject: string): boolean {
    const { rollout } = this.#record;
    return rollout !== undefined && drainedSubjects(rollout).includes(subject);
  }

  #undrainLate(view: RolloutView): readonly Effect[] {
    const command = view.fleet === undefined ? nextLateUndrain(view, this.#record) : undefined;
    return command === undefined ? [] : [this.#send(command)];
  }

  #answeredLate(view: RolloutView, answer: Answered): readonly Effect[] {
    if (answer.kind !== 'undrain') return this.#undrainLate(view);
    const { subject, result } = answer;
    if (result !== undefined)
      return [
        { kind: 'log', level: 'warn', subject, text: `${subject} is still drained: ${result.failure}` },
        this.#send({ kind: 'wait', for: 'instance', forMs: undrainPause(this.#failedUndrains++) }),
      ];
    this.#failedUndrains = 0;
    const log: Effect = { kind: 'log', level: 'info', subject, text: `${subject} serves again, and is undrained` };
    return [log, ...this.#journal(withUndrained(this.#rollout, subject)), ...this.#undrainLate(view)];
  }

  #giveUp(rollout: Rollout, message: string): readonly Effect[] {
    const step: Step = currentStep(rollout) ?? { action: 'start', subject: 'the agent' };
    if (rollout.isOfFleet === true) return this.#report({ ...step, outcome: 'failed', detail: message });
    this.#dropAttempt();
    return [
      { kind: 'log', level: 'error', text: `${nameOfRollout(rollout)} cannot continue: ${message}` },
      ...this.#finish(withOutcome(rollout, { ...step, outcome: 'failed', detail: message }), 'failed'),
    ];
  }

  #finish(rollout: Rollout, phase: 'applied' | 'restored' | 'failed'): readonly Effect[] {
    return [
      { kind: 'log', level: phase === 'applied' ? 'info' : 'warn', text: `${nameOfRollout(rollout)} has ended as ${phase}` },
      ...this.#journal({ ...rollout, phase }),
    ];
  }

  #journal(rollout: Rollout): readonly Effect[] {
    this.#record = { ...this.#record, rollout };
    return [{ kind: 'journal', record: this.#record }, this.#publish()];
  }

  #publish(): Effect {
    return { kind: 'publish', record: this.#record, progress: this.#progress };
  }

  #send(command: Command): Effect {
    this.#awaited = { id: ++this.#lastId, command };
    return { kind: 'command', ...this.#awaited };
  }

  #forgetRollout(): void {
    this.#readyAt.clear();
    this.#closing = undefined;
  }

  #dropAttempt(): void {
    this.#attempt = undefined;
    this.#hasKilled = false;
    this.#finished = undefined;
    this.#awaited = undefined;
    this.#progress = {};
  }

  /** Only a record with a rollout has steps to carry out. */
  get #rollout(): Rollout {
    return this.#record.rollout!;
  }
}
