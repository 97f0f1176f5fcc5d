// One simulated program under the production engine, in virtual time. The guide's chapter on recovery runs it.
import { assert, type Millis } from '@reknit/base';
import { createAgentCore, ENGINE_DEFAULTS, type Engine } from '@reknit/engine';
import { type Driver, type Incident, NO_STORE, type Policy } from '@reknit/model';
import { DEFAULT_POLICY } from '@reknit/repair';
import type { ProcessIdentity, Runtime } from '@reknit/runtime';
import { createWorld } from '@reknit/runtime/simulated';

const SUBJECT = 'web-1';
const READY_AFTER_MS: Millis = 200;
/** The engine's longest chain of promises settles within this many turns. */
const PROMISE_TURNS = 32;
/** The program never exits by itself. */
const KILLED = { exit: { signal: 'SIGKILL' }, source: 'kernel exit notice' } as const;

/** The instance `web-1`, which answers 200 ms after each start. */
export class SimulatedService {
  readonly #world: ReturnType<typeof createWorld> = createWorld({ seed: 1 });
  readonly #runtime: Runtime = this.#world.machine('host').boot();
  readonly #engine: Engine;
  /** The process that became ready last. It may have exited since. */
  #ready: ProcessIdentity | undefined;

  constructor({ mode }: Pick<Policy, 'mode'>) {
    this.#world.program(SUBJECT, ({ clock, processes }) => {
      clock.after(READY_AFTER_MS, () => {
        this.#ready = processes.self;
      });
    });
    const driver = this.#createDriver({ ...DEFAULT_POLICY, mode, group: 'web' });
    const agent = createAgentCore({ runtime: this.#runtime, driver, store: NO_STORE, journal: '/agent', observer: 'agent' });
    this.#engine = agent.engine;
    void agent.start();
  }

  /** The engine's latest incident. */
  get incident(): Incident | undefined {
    return this.#engine.incidents().at(-1);
  }

  /** Advances virtual time. */
  async run(durationMs: Millis): Promise<void> {
    let isOver = false;
    this.#world.after(durationMs, () => {
      isOver = true;
    });
    while (!isOver) {
      for (let turn = 0; turn < PROMISE_TURNS; turn++) await undefined;
      this.#world.step();
    }
  }

  /** Stops the process as SIGSTOP does: it keeps its port, and answers nothing. */
  freeze(): void {
    assert(this.#ready !== undefined, 'the service has not started yet: call run first');
    this.#runtime.processes.signal(this.#ready, 'SIGSTOP');
  }

  /** Approves the plan that waits, as `reknit approve` does. */
  async approve(): Promise<void> {
    const { incident } = this;
    assert(incident?.phase.kind === 'awaiting-approval', 'no plan waits for an approval');
    const approval = this.#engine.approve(incident.id, { by: 'an operator', fingerprint: incident.phase.fingerprint });
    await Promise.all([approval, this.run(ENGINE_DEFAULTS.probeTimeoutMs)]);
  }

  #createDriver(policy: Policy): Driver {
    const { processes, clock } = this.#runtime;
    const state = (): string => (this.#ready === undefined ? 'gone' : processes.state(this.#ready));
    const kill = (process: ProcessIdentity): Promise<void> =>
      new Promise((resolve) => {
        processes.watch(process, () => resolve());
        processes.signal(process, 'SIGKILL');
      });
    return {
      subjects: [SUBJECT],
      policy: () => policy,
      checks: () => new Set(['identity', 'probe', 'soak']),
      endpoint: () => SUBJECT,
      state: (process) => processes.state(process),
      start: (_subject, _token, onEnd) =>
        processes.spawn({ command: SUBJECT, args: [], logFile: '/web.log' }, () => onEnd(KILLED)),
      watch: (_subject, process, onEnd) => processes.watch(process, () => onEnd(KILLED)),
      identify: async () =>
        state() === 'running' ? { process: this.#ready!, bootId: `${this.#ready!.pid}`, incarnation: SUBJECT } : undefined,
      probe: async (_subject, timeoutMs) => {
        if (state() === 'gone') return { connect: 'refused', health: 'not-tried' };
        if (state() === 'running') return { connect: 'accepted', health: 'good' };
        await new Promise<void>((resolve) => clock.after(timeoutMs, resolve));
        return { connect: 'accepted', health: 'silent' };
      },
      fence: (_subject, process) => kill(process).then(() => 'gone'),
      stop: (_subject, process) => kill(process).then(() => 'killed'),
    };
  }
}
