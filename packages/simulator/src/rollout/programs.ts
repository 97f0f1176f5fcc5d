// The programs of a simulated rollout, and the production driver for them. They outlive the agent that started them.
import type { Millis } from '@reknit/base';
import { LOG_DEFAULTS } from '@reknit/config';
import { Detectors, type Instruments, type ProbeSpec } from '@reknit/diagnosis';
import type { ProcessComponent } from '@reknit/kinds';
import type { ProbeOutcome } from '@reknit/model';
import { type ComponentDriver, componentDriverOf, ProcessDriver } from '@reknit/programs';
import type { ProcessIdentity, Runtime } from '@reknit/runtime';
import type { Machine, World } from '@reknit/runtime/simulated';

const READY_AFTER_MS = 60;
const JOB_MS = 300;

/**
 * The version `broken` exits before it is ready, `unwell` answers with errors, and `missing` cannot be started. With `:SUBJECT`
 * appended, that holds for this instance only.
 */
const FAULTS = ['broken', 'unwell', 'missing'] as const;

const faultOf = (subject: string, version: string): string | undefined =>
  FAULTS.find((fault) => [fault, `${fault}:${subject}`].includes(version));

export const isBroken = (subject: string, version: string): boolean => faultOf(subject, version) !== undefined;

const HEALTH: ProbeSpec = {
  kind: 'http',
  name: 'health',
  url: `http://\${subject}`,
  method: 'GET',
  headers: {},
  expectStatus: [],
};

export const program = (name: string, version: string, instances: number): ProcessComponent => ({
  driver: 'process',
  name,
  instances,
  command: ['program', `\${subject}`, version],
  cwd: '/',
  env: {},
  ports: [],
  stop: { signal: 'SIGTERM' },
  log: LOG_DEFAULTS,
  config: [],
  detect: [{ kind: 'probe', probe: HEALTH, everyMs: 200, timeoutMs: 400, failures: 3 }],
  verify: { probes: [] },
  policy: { mode: 'active', dependsOn: [], maxConcurrent: 1, group: name, soakMs: 200 },
});

export const job = (name: string, version: string): ProcessComponent => {
  const { policy, ...rest } = program(name, version, 1);
  return { ...rest, command: [...rest.command, 'job'], detect: [], policy: { ...policy, oneShot: true } };
};

export interface Launched {
  readonly subject: string;
  readonly version: string;
  readonly process: ProcessIdentity;
  readonly env: Readonly<Record<string, string>>;
  readonly at: Millis;
  isReady: boolean;
  /** The time at which a job has finished. */
  finishedAt?: Millis;
}

export class Programs {
  readonly launched: Launched[] = [];
  readonly #world: World;
  readonly #machine: Machine;
  readonly #probe: ((subject: string) => ProbeOutcome) | undefined;

  /** @param probe answers the probe of a living process, in place of its version. With it the detectors run too. */
  constructor(world: World, machine: Machine, probe?: (subject: string) => ProbeOutcome) {
    this.#probe = probe;
    this.#world = world;
    this.#machine = machine;
    world.program('program', ({ clock, processes: { self } }, [, , kind]) => {
      clock.after(kind === 'job' ? JOB_MS : READY_AFTER_MS, () => {
        const own = this.launched.find(({ process }) => process.pid === self.pid)!;
        if (faultOf(own.subject, own.version) === 'unwell') return;
        if (isBroken(own.subject, own.version)) machine.find(self)?.end({ code: 7, signal: undefined }, 'ended');
        else if (kind === 'job') {
          own.finishedAt = world.now;
          machine.find(self)?.end({ code: 0, signal: undefined }, 'ended');
        } else own.isReady = true;
      });
    });
  }

  get living(): readonly Launched[] {
    return this.launched.filter(({ process }) => this.#machine.find(process) !== undefined);
  }

  /** The version with which each instance serves. */
  get serving(): ReadonlyMap<string, string> {
    return new Map(this.living.filter(({ isReady }) => isReady).map(({ subject, version }) => [subject, version]));
  }

  driver(runtime: Runtime, components: readonly ProcessComponent[], surplus: readonly string[]): ComponentDriver {
    const own = runtime.processes;
    const processes: Runtime['processes'] = {
      self: own.self,
      identify: (pid) => own.identify(pid),
      state: (process) => own.state(process),
      signal: (process, signal) => own.signal(process, signal),
      watch: (process, onGone) => own.watch(process, onGone),
      spawn: (options, onExit) => {
        const [subject = '', version = ''] = options.args;
        const process = own.spawn(options, onExit);
        this.launched.push({ subject, version, process, env: options.env ?? {}, at: this.#world.now, isReady: false });
        return process;
      },
    };
    const instruments: Instruments = {
      ask: (probe) =>
        new Promise((resolve) => {
          runtime.clock.after(1, () => {
            const own = this.living.find(({ subject }) => probe.kind === 'http' && probe.url === `http://${subject}`);
            const isUnwell = own !== undefined && faultOf(own.subject, own.version) === 'unwell';
            const outcome =
              (own && this.#probe?.(own.subject)) ?? (own?.isReady === true ? 'good' : isUnwell ? 'bad' : 'refused');
            resolve({ outcome, detail: outcome });
          });
        }),
      scrape: async () => ({ kind: 'none', detail: 'nobody here has metrics' }),
      tail: () => ({ read: () => ({ lines: [], skippedBytes: 0, position: undefined }), close: () => undefined }),
      room: async () => undefined,
    };
    return componentDriverOf(
      new ProcessDriver({
        runtime: { ...runtime, processes },
        components,
        surplus,
        instruments,
        ...(this.#probe && { detectors: new Detectors({ runtime, instruments }) }),
        directory: '/components',
        platform: {
          groups: {
            isAlive: ({ leader }) => own.state(leader) !== 'gone',
            signal: ({ leader }, signal) => own.signal(leader, signal === 'SIGKILL' || signal === 'SIGCONT' ? signal : 'SIGTERM'),
            marked: (name) => new Map(this.living.map(({ env, process: { pid } }) => [env[name] ?? '', [{ pid, group: pid }]])),
            variableOf: (pid, name) => this.living.find(({ process }) => process.pid === pid)?.env[name],
          },
          startObstacle: ({ subject, args }) =>
            faultOf(subject, args[1] ?? '') === 'missing' ? 'there is no program' : undefined,
          modifiedAt: () => 0,
          endOf: () => undefined,
          rotate: () => undefined,
          readEffort: () => undefined,
          lookAt: () => [],
        },
      }),
    );
  }
}
