// Two sample services run beside the members, so that a run can inject faults into declared components as drills do: a database,
// and a front end that needs it. Their processes outlive the agent that started them.
import type { Millis } from '@reknit/base';
import { LOG_DEFAULTS } from '@reknit/config';
import type { ProbeSpec, ProbeTiming } from '@reknit/diagnosis';
import type { ProcessComponent } from '@reknit/kinds';
import type { MarkedProcess } from '@reknit/linux';
import type { ProbeOutcome } from '@reknit/model';
import type { ProcessIdentity } from '@reknit/runtime';
import type { Machine, SimulatedProcess, World } from '@reknit/runtime/simulated';

interface SampleService {
  /** The name of the service and of its program. */
  readonly name: string;
  /** The first port is the usual one, and the others are spare. */
  readonly ports: readonly number[];
  /** The time from its start until it listens. */
  readonly opensAfter: Millis;
}

/** The database starts slowly enough for its absence to be noticed. */
const DATABASE: SampleService = { name: 'db', ports: [5432], opensAfter: 4000 };
const FRONT: SampleService = { name: 'front', ports: [8080, 8081], opensAfter: 50 };
/** No program runs with this argument. */
const BAD = '--bad';
/** A program exits with this code if its port is taken or its arguments are wrong. */
const EXIT_CODE = 98;
/** The front end waits this long for its database. */
const DATABASE_WITHIN: Millis = 200;

/** Each component has one instance. */
export const subjectOf = (name: string): string => `${name}-1`;
export const DATABASE_SUBJECT: string = subjectOf(DATABASE.name);
export const FRONT_SUBJECT: string = subjectOf(FRONT.name);

interface Launched {
  readonly subject: string;
  readonly environment: Readonly<Record<string, string>>;
}

export class SampleServices {
  #components: readonly ProcessComponent[];
  readonly #world: World;
  readonly #machine: Machine;
  /** The process that listens on each port. */
  readonly #listening: Map<number, ProcessIdentity> = new Map();
  /** The ports that a foreign program has taken. */
  readonly #taken: Set<number> = new Set();
  readonly #launched: Map<ProcessIdentity, Launched> = new Map();

  constructor(world: World, machine: Machine, probes: keyof typeof CADENCES = 'quick') {
    this.#components = [declare(DATABASE, [], CADENCES[probes]), declare(FRONT, [DATABASE.name], CADENCES[probes])];
    this.#world = world;
    this.#machine = machine;
    for (const { name, opensAfter } of [DATABASE, FRONT])
      world.program(name, ({ clock, processes: { self } }, [port, ...rest]) => {
        clock.after(opensAfter, () => {
          if (rest.includes(BAD) || this.#taken.has(Number(port)))
            machine.find(self)?.end({ code: EXIT_CODE, signal: undefined }, 'ended');
          else this.#listening.set(Number(port), self);
        });
      });
  }

  /** The declarations that a starting agent reads. */
  get components(): readonly ProcessComponent[] {
    return this.#components;
  }

  /** Lets the front end move to a spare port. */
  declareMoves(): void {
    const ladder = [['restart'], ['relocate'], ['page']] as const;
    this.#components = this.#components.map((component) =>
      component.name === FRONT.name ? { ...component, policy: { ...component.policy, ladder } } : component,
    );
  }

  /** Changes the front end's declaration so that it cannot start. */
  declareBadly(): void {
    this.#components = this.#components.map((component) =>
      component.name === FRONT.name ? { ...component, command: [...component.command, BAD] } : component,
    );
  }

  /** Lets a foreign program listen on the front end's port, after its process has ended. */
  takePort(): void {
    this.#taken.clear();
    for (const port of FRONT.ports) if (this.#at(port) !== undefined) this.#taken.add(port);
  }

  launched(process: ProcessIdentity, launched: Launched): void {
    this.#launched.set(process, launched);
  }

  /** Returns undefined while the subject is dead. */
  processOf(subject: string): SimulatedProcess | undefined {
    const [process] = this.#living.find(([, launched]) => launched.subject === subject) ?? [];
    return process === undefined ? undefined : this.#machine.find(process);
  }

  nameOf({ pid }: ProcessIdentity): string {
    return this.#living.find(([process]) => process.pid === pid)?.[1].subject ?? '';
  }

  environmentOf(pid: number): Readonly<Record<string, string>> {
    return this.#living.find(([process]) => process.pid === pid)?.[1].environment ?? {};
  }

  /** Returns the processes whose environment has this variable, grouped by its value. */
  marked(name: string): ReadonlyMap<string, readonly MarkedProcess[]> {
    return new Map(
      this.#living.flatMap(([{ pid }, { environment }]) =>
        environment[name] === undefined ? [] : [[environment[name], [{ pid, group: pid }]]],
      ),
    );
  }

  /** The kernel accepts connections for a stopped process too. */
  connect(port: number): ProbeOutcome {
    return this.#taken.has(port) || this.#at(port) !== undefined ? 'good' : 'refused';
  }

  /** The front end is healthy only if its database is. */
  ask(port: number, timeout: Millis, settle: (outcome: ProbeOutcome) => void): void {
    const asked = this.#at(port);
    if (asked === undefined) settle('refused');
    else if (asked.state === 'stopped') this.#world.after(timeout, () => settle('silent'));
    else if (port === DATABASE.ports[0]) settle('good');
    else
      this.ask(DATABASE.ports[0]!, Math.min(timeout, DATABASE_WITHIN), (outcome) => settle(outcome === 'good' ? 'good' : 'bad'));
  }

  get #living(): readonly [ProcessIdentity, Launched][] {
    return [...this.#launched].filter(([process]) => this.#machine.find(process) !== undefined);
  }

  #at(port: number): SimulatedProcess | undefined {
    const process = this.#listening.get(port);
    return process === undefined ? undefined : this.#machine.find(process);
  }
}

const declare = ({ name, ports }: SampleService, dependsOn: readonly string[], cadence: ProbeTiming): ProcessComponent => ({
  driver: 'process',
  name,
  instances: 1,
  // biome-ignore lint/suspicious/noTemplateCurlyInString: it is what stands in a declaration
  command: [name, '${port}'],
  cwd: '/',
  env: {},
  ports,
  stop: { signal: 'SIGTERM' },
  log: LOG_DEFAULTS,
  config: [],
  detect: [{ kind: 'probe', probe: HEALTH, ...cadence }],
  verify: { probes: [] },
  policy: { mode: 'active', dependsOn, maxConcurrent: 1, group: name, soakMs: 1000 },
});

const HEALTH: ProbeSpec = {
  kind: 'http',
  name: 'health',
  // biome-ignore lint/suspicious/noTemplateCurlyInString: it is what stands in a declaration
  url: 'http://127.0.0.1:${port}/health',
  method: 'GET',
  headers: {},
  expectStatus: [{ from: 200, to: 299 }],
};

const CADENCES: Readonly<Record<'quick' | 'default', ProbeTiming>> = {
  quick: { everyMs: 200, timeoutMs: 400, failures: 3 },
  /** These are the defaults of a probe in reknit.yaml. */
  default: { everyMs: 1000, timeoutMs: 5000, slowMs: 500, failures: 3, window: { share: 0.8, overMs: 10_000 } },
};
