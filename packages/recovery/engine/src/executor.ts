// Feeds inputs to the supervisors and carries out their effects, in order. It decides nothing. It syncs the journal before each
// change, watches the process that a state names, and cancels the commands that a supervisor no longer awaits.

import { assert, messageOf, unreachable } from '@reknit/base';
import { said } from '@reknit/base/codes';
import type { PlannedStopMark, ProcessEnd } from '@reknit/model';
import { sameProcess } from '@reknit/model';
import type { ProcessIdentity, Timer } from '@reknit/runtime';
import { carryOut, type Task } from './commands.js';
import { pageDoubtfulFinish } from './doubtful-finish.js';
import { Examiner } from './examiner.js';
import { HealthMonitor } from './health-monitor.js';
import type { HostContext } from './host-context.js';
import { LiveView } from './host-view.js';
import type { EngineOptions } from './options.js';
import { relayIncident } from './relay.js';
import type { Reporter } from './reporter.js';
import { SubjectJudge } from './subject-judge.js';
import {
  type Command,
  type Effect,
  type Input,
  type OperatorOrder,
  processOf,
  type Response,
  type Results,
  type SubjectView,
} from './supervisor/contract.js';
import { Supervisor } from './supervisor.js';
import { handleUnsupervised } from './unsupervised.js';

/** The executor's state for one supervisor. */
interface Slot {
  readonly supervisor: Supervisor;
  /** After an error it gets no more inputs. Others go on seeing its last state, so nobody takes its process for gone. */
  isSuspended?: true;
  /** The process whose exit will be reported. */
  watched: { readonly process: ProcessIdentity; readonly unwatch: () => void } | undefined;
  /** The timer to cancel when a command is no longer awaited, by command id. */
  readonly cancellers: Map<number, Timer>;
  readonly waiters: Set<{ readonly isMet: (supervisor: Supervisor) => boolean; readonly resolve: () => void }>;
}

/**
 * A slow disk must not delay an `evict`, nor come between a `start` and the last look at whether it may run here. The intent of a
 * start is therefore committed before that look.
 */
const SYNCED_BEFORE: ReadonlySet<Command['kind']> = new Set<Command['kind']>(['stop', 'fence', 'act', 'hook']);

/** A `start` must follow the last look at once, an `evict` has a deadline, and waiting for the service costs nothing. */
const UNPACED: ReadonlySet<Command['kind']> = new Set<Command['kind']>(['start', 'evict', 'await-service']);

export class Executor {
  readonly examiner: Examiner;
  readonly judge: SubjectJudge;
  readonly #host: HostContext;
  readonly #reporter: Reporter;
  readonly #monitor: HealthMonitor;
  readonly #onStep: EngineOptions['onStep'];
  readonly #slots: Map<string, Slot> = new Map();
  /** The effects that are decided and not carried out yet. */
  readonly #queue: { readonly slot: Slot; readonly effect: Effect }[] = [];
  readonly #requests: Map<
    number,
    { readonly subject: string; readonly order: OperatorOrder; respond(response: Response): void }
  > = new Map();
  #lastRequest = 0;
  #isSynced = true;
  #isAnnouncing = false;

  constructor(host: HostContext, reporter: Reporter, onStep: EngineOptions['onStep']) {
    this.#host = host;
    this.#reporter = reporter;
    this.#onStep = onStep;
    this.examiner = new Examiner(host, (subject, input) => this.send(subject, input));
    host.examinations = this.examiner;
    this.judge = new SubjectJudge(host, (subject) => this.viewOf(subject));
    this.#monitor = new HealthMonitor(host, (subject, process, judgement) =>
      this.send(subject, { kind: 'health', process, judgement }),
    );
  }

  add(subject: string): void {
    const supervisor = new Supervisor(subject);
    this.#host.supervisors.set(subject, supervisor);
    this.#slots.set(subject, { supervisor, watched: undefined, cancellers: new Map(), waiters: new Set() });
  }

  /** Its supervisor has to be released first. */
  delete(subject: string): void {
    this.#host.supervisors.delete(subject);
    this.#slots.delete(subject);
    this.#host.defects.forget(subject);
  }

  /** Ends the work of a supervisor without asking it, and leaves its process running. Returns whether there is one. */
  suspend(subject: string): boolean {
    const slot = this.#slots.get(subject);
    if (slot === undefined) return false;
    slot.isSuspended = true;
    slot.watched?.unwatch();
    for (const canceller of slot.cancellers.values()) canceller.cancel();
    this.#monitor.unwatch(subject);
    for (const [request, each] of this.#requests)
      if (each.subject === subject) this.#step(slot, { kind: 'order', request, order: each.order });
    wake(slot);
    return true;
  }

  viewOf(subject: string): SubjectView {
    return new LiveView(this.#host, this.#monitor, subject);
  }

  /** When it returns, the effects are carried out or begun. An input for a subject that is not supervised is dropped. */
  send(subject: string, input: Input): void {
    const slot = this.#slots.get(subject);
    if (slot !== undefined) this.#step(slot, input);
  }

  /** One sync makes all marks durable, because hundreds of syncs in a row would outlast a lease. */
  announceStop(subjects: readonly string[], mark: PlannedStopMark): void {
    this.#isAnnouncing = true;
    for (const subject of subjects) this.send(subject, { kind: 'announce-stop', mark });
    this.#isAnnouncing = false;
    this.#sync();
  }

  /** `respond` is called once, and before this returns if the order needs no command. */
  order(subject: string, order: OperatorOrder, respond: (response: Response) => void): void {
    const request = ++this.#lastRequest;
    this.#requests.set(request, { subject, order, respond });
    this.#step(this.#slotOf(subject), { kind: 'order', request, order });
  }

  /** Resolves once the condition holds after a step, or the subject is released. */
  until(subject: string, isMet: (supervisor: Supervisor) => boolean): Promise<void> {
    const slot = this.#slotOf(subject);
    return new Promise((resolve) => {
      slot.waiters.add({ isMet, resolve });
      wake(slot);
    });
  }

  #slotOf(subject: string): Slot {
    const slot = this.#slots.get(subject);
    assert(slot !== undefined, 'the subject is one of this engine', () => subject);
    return slot;
  }

  #step(slot: Slot, input: Input): void {
    const { subject } = slot.supervisor;
    if (!slot.isSuspended) {
      this.#host.defects.guard(subject, () => this.#decide(slot, input));
      // If the supervisor has failed just now, `suspend` has dealt with its orders.
      if (!slot.isSuspended || input.kind === 'order') return;
    }
    const response = handleUnsupervised(this.#host, subject, input);
    if (input.kind !== 'order' || response === undefined) return;
    if ('then' in response) void response.then((each) => this.#respond(input.request, each));
    else this.#respond(input.request, response);
  }

  #respond(request: number, response: Response): void {
    this.#requests.get(request)?.respond(response);
    this.#requests.delete(request);
  }

  #decide(slot: Slot, input: Input): void {
    const { supervisor } = slot;
    // An effect may lead to an input at once. The effects before that input come first, so that its view has their records.
    this.#drain();
    const effects = supervisor.step(input, this.viewOf(supervisor.subject));
    this.#onStep?.({ subject: supervisor.subject, input, effects, state: supervisor.state.kind });
    if (slot.isSuspended) return;
    this.#follow(slot);
    for (const effect of effects) this.#queue.push({ slot, effect });
    this.#drain();
    if (input.kind === 'health') this.examiner.follow(supervisor);
    else if (supervisor.incident?.phase.kind === 'verifying') this.examiner.recheck(supervisor);
    wake(slot);
  }

  /** Brings watches and commands in line with the supervisor's state. */
  #follow(slot: Slot): void {
    const { supervisor, cancellers } = slot;
    const { subject, state } = supervisor;
    for (const [id, canceller] of cancellers) {
      if (supervisor.awaits(id)) continue;
      cancellers.delete(id);
      canceller.cancel();
    }
    const process = processOf(state);
    if (!sameProcess(slot.watched?.process, process)) {
      slot.watched?.unwatch();
      slot.watched = process && {
        process,
        unwatch: this.#host.driver.watch(subject, process, (end) => this.#exited(slot, process, end)),
      };
    }
    if (state.kind === 'living') this.#monitor.watch(subject, state.boot.process, state.since);
    else if (this.#slots.get(subject) === slot) this.#monitor.unwatch(subject);
  }

  #exited(slot: Slot, process: ProcessIdentity, end: ProcessEnd): void {
    this.#step(slot, { kind: 'exit', process, end });
  }

  /** A supervisor counts on all its effects. If one fails, the next supervisor or the next agent goes on from the journal. */
  #drain(): void {
    for (let next = this.#queue.shift(); next !== undefined; next = this.#queue.shift()) {
      try {
        if (!next.slot.isSuspended) this.#perform(next.slot, next.effect);
      } catch (error) {
        this.#fail(next.slot, error);
      }
    }
  }

  #fail({ supervisor: { subject }, isSuspended }: Slot, error: unknown): void {
    const { defects, runtime } = this.#host;
    if (defects.areContained) return isSuspended ? undefined : defects.note(subject, error);
    this.#queue.length = 0;
    runtime.fatal(`the recovery engine cannot continue with ${subject}`, error);
  }

  #perform(slot: Slot, effect: Effect): void {
    const host = this.#host;
    const { subject } = slot.supervisor;
    switch (effect.kind) {
      case 'journal':
        this.#isSynced = false;
        return host.journal.note(effect.entry);
      case 'sync':
        return this.#isAnnouncing ? undefined : this.#sync();
      case 'publish':
        this.#isSynced = false;
        return this.#reporter.publish(effect.incident, effect.change, said(effect));
      case 'tell':
        return this.#reporter.tell(subject, effect.text);
      case 'respond':
        return this.#respond(effect.request, effect.response);
      case 'lock':
        return host.repairLock.askFor(host.policy(subject).group, subject);
      case 'unlock':
        return host.repairLock.giveBack(subject);
      case 'suspend-accusations':
        this.#monitor.accusesFrom = effect.until;
        return;
      case 'examine':
        return void this.examiner.examine(slot.supervisor, effect.end);
      case 'examine-finish':
        return void pageDoubtfulFinish(host, this.#reporter, subject);
      case 'relay':
        return void relayIncident(host, this.#reporter, effect.incident);
      case 'command':
        if (!slot.supervisor.awaits(effect.id)) return;
        if (effect.delayMs === 0) return this.#beginInTurn(slot, effect.id, effect.command);
        return void slot.cancellers.set(
          effect.id,
          host.defects.clockOf(subject).after(effect.delayMs, () => this.#beginInTurn(slot, effect.id, effect.command)),
        );
      default:
        return unreachable(effect);
    }
  }

  #sync(): void {
    if (!this.#isSynced) this.#host.journal.sync();
    this.#isSynced = true;
  }

  #beginInTurn(slot: Slot, id: number, command: Command): void {
    if (UNPACED.has(command.kind)) return this.#begin(slot, id, command);
    this.#host.pace(slot.supervisor.subject, () => {
      if (!slot.isSuspended && slot.supervisor.awaits(id)) this.#begin(slot, id, command);
    });
  }

  #begin(slot: Slot, id: number, command: Command): void {
    const { supervisor } = slot;
    const answer = (result: Results[keyof Results]): void => this.#step(slot, { kind: 'answer', id, result });
    if (SYNCED_BEFORE.has(command.kind)) this.#sync();
    if (command.kind === 'start') return answer(this.#start(slot, command.token));
    if (command.kind === 'wait') return answer(undefined);
    if (command.kind === 'await-service')
      return void slot.cancellers.set(id, { cancel: this.#host.service.await(() => answer(undefined)) });
    const failed = (error: unknown): unknown => slot.isSuspended || this.#host.defects.note(supervisor.subject, error);
    // The consent is not paced, because it holds only for this turn.
    if (command.kind === 'guard')
      return void this.#host.stopGuard.pass(command.stop, () => answer(undefined)).then((why) => why && answer(why), failed);
    const stepInTurn = (input: Input): void => this.#host.pace(supervisor.subject, () => this.#step(slot, input));
    const task: Task = {
      host: this.#host,
      supervisor,
      isCancelled: () => slot.isSuspended === true || !supervisor.awaits(id),
      progress: (check, reading) => stepInTurn({ kind: 'progress', id, check, answer: reading }),
    };
    void carryOut(task, command).then(
      // An old "not ready" would charge the wait for its turn to the program's start limit.
      command.kind === 'identify' ? answer : (result) => stepInTurn({ kind: 'answer', id, result }),
      failed,
    );
  }

  /** The driver reports the exit of its own child, so that one needs no watch. */
  #start(slot: Slot, token: string): Results['start'] {
    try {
      const process = this.#host.driver.start(slot.supervisor.subject, token, (end) => this.#exited(slot, process, end));
      slot.watched = { process, unwatch: () => undefined };
      return { process };
    } catch (error) {
      return { refusal: messageOf(error) };
    }
  }
}

function wake({ supervisor, waiters, isSuspended }: Slot): void {
  for (const waiter of waiters) {
    if (!isSuspended && supervisor.state.kind !== 'released' && !waiter.isMet(supervisor)) continue;
    waiters.delete(waiter);
    waiter.resolve();
  }
}
