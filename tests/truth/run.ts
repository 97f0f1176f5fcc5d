// Carries out a plan in a world, and records what was true, what was reported and what was paged.
import { type Faults, faultsAfter, isOff, isRunning, mendsOf, NO_FAULTS } from './faults.js';
import { Operator } from './operator.js';
import type { Plan, PlannedStep } from './plan.js';
import { instancesOf, isWhole, openPages } from './timeline.js';
import { type CommandStep, type History, HOSTS, isCommand, type Span, type Step, type World } from './world.js';

const SAMPLE_EVERY_MS = 1000;
/** The first inspection after a step comes once the conditions must show it. */
const INSPECT_FIRST_MS = 22_000;
const INSPECT_EVERY_MS = 45_000;
/** The fleet gets this long to become healthy: at the start, and once all is mended. It covers a back-off and a verification. */
const SETTLE_MS = 180_000;
const SETTLE_POLL_MS = 5000;
/** The hosts are also asked while a command runs. */
const ASK_DURING_COMMAND_MS = 12_000;

type Recording = { -readonly [Key in 'steps' | 'samples' | 'statuses' | 'restores']: History[Key][number][] };

/** It neither starts nor ends the world. It throws if the fleet is not healthy to begin with, or a step cannot be made. */
export async function runPlan(world: World, plan: Plan): Promise<History> {
  const run = new Run(world, plan.store === 'members');
  const sampling = run.sampleUntilEnd();
  // A failure is thrown below, once the steps have ended.
  sampling.catch(() => {});
  try {
    if (!(await run.settle())) throw new Error(`the fleet did not become healthy: ${run.describeLatest()}`);
    run.forgetStart();
    await run.inspect();
    for (const { step, holdMs, during } of plan.steps) await run.hold(step, holdMs, during);
    for (const step of mendsOf(run.faults)) await run.hold(step, 0);
    await run.settle();
    await run.inspect();
  } finally {
    run.end();
    await sampling;
  }
  return { store: plan.store, ...run.recording, pages: [...world.pages()] };
}

class Run {
  readonly recording: Recording = { steps: [], samples: [], statuses: [], restores: [] };
  faults: Faults = NO_FAULTS;
  readonly #world: World;
  readonly #operator: Operator;
  readonly #hasBackup: boolean;
  #isEnded = false;

  constructor(world: World, hasBackup: boolean) {
    this.#world = world;
    this.#operator = new Operator(world);
    this.#hasBackup = hasBackup;
  }

  end(): void {
    this.#isEnded = true;
  }

  /** The reports of a fleet that is still starting are not judged. */
  forgetStart(): void {
    this.recording.statuses.length = 0;
  }

  describeLatest(): string {
    return JSON.stringify([this.recording.samples.at(-1), ...this.recording.statuses.slice(-HOSTS.length)]);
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

  async hold(step: Step, holdMs: number, during?: PlannedStep['during']): Promise<void> {
    const world = this.#world;
    if (isCommand(step)) await this.#awaitCalm(step);
    const make = async () => (isCommand(step) ? await this.#command(step, during) : void (await world.apply(step)));
    const { from, to, result: succeeded } = await this.#timed(make);
    this.recording.steps.push({ from, to, step, succeeded, ...(during?.step.kind === 'lose-hosts' && { hasLostHost: true }) });
    const isBackupStep = faultsAfter(this.faults, step).backup !== this.faults.backup;
    this.faults = faultsAfter(this.faults, step);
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
    for (const deadline = world.now() + SETTLE_MS; world.now() < deadline; await world.wait(SETTLE_POLL_MS)) {
      const sample = this.recording.samples.at(-1);
      if (sample === undefined || !isWhole(sample) || openPages(world.pages(), world.now()).length > 0) continue;
      const statuses = await this.#askHosts();
      if (statuses.every(({ status }) => status.exitCode === 0 && (!this.#hasBackup || status.backup?.verified != null)))
        return true;
    }
    await this.#askHosts();
    return false;
  }

  /** Waits until what earlier faults have left is over, so that the outcome of a command is certain. */
  async #awaitCalm({ component }: CommandStep): Promise<void> {
    const world = this.#world;
    const instances = isOff(this.faults, component) ? [] : instancesOf(component);
    const matters = (id: string): boolean =>
      id === 'store' || id.startsWith('host/') || (instances.length > 0 && id === `component/${component}`);
    for (const deadline = world.now() + SETTLE_MS; world.now() < deadline; await world.wait(SETTLE_POLL_MS)) {
      const { stored, serving } = this.recording.samples.at(-1)!;
      if (!stored || !instances.every((instance) => instance in serving)) continue;
      const conditions = (await this.#askHosts()).flatMap(({ status }) => status.conditions ?? []);
      if (conditions.every(({ id, state }) => state === 'ok' || !matters(id))) return;
    }
  }

  async #disturb({ step, afterMs }: NonNullable<PlannedStep['during']>): Promise<void> {
    await this.#world.wait(afterMs);
    if (step.kind === 'lose-hosts') this.#operator.giveUp(step.hosts);
    const { from, to } = await this.#timed(() => this.#world.apply(step));
    this.recording.steps.push({ from, to, step });
    this.faults = faultsAfter(this.faults, step);
  }

  async #command(step: CommandStep, during: PlannedStep['during']): Promise<boolean> {
    const outcome = this.#operator.carryOut(step);
    if (during !== undefined) await this.#disturb(during);
    const isOver = outcome.then(() => true);
    while (!(await Promise.race([isOver, this.#world.wait(ASK_DURING_COMMAND_MS)]))) await this.#askHosts();
    return await outcome;
  }

  async #askHosts(): Promise<Recording['statuses']> {
    const asked = HOSTS.filter((host) => isRunning(this.faults, host)).map(async (host) => {
      const { from, to, result } = await this.#timed(() => this.#world.status(host));
      return { from, to, host, status: result };
    });
    const statuses = await Promise.all(asked);
    this.recording.statuses.push(...statuses);
    return statuses;
  }

  async #restore(): Promise<void> {
    if (!this.#hasBackup) return;
    const { from, to, result } = await this.#timed(() => this.#world.restore());
    this.recording.restores.push({ from, to, restored: result });
  }

  async #timed<Result>(work: () => Promise<Result>): Promise<Span & { readonly result: Result }> {
    const from = this.#world.now();
    const result = await work();
    return { from, to: this.#world.now(), result };
  }
}
