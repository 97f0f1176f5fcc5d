// One to three production agents in virtual time, for the tests of rollouts. Each host starts from the first file, and later
// versions reach it only as revisions.
import { readFileSync, writeFileSync } from 'node:fs';
import { FLOOR_LEVEL } from '@reknit/base';
import { isUnderWay, type Rollout, restartsIn } from '@reknit/host/agent';
import { LEVEL_KEY } from '@reknit/model';
import { applyFile, type ChangeOptions, type ChangeResult, restartComponent } from '@reknit/operations/apply';
import { askAgent, readAgentConfig } from '@reknit/operations/cluster';
import { OPERATOR } from '../truth/virtual/commands.js';
import { VirtualWorld } from '../truth/virtual/virtual-world.js';
import { HOSTS, type Host, JOB, type Plan } from '../truth/world.js';

type Components = Readonly<Record<string, object>>;

const LOOK_EVERY_MS = 100;
const PROGRAM = { driver: 'process', command: ['true'], cwd: '/' };

/** `web-1` starts on a, and `web-2` on b. */
export const web = (version: string, fields: object = {}): Components => ({
  web: {
    ...PROGRAM,
    ...{ instances: 2, ports: [1111, 1112, 1113], env: { VERSION: version }, whenCutOff: 'run', rollout: { pause: '1s' } },
    detect: [{ http: `http://127.0.0.1:\${port}/` }],
    ...fields,
  },
});

/** The migration runs on the last host. */
export const migrated = (version: string, hosts: readonly Host[] = HOSTS): Components => ({
  [JOB]: { ...PROGRAM, oneShot: true, env: { VERSION: version }, ...(hosts.length > 1 && { hosts: hosts.slice(-1) }) },
  ...web(version, { recover: { dependsOn: [JOB] } }),
});

export const stepsOf = ({ rollout }: ChangeResult): readonly string[] =>
  rollout!.steps!.map(({ action, subject, host, outcome }) => `${action} ${subject} on ${host}: ${outcome}`);

export class VirtualFleet {
  readonly world: VirtualWorld;
  readonly hosts: readonly Host[];
  readonly log: string[] = [];
  /** The warnings of all plans. */
  readonly warnings: string[] = [];
  onLine: ((line: string) => unknown) | undefined;
  /** Each version of `web` that has served. */
  readonly served: Set<string> = new Set();
  /** The versions that have served before their migration. */
  readonly early: Set<string> = new Set();
  /** The times at which the last instance of `web` has stopped serving. */
  readonly outages: number[] = [];
  /** The components that the truth checker declares for the workload. */
  readonly usual: Components;
  readonly #file: { readonly fleet: object; readonly components: Components };

  constructor(plan: Partial<Plan>) {
    const complete: Plan = { seed: 1, hosts: HOSTS, store: 'external', workload: 'jobs', steps: [], ...plan };
    this.world = new VirtualWorld(complete, (at, host, text) => {
      this.onLine?.(text);
      this.log.push(`${Math.round(at % 1e6)} ${host} ${text.split(' {')[0]}`);
    });
    this.#file = JSON.parse(readFileSync(this.world.pathOf('reknit.yaml'), 'utf8'));
    this.hosts = complete.hosts;
    this.usual = this.#file.components;
  }

  write(name: string, components: Components, fleet: object = {}, sections: object = {}): string {
    const file = {
      ...this.#file,
      ...sections,
      fleet: this.#file.fleet && { ...this.#file.fleet, remoteCommands: true, ...fleet },
      components,
    };
    const isForFleets = (key: string): boolean => key === 'whenCutOff' && file.fleet === undefined;
    writeFileSync(
      this.world.pathOf(name),
      JSON.stringify(file, (key, value) => (isForFleets(key) ? undefined : value)),
    );
    return this.world.pathOf(name);
  }

  /** The operation gets the options of a change of all hosts. */
  run(operation: (options: ChangeOptions) => Promise<ChangeResult>, on: Host = 'a'): Promise<ChangeResult> {
    const onPlanned = (_: unknown, warnings: readonly string[]): void => void this.warnings.push(...warnings);
    return this.world.runOn(on, () => operation({ ...OPERATOR, onPlanned, fleet: this.hosts.length > 1 }));
  }

  apply(components: Components, on?: Host, confirm: readonly string[] = []): Promise<ChangeResult> {
    const file = this.write('next.yaml', components);
    return this.run((options) => applyFile(file, { ...options, confirm }), on);
  }

  restart(component: string, on: Host = 'a'): Promise<ChangeResult> {
    return this.run((options) => restartComponent(this.world.pathOf(on), component, options), on);
  }

  /** As `reknit upgrade finish` does. */
  async setLevel(level: number): Promise<void> {
    await this.world.client.kv.put({ key: `truth/${LEVEL_KEY}`, value: `${level}` });
  }

  configOf(host: Host) {
    return readAgentConfig(this.world.pathOf(host))!;
  }

  /** Lists the latest deploy of a host, and the latest restart of each component. */
  rolloutsOf(host: Host): readonly Rollout[] {
    const restarts = [...restartsIn(this.world.pathOf(host)).latest.values()];
    return [this.configOf(host), ...restarts].flatMap(({ rollout }) => rollout ?? []);
  }

  get revisions(): readonly (number | undefined)[] {
    return this.hosts.map((host) => this.configOf(host).revision);
  }

  async controller(): Promise<Host> {
    const { controller } = await this.world.runOn('a', () => askAgent(undefined, undefined, (agent) => agent.status()));
    return controller!.observer.at(-1) as Host;
  }

  async versions(): Promise<readonly string[]> {
    const entries = Object.entries((await this.world.look()).versions).filter(([subject]) => subject.startsWith('web-'));
    return entries.sort().map(([, version]) => version);
  }

  async until(holds: () => boolean | Promise<boolean>, everyMs = LOOK_EVERY_MS): Promise<void> {
    for (const deadline = this.world.now() + 240_000; !(await holds()); await this.world.wait(everyMs))
      if (this.world.now() > deadline) throw new Error(`this has not come true: ${holds}`);
  }

  untilStep(subject: string, outcome: 'done' | undefined, on: Host = 'a'): Promise<void> {
    const isThere = (rollout: Rollout): boolean =>
      isUnderWay(rollout) && rollout.steps!.find((step) => step.outcome === outcome)?.subject === subject;
    return this.until(() => this.rolloutsOf(on).some(isThere));
  }

  /** Waits until all hosts have the same record, nothing is under way, and `status` is content. */
  settled(): Promise<void> {
    return this.until(async () => {
      const configs = this.hosts.map((host) => this.configOf(host));
      const stamps = new Set(configs.map(({ fleetRecord }) => JSON.stringify(fleetRecord?.stamp)));
      if (stamps.size > 1 || this.hosts.some((host) => this.rolloutsOf(host).some(isUnderWay))) return false;
      return (await this.world.status('a')).health === 'healthy';
    }, 1000);
  }

  async watch(): Promise<never> {
    for (let serving = 0; ; await this.world.wait(LOOK_EVERY_MS)) {
      const [versions, { migrated = [] }] = [await this.versions(), await this.world.look()];
      if (versions.length === 0 && serving > 0) this.outages.push(this.world.now());
      serving = versions.length;
      for (const version of versions) this.served.add(version);
      for (const version of versions) if (!migrated.includes(version)) this.early.add(version);
    }
  }
}

/**
 * @param first by default, what the truth checker declares for the workload
 * @param plan with `isUpgrading` the fleet has the level of the last release
 */
export async function inFleet(
  first: Components | undefined,
  scenario: (fleet: VirtualFleet) => Promise<void>,
  { isUpgrading, ...plan }: Partial<Plan> & { readonly isUpgrading?: true } = {},
): Promise<void> {
  const fleet = new VirtualFleet(plan);
  const { world } = fleet;
  const run = async (): Promise<void> => {
    // The store elects its leader first.
    if (isUpgrading) await world.wait(5000).then(() => fleet.setLevel(FLOOR_LEVEL));
    fleet.write('reknit.yaml', first ?? fleet.usual);
    await world.start();
    await fleet.settled();
    await Promise.race([fleet.watch(), scenario(fleet)]);
  };
  try {
    await world.time.during(run());
  } catch (error) {
    throw Object.assign(error as Error, { log: fleet.log.join('\n') });
  } finally {
    await world.time.during(world.close());
  }
}
