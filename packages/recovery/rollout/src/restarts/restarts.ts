// The restarts of components on one host. A restart is an order and no revision: each component has a rollout machine of its own for
// them, beside the one for deploys, so a restart takes the same steps and blocks nothing but its own component.
//
// A deploy and a restart never work on the same component. The restart is refused while the deploy has steps there, and ends when a
// deploy gets some.
import type { Millis } from '@reknit/base';
import { componentOf, type Run, type RunBook } from '@reknit/model';
import type { ApplyAnswer, Beside, Input, Progress, RestartRequest } from '../contract.js';
import { type Neighbours, RolloutExecutor, type RolloutJournal, type RolloutOptions } from '../executor.js';
import { isPlainJob } from '../jobs/migrations.js';
import type { RunCause } from '../jobs/run-recorder.js';
import { currentStep, drainedSubjects, isChanging, isUnderWay, openSteps, type Rollout, type RolloutRecord } from '../record.js';
import {
  type RestartFile,
  type RestartPlace,
  readRestarts,
  type StoredRestart,
  withPast,
  writeRestarts,
} from './restart-book.js';

interface RestartReport extends Progress {
  /** It rises with each change of this report and starts again with each agent process. */
  readonly sequence: number;
  /** The revision of the declaration that is in force. */
  readonly revision: number;
  readonly rollout?: Rollout;
  /** The latest restart of the fleet, if that is another one. */
  readonly ofFleet?: Rollout;
}

/** The machine of one component's restarts, and its record. */
export interface RestartLane {
  readonly executor: RolloutExecutor;
  readonly journal: RolloutJournal & {
    readonly report: RestartReport;
    /** Resolves as soon as the report has another sequence than this one. */
    reportAfter(sequence: number): Promise<RestartReport>;
  };
}

export interface RestartOptions extends RestartPlace {
  readonly runs: RunBook;
  /** This host takes the orders of a controller. */
  readonly followsFleet: boolean;
}

export class Restarts {
  /** Carries out the deploys of this host. */
  readonly deploys: RolloutExecutor;
  readonly #options: RestartOptions;
  readonly #ofDeploys: RolloutOptions;
  readonly #lanes: Map<string, RestartLane> = new Map();
  readonly #backAt: Map<string, Millis> = new Map();
  #file: RestartFile;
  #end: Input | undefined;

  constructor(options: RestartOptions, ofDeploys: RolloutOptions) {
    const { latest, recent } = readRestarts(options);
    const kept = [...latest].filter(([, { fleet }]) => options.followsFleet || fleet === undefined);
    this.#options = options;
    this.#ofDeploys = ofDeploys;
    this.#file = { latest: new Map(kept), recent };
    this.deploys = new RolloutExecutor({ ...ofDeploys, neighbours: this.#neighboursOfDeploys() });
  }

  /** Answers as soon as the order is durable. Rejects with RequestRefused. One that takes up edited files deploys them. */
  async restart(request: RestartRequest): Promise<ApplyAnswer> {
    const { revision, declaration } = this.#deployed;
    if (declaration.components.every(({ name }) => name !== request.component)) return await this.deploys.restart(request);
    const answer = await this.laneOf(request.component).executor.restart({ ...request, isOrder: true });
    return answer.rollout === undefined ? await this.deploys.restart(request) : { ...answer, revision };
  }

  /** Returns what a cancellation would end: the deploy under way, or else the latest restart. The run of a job comes last. */
  cancellable(): Rollout | undefined {
    const { rollout } = this.#deployed;
    const open = this.underWay();
    return isUnderWay(rollout) ? rollout : (open.findLast(({ restartOf = '' }) => !this.#isJob(restartOf)) ?? open.at(-1));
  }

  /** Answers like `RolloutExecutor.cancel`. */
  async cancel(by: string): Promise<ApplyAnswer> {
    const component = this.cancellable()?.restartOf;
    if (component === undefined) return await this.deploys.cancel(by);
    return { ...(await this.laneOf(component).executor.cancel(by)), revision: this.#deployed.revision };
  }

  /** Resolves as soon as the report on the component's restarts has another sequence than this one. */
  async reportAfter(component: string, sequence: number): Promise<RestartReport> {
    if (!this.#file.latest.has(component)) return { sequence: 1, revision: this.#deployed.revision };
    return await this.laneOf(component).journal.reportAfter(sequence);
  }

  /** Lists the restarts that are under way, those that have left an instance drained, and those that have failed in this revision. */
  reports(): readonly (RestartReport & { readonly rollout: Rollout })[] {
    return [...this.#file.latest].flatMap(([component, { rollout, inForce }]) => {
      const hasFailed = rollout.phase === 'failed' && inForce === this.#deployed.revision && !this.#isJob(component);
      const isShown = isUnderWay(rollout) || hasFailed || drainedSubjects(rollout).length > 0;
      return isShown ? { ...this.laneOf(component).journal.report, rollout } : [];
    });
  }

  /** The oldest comes first. */
  underWay(): readonly Rollout[] {
    const open = [...this.#file.latest.values()].filter(({ rollout }) => isUnderWay(rollout));
    return open.sort((a, b) => a.at - b.at).map(({ rollout }) => rollout);
  }

  /** Whether a deploy or a restart is stopping or starting what serves. The run of a job stops nothing. */
  get isChanging(): boolean {
    return isChanging(this.#deployed.rollout) || this.underWay().some(({ restartOf = '' }) => !this.#isJob(restartOf));
  }

  /** Returns the deploy that keeps this component from being restarted now. */
  deployOf(component: string): Rollout | undefined {
    const { rollout, declaration } = this.#deployed;
    if (!isUnderWay(rollout)) return undefined;
    const own = declaration.components.find(({ name }) => name === component);
    // Any other component may get more steps on the way back.
    const steps = own !== undefined && isPlainJob(own, declaration.components) ? openSteps(rollout) : (rollout?.steps ?? []);
    return steps.some(({ subject }) => componentOf(subject) === component) ? rollout : undefined;
  }

  /** Returns undefined unless an order or a deploy has asked for this start of a job. */
  causeOfRun(subject: string): RunCause | undefined {
    const component = componentOf(subject);
    const isAt = (rollout: Rollout | undefined): rollout is Rollout =>
      rollout !== undefined && isUnderWay(rollout) && currentStep(rollout)?.subject === subject;
    const order = this.#file.latest.get(component)?.rollout;
    if (isAt(order) && this.#runOf(order, subject) === undefined)
      return { trigger: 'manual', by: order.by, order: order.revision };
    const deploy = this.#deployed.rollout;
    return isAt(deploy) ? { trigger: 'deploy', by: deploy.by } : undefined;
  }

  laneOf(component: string): RestartLane {
    const known = this.#lanes.get(component);
    if (known !== undefined) return known;
    const { runtime, engine, rules, soakMs, isInFleet, driver, servesOn } = this.#ofDeploys;
    const journal = this.#journalOf(component);
    const neighbours = this.#neighboursOfLane(component);
    const shared = { runtime, engine, rules, soakMs, isInFleet, driver, ...(servesOn && { servesOn }) };
    const lane = { journal, executor: new RolloutExecutor({ ...shared, journal, neighbours }) };
    this.#lanes.set(component, lane);
    if (this.#end !== undefined) lane.executor.send(this.#end);
    return lane;
  }

  get #deployed(): RolloutRecord {
    return this.#ofDeploys.journal.record;
  }

  #isJob(component: string): boolean {
    return this.#deployed.declaration.components.some(({ name, policy }) => name === component && policy.oneShot === true);
  }

  /** The machine takes the first step of an order before that is published. */
  #runOf(order: Rollout, subject: string): Run | undefined {
    const component = componentOf(subject);
    const { rollout, at = 0 } = this.#file.latest.get(component) ?? {};
    const runs = isSameOrder(rollout, order) && this.#isJob(component) ? this.#options.runs.list(component) : [];
    return runs.find((each) => each.subject === subject && each.order === order.revision && each.startedAt >= at);
  }

  #forgetRemovedJobs(): void {
    const { rollout, previous, declaration } = this.#deployed;
    for (const { name, policy } of rollout?.phase === 'applied' ? (previous?.components ?? []) : [])
      if (policy.oneShot === true && declaration.components.every((each) => each.name !== name)) this.#options.runs.forget(name);
  }

  #neighboursOfDeploys(): Neighbours {
    const executors = (): readonly RolloutExecutor[] => [...this.#lanes.values()].map(({ executor }) => executor);
    return {
      backAt: this.#backAt,
      busy: () => executors().find((each) => each.isChanging),
      beside: (): Beside => ({
        steps: this.underWay().flatMap((each) => currentStep(each) ?? []),
        drained: [...this.#file.latest.values()].flatMap(({ rollout }) => drainedSubjects(rollout)),
      }),
      onInput: (input) => {
        if (input.kind === 'interrupt' || input.kind === 'end') {
          for (const { restartOf } of this.underWay()) this.laneOf(restartOf!);
          this.#end = input;
        }
        if (input.kind === 'resume') for (const { rollout } of this.reports()) this.laneOf(rollout.restartOf!);
        if (PASSED_ON.has(input.kind)) for (const each of executors()) each.send(input);
      },
      onPublished: () => {
        this.#forgetRemovedJobs();
        for (const each of executors()) each.send({ kind: 'deploy' });
      },
      onUndrained: (subject) => this.#lanes.get(componentOf(subject))?.executor.send({ kind: 'undrained', subject }),
    };
  }

  #neighboursOfLane(component: string): Neighbours {
    return {
      backAt: this.#backAt,
      beside: (): Beside => {
        const { declaration, rollout } = this.#deployed;
        const deploy = this.deployOf(component);
        const steps = (deploy === undefined ? [] : openSteps(deploy)).slice(0, 1);
        const drained = rollout === undefined ? [] : drainedSubjects(rollout);
        return { steps, drained, declaration, deploy, runOf: (order, subject) => this.#runOf(order, subject) };
      },
      onUndrained: (subject) => this.deploys.send({ kind: 'undrained', subject }),
    };
  }

  #journalOf(component: string): RestartLane['journal'] {
    const { clock } = this.#ofDeploys.runtime;
    const followers = new Set<() => void>();
    let latest = { sequence: 1, progress: {} as Progress, at: 0 };
    /** The file between its write and the publication that follows at once. */
    let written: RestartFile | undefined;
    const record = (): RolloutRecord => {
      const { revision = 0, rollout, fleet } = this.#file.latest.get(component) ?? {};
      return { declaration: this.#deployed.declaration, revision, rollout, fleet };
    };
    const report = (): RestartReport => {
      const { rollout, fleet } = record();
      const ofFleet = rollout?.isOfFleet === true ? undefined : fleet?.rollout;
      const { sequence, progress, at } = latest;
      const leftMs = progress.leftMs && Math.max(0, Math.round(progress.leftMs + at - clock.now()));
      const { revision } = this.#deployed;
      return { sequence, revision, ...(rollout && { rollout }), ...(ofFleet && { ofFleet }), ...progress, leftMs };
    };
    return {
      path: this.#options.path,
      get record() {
        return record();
      },
      get report() {
        return report();
      },
      reportAfter: async (sequence) => {
        if (sequence === latest.sequence) await new Promise<void>((resolve) => void followers.add(resolve));
        return report();
      },
      write: (next) => {
        const file = this.#with(component, next);
        writeRestarts(this.#options, file);
        written = file;
      },
      publish: (next, progress) => {
        this.#file = written ?? this.#with(component, next);
        written = undefined;
        latest = { sequence: latest.sequence + 1, progress, at: clock.now() };
        for (const follower of followers) follower();
        followers.clear();
      },
    };
  }

  /** The restarts of components that are no longer declared are dropped once they have ended. */
  #with(component: string, { revision, rollout, fleet }: RolloutRecord): RestartFile {
    const { latest, recent } = this.#file;
    if (rollout === undefined) return this.#file;
    const last = latest.get(component);
    const isSame = last !== undefined && isSameOrder(last.rollout, rollout);
    const { at, inForce } = isSame
      ? last
      : { at: Math.floor(this.#ofDeploys.runtime.clock.wall()), inForce: this.#deployed.revision };
    const stored: StoredRestart = { revision, rollout, fleet, at, inForce };
    const { components } = this.#deployed.declaration;
    const kept = [...latest].filter(([name, each]) => isUnderWay(each.rollout) || components.some((one) => one.name === name));
    const isRun = this.#isJob(component) || fleet?.declaration.components[0]?.policy.oneShot === true;
    return { latest: new Map([...kept, [component, stored]]), recent: isRun ? recent : withPast(recent, stored) };
  }
}

const isSameOrder = (one: Rollout | undefined, other: Rollout): boolean =>
  one?.revision === other.revision && one.isOfFleet === other.isOfFleet;

/** The machines of restarts get these inputs of the machine of deploys too. */
const PASSED_ON: ReadonlySet<Input['kind']> = new Set<Input['kind']>(['resume', 'exit', 'killed', 'interrupt', 'end']);
