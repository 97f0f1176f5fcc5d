// Feeds the rollout machine and carries out its effects through the engine, the driver and the journal. It decides nothing.

import { assert, type Millis, messageOf, unreachable } from '@reknit/base';
import { withCode } from '@reknit/base/codes';
import type { SwitchoverOrder } from '@reknit/failover';
import { type Cover, coverOf, type PlannedStop, type StopGuard, StopRefused } from '@reknit/fleet';
import type { EngineStatus, HealthEvidence, HostReport } from '@reknit/health';
import { isServing } from '@reknit/health';
import type { HookOutcome, Incident, StopOutcome } from '@reknit/model';
import { componentOf, RequestRefused } from '@reknit/model';
import { type Runtime, sleep } from '@reknit/runtime';
import type { ComponentRules, Declaration, RolloutDriver } from './components.js';
import type {
  ApplyAnswer,
  ApplyRequest,
  Beside,
  Command,
  Effect,
  Exit,
  FleetInput,
  Input,
  Progress,
  Response,
  RestartRequest,
  Results,
} from './contract.js';
import { standInsFor } from './last-serving.js';
import { type MachineStanding, RolloutMachine } from './machine.js';
import { isRemoval, isUnderWay, newlyUndrained, type RolloutRecord } from './record.js';

interface Order {
  readonly by: string;
  readonly force: boolean;
  readonly holdsDependants?: boolean | undefined;
  readonly stop?: PlannedStop | undefined;
}

/** What a rollout asks of the engine. `Engine` documents the methods. */
interface RolloutEngine {
  readonly stopGuard: Pick<StopGuard, 'foresee' | 'pass' | 'isLeaving'>;
  status(): EngineStatus;
  hostReport(): HostReport | undefined;
  evidence(): HealthEvidence | undefined;
  refreshSubjects(): Promise<void>;
  restart(subject: string, order: Order): Promise<Incident>;
  mend(subject: string, order: Order & { readonly action: 'reload' }): Promise<Incident>;
  switchover(order: SwitchoverOrder): Promise<unknown>;
  plannedStop(subject: string, forMs: number, by: string): Promise<StopOutcome> | undefined;
  remove(subjects: readonly string[], by: string): Promise<ReadonlyMap<string, StopOutcome>>;
}

export interface RolloutJournal {
  /** Names the file in messages. */
  readonly path: string | undefined;
  /** The record that an earlier agent has left. */
  readonly record: RolloutRecord;
  /** Replaces the record atomically and durably. @throws if it cannot, and then nothing has changed */
  write(record: RolloutRecord): void;
  /** Tells whoever follows the rollout. */
  publish(record: RolloutRecord, progress: Progress): void;
}

/** Ties a machine to the other machines of its host. */
export interface Neighbours {
  /** The time at which each instance came back from its last step, whichever machine took that. */
  readonly backAt: Map<string, Millis>;
  beside(): Beside;
  /** Returns one that must finish its command before this machine takes a new record. */
  busy?(): RolloutExecutor | undefined;
  onInput?(input: Input): void;
  onPublished?(): void;
  /** A step has brought this instance back into its proxy, or has removed it. */
  onUndrained(subject: string): void;
}

export interface RolloutOptions {
  readonly neighbours?: Neighbours;
  readonly runtime: Pick<Runtime, 'clock' | 'log'>;
  readonly engine: RolloutEngine;
  readonly journal: RolloutJournal;
  readonly rules: ComponentRules;
  /** The soak time for components that declare none. */
  readonly soakMs: Millis;
  /** This host is one of several. */
  readonly isInFleet?: boolean | undefined;
  /** The driver of the components; the first call may make it. */
  driver(): RolloutDriver;
  /** Gives a running database its declared settings. If it rejects or needs a restart, the instance keeps its present ones. */
  reconfigure?(subject: string): Promise<'done' | 'needs-restart'>;
  /** Returns why this machine could not carry out these changes. A dry run is refused for that. */
  findObstacle?(declaration: Declaration, preview: ApplyAnswer): Promise<string | undefined>;
  /** Calls `serves` on another host. Returns undefined if that takes no commands. */
  servesOn?(host: string, subject: string): Promise<boolean> | undefined;
  /** A declaration has taken effect. */
  onDeclared?(declaration: Declaration): void;
  /** A hook for transcripts. It is called before the effects are carried out. */
  onStep?(input: Input, effects: readonly Effect[]): void;
  /** A hook for simulations. It is called after each effect; of a command, only the start has happened. */
  onEffect?(effect: Effect): void;
}

const PROBE_TIMEOUT_MS: Millis = 5000;

const failureOf = ({ ok, detail }: HookOutcome): Results['check'] => (ok ? undefined : { failure: detail });

export class RolloutExecutor {
  readonly #options: RolloutOptions;
  readonly #machine: RolloutMachine;
  /** The requests that wait until the rollout can be interrupted. */
  readonly #waiting: (() => void)[] = [];
  #response: Response | undefined;

  constructor(options: RolloutOptions) {
    this.#options = options;
    this.#machine = new RolloutMachine(options.journal.record, options.neighbours?.backAt);
  }

  get isChanging(): boolean {
    return this.#machine.isChanging;
  }

  get beside(): Beside | undefined {
    return this.#options.neighbours?.beside();
  }

  /** Call it once the engine has started. */
  resume(): void {
    this.send({ kind: 'resume' });
  }

  leftDrained(subject: string): boolean {
    return this.#machine.leftDrained(subject) || this.beside?.drained.includes(subject) === true;
  }

  /** Answers as soon as the declaration is durable. Rejects with RequestRefused, and then nothing has changed. */
  async apply(request: ApplyRequest): Promise<ApplyAnswer> {
    const answer = await this.#request({ kind: 'apply', request });
    const obstacle = request.dryRun ? await this.#options.findObstacle?.(request.declaration, answer) : undefined;
    if (obstacle !== undefined) throw new RequestRefused(withCode(obstacle, 'command.cannot-start'));
    return answer;
  }

  /** Begins a rolling restart, and answers like `apply`. */
  restart(request: RestartRequest): Promise<ApplyAnswer> {
    return this.#request({ ...request, kind: 'restart' });
  }

  /** Rejects with RequestRefused while a rollout is under way, or if the record cannot be written. */
  fallBack(request: Omit<Extract<Input, { readonly kind: 'fall-back' }>, 'kind'>): Promise<ApplyAnswer> {
    return this.#request({ kind: 'fall-back', ...request });
  }

  /** Answers with the rollout that was cancelled, or that is being undone already. Rejects with RequestRefused. */
  cancel(by: string): Promise<ApplyAnswer> {
    return this.#request({ kind: 'cancel', by });
  }

  /** Takes an order of the fleet's controller. */
  async obey(order: FleetInput): Promise<void> {
    while (this.#busy !== undefined) await this.#busy.settled();
    this.send(order);
  }

  /** Resolves once no command is changing anything. */
  async settled(): Promise<void> {
    while (this.#machine.isChanging) await new Promise<void>((resolve) => void this.#waiting.push(resolve));
  }

  /** Sends the instance's probes once. Returns undefined if all pass. */
  async probe(subject: string): Promise<Results['probe']> {
    const driver = this.#options.driver();
    const isReady = (await driver.identify(subject, PROBE_TIMEOUT_MS)) !== undefined;
    const answer = isReady ? await driver.verify(subject, PROBE_TIMEOUT_MS) : undefined;
    const unchecked = driver.whyUnchecked(subject);
    if (answer?.kind === 'good') return unchecked === undefined ? undefined : { failure: unchecked };
    return { failure: answer?.detail ?? driver.whyNotReady(subject) ?? 'it is not ready' };
  }

  /** Whether an instance of this host serves at this moment. One that is drained or about to stop does not. */
  async serves(subject: string): Promise<boolean> {
    return !this.#options.engine.stopGuard.isLeaving(subject) && (await this.#answers(subject));
  }

  async #answers(subject: string): Promise<boolean> {
    const report = this.#options.engine.hostReport()?.subjects.find((each) => each.subject === subject);
    return isServing(report) && !this.leftDrained(subject) && (await this.probe(subject)) === undefined;
  }

  /** Finds out for the guard whether another instance serves. */
  coverOf(stop: PlannedStop): Promise<Cover> {
    const { engine, servesOn } = this.#options;
    return coverOf(stop, engine.evidence()?.hosts ?? [], async ({ name, isLocal }, subject) => {
      if (!isLocal) return servesOn?.(name, subject);
      return subject === stop.subject && stop.host === undefined ? this.#answers(subject) : this.serves(subject);
    });
  }

  /** Returns the instances of which one has to serve before the stop. */
  async awaitedBy(stop: PlannedStop): Promise<readonly string[]> {
    return (await this.coverOf(stop)).awaited;
  }

  /** Describes a stop that is no step of a rollout. */
  stopOf(subject: string): PlannedStop {
    const { journal, rules } = this.#options;
    return { subject, others: standInsFor({ action: 'restart', subject }, journal.record.declaration, rules) };
  }

  standing(): MachineStanding {
    return this.#machine.standing(this.#options.runtime.clock.now());
  }

  get #busy(): RolloutExecutor | undefined {
    return this.isChanging ? this : this.#options.neighbours?.busy?.();
  }

  async #request(input: Input): Promise<ApplyAnswer> {
    while (this.#busy !== undefined) await this.#busy.settled();
    this.send(input);
    const response = this.#response;
    this.#response = undefined;
    assert(response !== undefined, 'a request is answered at once');
    if ('refusal' in response) throw new RequestRefused(withCode(response.refusal, 'command.change-refused'));
    return response;
  }

  noteExit(subject: string, exit: Exit): void {
    this.send({ kind: 'exit', subject, exit });
  }

  noteKill(subject: string): void {
    this.send({ kind: 'killed', subject });
  }

  interrupt(): void {
    this.send({ kind: 'interrupt' });
  }

  end(): void {
    this.send({ kind: 'end' });
  }

  send(input: Input): void {
    const { runtime, engine, rules, soakMs, isInFleet, driver, onStep, onEffect, neighbours } = this.#options;
    let known: EngineStatus | undefined;
    const status = (): EngineStatus => (known ??= engine.status());
    const view = { now: runtime.clock.now(), soakMs, rules, isInFleet, status, instances: driver, beside: this.beside };
    const effects = this.#machine.step(input, view);
    onStep?.(input, effects);
    for (const effect of effects) {
      this.#carryOut(effect);
      onEffect?.(effect);
    }
    neighbours?.onInput?.(input);
    for (const resolve of this.#waiting.splice(0)) resolve();
  }

  #carryOut(effect: Effect): void {
    const { runtime, journal, neighbours } = this.#options;
    switch (effect.kind) {
      case 'journal': {
        const cause = this.#write(effect.record)?.failure;
        if (cause !== undefined)
          runtime.log.log(
            'warn',
            `${journal.path} cannot be written (${cause}); once it can, apply the file that should run again`,
          );
        return;
      }
      case 'publish': {
        const before = journal.record;
        this.#noteVerified(before, effect.record);
        journal.publish(effect.record, effect.progress);
        for (const subject of newlyUndrained(before.rollout, effect.record.rollout)) neighbours?.onUndrained(subject);
        return neighbours?.onPublished?.();
      }
      case 'log':
        return runtime.log.log(effect.level, effect.text, effect.subject === undefined ? undefined : { subject: effect.subject });
      case 'respond':
        this.#response = effect.response;
        return;
      case 'command': {
        const { id, command } = effect;
        // No other request may come between the check of a request and its record.
        if (command.kind === 'commit') return this.send({ kind: 'answer', id, result: this.#write(command.record) });
        return void this.#run(command)
          .then((result) => this.send({ kind: 'answer', id, result }))
          .catch((error) => this.send({ kind: 'error', message: messageOf(error) }));
      }
      default:
        return unreachable(effect);
    }
  }

  #noteVerified(before: RolloutRecord, { revision, rollout }: RolloutRecord): void {
    const isNews = isUnderWay(before.rollout) || before.revision !== revision;
    if (!isNews || (rollout?.phase !== 'applied' && rollout?.phase !== 'restored')) return;
    const verified = (rollout.steps ?? []).filter(
      (step) => step.outcome === 'done' && step.action !== 'probe' && !isRemoval(step),
    );
    if (verified.length > 0) this.#options.driver().noteVerified?.(verified.map(({ subject }) => componentOf(subject)));
  }

  #write(record: RolloutRecord): Results['commit'] {
    try {
      return void this.#options.journal.write(record);
    } catch (error) {
      return { failure: messageOf(error) };
    }
  }

  async #run(command: Exclude<Command, { readonly kind: 'commit' }>): Promise<Results[keyof Results]> {
    const { runtime, engine, onDeclared, reconfigure } = this.#options;
    const driver = this.#options.driver();
    switch (command.kind) {
      case 'declare': {
        const { declaration, forget } = command;
        const subjects = driver.subjects.length;
        if (declaration !== undefined) {
          driver.declare(declaration.components);
          onDeclared?.(declaration);
        }
        driver.forget(forget);
        if (declaration !== undefined || driver.subjects.length !== subjects) await engine.refreshSubjects();
        return undefined;
      }
      case 'wait':
        return void (await sleep(runtime.clock, command.forMs));
      case 'remove':
        return await this.#guarded(command.stop, async () =>
          (await engine.remove([command.subject], command.by)).get(command.subject),
        );
      case 'stop':
        return await this.#guarded(
          command.stop,
          async () => void (await engine.plannedStop(command.subject, command.forMs, command.by)),
        );
      case 'restart':
      case 'reload':
        return await this.#order(command);
      case 'reconfigure':
        return (await reconfigure?.(command.subject).catch((error) => ({ failure: messageOf(error) }))) ?? 'needs-restart';
      case 'switchover':
        return await engine.switchover({ ...command, acceptsSharedRefusal: true }).then(
          () => undefined,
          (error) => ({ failure: messageOf(error) }),
        );
      case 'check':
        return failureOf(await driver.hook(command.subject, 'check', undefined));
      case 'drain':
      case 'undrain':
        return failureOf(await driver.runForRollout(command.subject, command.kind, command.settings));
      case 'probe-proxy': {
        let failure: Results['probe-proxy'];
        for (let asked = 0; asked < command.times && failure === undefined; asked++)
          failure = failureOf(await driver.runForRollout(command.subject, 'probe', command.settings));
        return failure;
      }
      case 'guard':
        return await engine.stopGuard.foresee(command);
      case 'probe':
        return await this.probe(command.subject);
      default:
        return unreachable(command);
    }
  }

  async #guarded<Result>(stop: PlannedStop | undefined, begin: () => Promise<Result>): Promise<Result | Pick<Cover, 'awaited'>> {
    if (stop === undefined) return await begin();
    const begun: Promise<Result>[] = [];
    const objection = await this.#options.engine.stopGuard.pass(stop, () => void begun.push(begin()));
    return objection !== undefined && 'awaited' in objection ? objection : await begun[0]!;
  }

  async #order(command: Extract<Command, { readonly kind: 'restart' | 'reload' }>): Promise<Results['restart']> {
    const { engine } = this.#options;
    const { kind: action, subject, by, holdsDependants = false, stop } = command;
    const request = { by, force: false, holdsDependants, stop };
    try {
      return {
        incident: await (action === 'reload' ? engine.mend(subject, { ...request, action }) : engine.restart(subject, request)),
      };
    } catch (error) {
      if (!(error instanceof RequestRefused)) throw error;
      return error instanceof StopRefused && 'awaited' in error.objection ? error.objection : { failure: error.message };
    }
  }
}
