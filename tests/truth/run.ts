// Carries out a plan in a world, and records what was true, what was reported and what was paged.
import { type Faults, faultsAfter, isOff, isRunning, isTroubled, mendsOf, NO_FAULTS } from './faults.js';
import { Operator } from './operator.js';
import { isWhole, openPages } from './timeline.js';
import {
  type CommandStep,
  componentsOf,
  type Deployment,
  type FaultStep,
  type History,
  type Host,
  hasBackup,
  instancesOf,
  isCommand,
  type Plan,
  type PlannedStep,
  type Span,
  type World,
} from './world.js';

const SAMPLE_EVERY_MS = 1000;
/** The first inspection after a step comes once the conditions must show it. */
const INSPECT_FIRST_MS = 22_000;
const INSPECT_EVERY_MS = 45_000;
/** The fleet gets this long to become healthy: at the start, and once all is mended. It covers a back-off and a verification. */
const SETTLE_MS = 180_000;
const SETTLE_POLL_MS = 5000;
/** Reknit gets these polls to recover by itself before the operator looks at its incidents. */
const ATTEND_EVERY_POLLS = 5;
/** The hosts are also asked while a command runs. */
const ASK_DURING_COMMAND_MS = 12_000;

type Recording = { -readonly [Key in 'steps' | 'samples' | 'statuses' | 'restores']: History[Key][number][] };

/** It neither starts nor ends the world. It throws if the fleet is not healthy to begin with, or a step cannot be made. */
export async function runPlan(world: World, plan: Plan): Promise<History> {
  const run = new Run(world, plan);
  const sampling = run.sampleUntilEnd();
  // A failure is thrown below, once the steps have ended.
  sampling.catch(() => {});
  try {
    if (!(await run.settle())) throw new Error(`the deployment did not become healthy: ${run.describeLatest()}`);
    run.forgetStart();
    await run.inspect();
    for (const planned of plan.steps) if (!(await run.make(planned))) break;
    for (const step of mendsOf(run.faults)) await run.make({ step, holdMs: 0 });
    if (plan.steps.at(-1)?.awaits !== 'health') await run.settle();
    await run.inspect();
  } finally {
    run.end();
    await sampling;
  }
  return {
    hosts: plan.hosts,
    store: plan.store,
    workload: plan.workload,
    hasProxy: plan.hasProxy,
    hasClients: plan.hasClients,
    requests: world.requests?.()?.slice(),
    views: world.views?.().slice(),
    ...run.recording,
    pages: [...world.pages()],
  };
}

class Run {
  readonly recording: Recording = { steps: [], samples: [], statuses: [], restores: [] };
  faults: Faults = NO_FAULTS;
  readonly #world: World;
  readonly #operator: Operator;
  readonly #deployment: Deployment;
  readonly #commands: Promise<void>[] = [];
  #underWay: FaultStep = { kind: 'nothing' };
  #round: number | undefined;
  #isEnded = false;

  constructor(world: World, deployment: Deployment) {
    this.#world = world;
    this.#operator = new Operator(world, {
      hosts: deployment.hosts,
      isReachable: (host) => this.#isReachable(host),
      homeOf: (instance) => this.recording.samples.findLast(({ serving }) => instance in serving)!.serving[instance]!,
    });
    this.#deployment = deployment;
  }

  end(): void {
    this.#isEnded = true;
  }

  /** The reports of a fleet that is still starting are not judged. */
  forgetStart(): void {
    this.recording.statuses.length = 0;
  }

  describeLatest(): string {
    return JSON.stringify([this.recording.samples.at(-1), ...this.recording.statuses.slice(-this.#deployment.hosts.length)]);
  }

  async sampleUntilEnd(): Promise<void> {
    const world = this.#world;
    for (let write = 1; !this.#isEnded; write++) {
      const from = world.now();
      const [reality, stored] = await Promise.all([world.look(), world.write(write)]);
      this.recording.samples.push({ from, to: world.now(), ...reality, write, stored });
      await world.wait(Math.max(0, from + SAMPLE_EVERY_MS - world.now()));
    }
  }

  /** Returns false if the step awaits health in vain. */
  async make({ step, holdMs, isInBackground, awaits, round }: PlannedStep): Promise<boolean> {
    const { backup } = this.faults;
    this.#round = round;
    if (isCommand(step)) {
      if (this.#commands.length === 0) await this.#awaitCalm(step);
      this.#begin(step);
    } else await this.#apply(step);
    if (awaits === 'commands' || (isCommand(step) && !isInBackground)) await this.#awaitCommands();
    if (awaits === 'health') {
      const isHealthy = await this.settle();
      // Without a restore between them, the backup's outages in two rounds would look like one.
      await this.#restore();
      return isHealthy;
    }
    await this.#hold(holdMs, backup !== this.faults.backup);
    return true;
  }

  async #hold(holdMs: number, isBackupStep: boolean): Promise<void> {
    const world = this.#world;
    const to = world.now();
    if (holdMs < INSPECT_FIRST_MS) return world.wait(holdMs);
    // This restore tells since when the backup has been unusable.
    if (isBackupStep) await this.#restore();
    for (let afterMs = INSPECT_FIRST_MS; ; afterMs += INSPECT_EVERY_MS) {
      const isLast = afterMs + INSPECT_FIRST_MS / 2 > holdMs;
      await world.wait(Math.max(0, to + (isLast ? holdMs : afterMs) - world.now()));
      await this.inspect();
      if (isLast) return;
    }
  }

  /** The restore follows the claims that it tests. */
  async inspect(): Promise<void> {
    await this.#askHosts();
    await this.#restore();
  }

  /** Waits until all serves, every host says so and no page is open. Returns false if that does not happen. */
  async settle(): Promise<boolean> {
    const world = this.#world;
    const isHealthy = await this.#until(async () => {
      const sample = this.recording.samples.at(-1);
      if (sample === undefined || !isWhole(this.#deployment, sample)) return false;
      const statuses = await this.#askHosts();
      // The page of a series of failures stays open for ten minutes, which the judge allows only after a real series.
      const unsteady = statuses.flatMap(({ status }) => status.conditions ?? []).filter((each) => each.unsteady !== undefined);
      const open = openPages(world.pages(), world.now());
      if (open.some(({ conditions }) => !unsteady.some(({ id }) => id === conditions?.[0]))) return false;
      return statuses.every(
        ({ status }) => status.exitCode === 0 && (!hasBackup(this.#deployment) || status.backup?.verified != null),
      );
    });
    if (!isHealthy) await this.#askHosts();
    return isHealthy;
  }

  /** Waits until what earlier faults have left is over, so that the outcome of a command is certain. */
  async #awaitCalm({ kind, component }: CommandStep): Promise<void> {
    if (isTroubled(this.faults, component) || (this.faults.passive !== undefined && kind !== 'mode')) return;
    const concerned = kind === 'drain' || kind === 'rebalance' ? componentsOf(this.#deployment) : [component ?? []].flat();
    const components = concerned.filter((name) => kind !== 'mode' && !isOff(this.faults, name));
    const instances = components.flatMap(instancesOf);
    const matters = (id: string): boolean =>
      id === 'store' || id.startsWith('host/') || components.some((name) => id === `component/${name}`);
    await this.#until(async () => {
      const { stored, serving } = this.recording.samples.at(-1)!;
      if (!stored || this.#operator.hasLateCommand || !instances.every((instance) => instance in serving)) return false;
      const conditions = (await this.#askHosts()).flatMap(({ status }) => status.conditions ?? []);
      return conditions.every(({ id, state }) => state === 'ok' || !matters(id));
    });
  }

  /** Lets time pass until something holds. In a round, the operator meanwhile does what Reknit has asked a person for. */
  async #until(holds: () => Promise<boolean>): Promise<boolean> {
    const world = this.#world;
    for (let poll = 1, deadline = world.now() + SETTLE_MS; world.now() < deadline; poll++) {
      if (await holds()) return true;
      if (poll % ATTEND_EVERY_POLLS === 0 && this.#round !== undefined) await this.#attend();
      await world.wait(SETTLE_POLL_MS);
    }
    return false;
  }

  async #attend(): Promise<void> {
    for (const component of componentsOf(this.#deployment)) {
      // A rejected failover holds until somebody tries to approve it. That try fails, and has the plan offered again.
      for (const { host, id, subject, phase } of await this.#operator.incidentsOf(component))
        if (subject === component && phase === 'rejected') await this.#world.command(host, { name: 'approve', incident: id });
      const phases = (await this.#operator.incidentsOf(component)).map(({ phase }) => phase);
      if (phases.includes('awaiting-approval')) this.#begin({ kind: 'approve', component });
      else if (phases.includes('escalated') || phases.includes('rejected'))
        await this.#apply({ kind: 'mend-program', component });
      await this.#awaitCommands();
    }
  }

  async #apply(planned: FaultStep): Promise<void> {
    const primary = this.recording.samples.findLast(({ data }) => data?.primary !== undefined)?.data?.primary;
    const step =
      planned.kind === 'kill-instance' && planned.instance === 'primary' ? { ...planned, instance: primary! } : planned;
    this.#underWay = step;
    const { from, to } = await this.#timed(() => this.#world.apply(step));
    this.#underWay = { kind: 'nothing' };
    this.recording.steps.push({ from, to, step, round: this.#round });
    this.faults = faultsAfter(this.faults, step);
  }

  #begin(step: CommandStep): void {
    const ending = this.#timed(() => this.#operator.carryOut(step)).then(({ from, to, result }) => {
      this.recording.steps.push({ from, to, step, round: this.#round, ...result });
      this.faults = faultsAfter(this.faults, step);
    });
    // A failure is thrown where the commands are awaited.
    ending.catch(() => {});
    this.#commands.push(ending);
  }

  async #awaitCommands(): Promise<void> {
    const isOver = Promise.all(this.#commands.splice(0)).then(() => true);
    while (!(await Promise.race([isOver, this.#world.wait(ASK_DURING_COMMAND_MS)]))) await this.#askHosts();
  }

  #isReachable(host: Host): boolean {
    return isRunning(this.faults, host) && isRunning(faultsAfter(this.faults, this.#underWay), host);
  }

  async #askHosts(): Promise<Recording['statuses']> {
    const asked = this.#deployment.hosts
      .filter((host) => isRunning(this.faults, host))
      .map(async (host) => {
        const { from, to, result } = await this.#timed(() => this.#world.status(host));
        return { from, to, host, status: result };
      });
    const statuses = await Promise.all(asked);
    this.recording.statuses.push(...statuses);
    return statuses;
  }

  async #restore(): Promise<void> {
    if (!hasBackup(this.#deployment)) return;
    const { from, to, result } = await this.#timed(() => this.#world.restore());
    this.recording.restores.push({ from, to, restored: result });
  }

  async #timed<Result>(work: () => Promise<Result>): Promise<Span & { readonly result: Result }> {
    const from = this.#world.now();
    const result = await work();
    return { from, to: this.#world.now(), result };
  }
}
