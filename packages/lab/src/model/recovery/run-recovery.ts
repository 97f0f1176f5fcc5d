// Runs the production engine over three simulated services, in virtual time. Its journal lies on the simulated disk, and is all that
// a new agent knows of the one before.
import type { Said } from '@reknit/base/codes';
import { createAgentCore, type Engine, type EngineEvent } from '@reknit/engine';
import { type Incident, NO_STORE, RequestRefused } from '@reknit/model';
import { createWorld, type Machine, type World } from '@reknit/runtime/simulated';
import type { Fault, Script } from '../faults.js';
import { AGENT_RESTART_MS, PROBING, type RecoveryFrame, SERVICES, type ServiceView, serviceOf } from './recovery-view.js';
import { ServiceDriver } from './service-driver.js';
import { Services } from './services.js';

/** The services start before time 0. */
const WARM_UP_MS = 15_000;
/** After each event, the engine's promises get this many turns to settle. */
const PROMISE_TURNS = 32;
const OPERATOR = 'you';

export async function runRecovery({ seed, faults, duration }: Script): Promise<readonly RecoveryFrame[]> {
  const host = new Host(seed);
  for (const fault of faults) {
    await host.runUntil(fault.at);
    await host.apply(fault);
  }
  await host.runUntil(duration);
  return host.frames.filter(({ at }) => at <= duration);
}

class Host {
  readonly frames: RecoveryFrame[] = [];
  readonly #world: World;
  readonly #machine: Machine;
  readonly #services: Services;
  readonly #incidents: Map<string, Incident> = new Map();
  readonly #heldBy: Map<string, readonly Said[]> = new Map();
  #agent: { readonly pid: number; readonly engine: Engine; readonly driver: ServiceDriver } | undefined;
  #mode: RecoveryFrame['mode'] = 'active';
  #origin = 0;
  #hasNews = false;
  #recorded = '';

  constructor(seed: number) {
    this.#world = createWorld({ seed });
    this.#machine = this.#world.machine('host');
    this.#services = new Services(this.#world, this.#machine);
    this.#world.after(0, () => this.#startAgent());
  }

  /** It ends within the millisecond, after the events at its start, so that a fault acts on what the user sees. */
  async runUntil(time: number): Promise<void> {
    let isReached = false;
    this.#world.after(WARM_UP_MS + time + 0.5 - this.#world.now, () => {
      isReached = true;
    });
    while (!isReached) {
      this.#world.step();
      await this.#settle();
    }
  }

  async apply({ kind, members: [member = 1] }: Fault): Promise<void> {
    const name = serviceOf(member);
    const target = this.#services.living(name)?.process;
    if (kind === 'crash') target?.end({ code: 1, signal: undefined }, 'ended');
    else if (kind === 'freeze') target?.stop();
    else if (kind === 'resume') target?.resume();
    else if (kind === 'fail') this.#services.fail(name);
    else if (kind === 'kill') this.#killAgent();
    else if (kind === 'approve') this.#approve(name);
    else if (kind === 'active' || kind === 'passive') this.#setMode(kind);
    await this.#settle();
  }

  #startAgent(): void {
    const runtime = this.#machine.boot();
    const driver = new ServiceDriver(runtime, this.#services);
    const onEvent = (event: EngineEvent): void => this.#hear(event);
    const { engine, start } = createAgentCore({
      runtime,
      driver,
      store: NO_STORE,
      journal: '/agent',
      observer: 'agent',
      onEvent,
    });
    this.#origin ||= runtime.clock.wall() + WARM_UP_MS;
    this.#agent = { pid: runtime.processes.self.pid, engine, driver };
    void start();
  }

  #killAgent(): void {
    if (this.#agent === undefined) return;
    this.#machine.kill();
    this.#agent = undefined;
    this.#heldBy.clear();
    this.#world.after(AGENT_RESTART_MS, () => this.#startAgent());
  }

  /** A dead agent takes no command. */
  #setMode(mode: RecoveryFrame['mode']): void {
    if (this.#agent === undefined) return;
    this.#mode = mode;
    this.#agent.engine.setMode({ mode: mode === 'active' ? undefined : mode, by: OPERATOR });
  }

  #approve(name: string): void {
    const incident = this.#incidents.get(name);
    if (incident?.phase.kind !== 'awaiting-approval') return;
    // After a refusal the plan goes on waiting, which the page shows.
    this.#agent?.engine.approve(incident.id, { by: OPERATOR, fingerprint: incident.phase.fingerprint }).catch((error) => {
      if (!(error instanceof RequestRefused)) throw error;
    });
  }

  /** The engine passes several phases in one instant. Each is shown for a millisecond, so that a step stops at it. */
  #hear({ about }: EngineEvent): void {
    this.#hasNews = true;
    if (about.kind === 'decision') return;
    this.#incidents.set(about.incident.subject, about.incident);
    if (about.kind === 'phase') this.#record((this.frames.at(-1)?.at ?? 0) + 1);
  }

  async #settle(): Promise<void> {
    for (let turn = 0; turn < PROMISE_TURNS; turn++) await undefined;
    if (this.#hasNews)
      for (const { subject, heldBy = [], coded } of this.#agent?.engine.status().subjects ?? [])
        this.#heldBy.set(
          subject,
          heldBy.map((text, place) => ({ text, ...coded?.heldBy?.[place] })),
        );
    this.#hasNews = false;
    this.#record(this.frames.at(-1)?.at ?? 0);
  }

  /** Adds a frame if anything has changed. */
  #record(notBefore: number): void {
    const now = Math.floor(this.#world.now - WARM_UP_MS);
    if (now < 0) return;
    const services = SERVICES.map((name) => this.#viewOf(name));
    const agent = { agentPid: this.#agent?.pid, mode: this.#mode };
    const key = JSON.stringify([agent, services.map(({ incident, ...rest }) => [rest, incident?.id, incident?.change])]);
    if (key === this.#recorded) return;
    this.#recorded = key;
    this.frames.push({ at: Math.max(now, notBefore), origin: this.#origin, services, ...agent });
  }

  #viewOf(name: string): ServiceView {
    const outcome = this.#agent?.driver.answers.get(name);
    const signal = this.#agent?.driver.signals(name).find((each) => each.kind === 'probe');
    return {
      name,
      state: this.#services.stateOf(name),
      pid: this.#services.living(name)?.process.identity.pid,
      probe: outcome && { outcome, failures: outcome === 'good' ? 0 : Math.min(signal?.failuresInARow ?? 0, PROBING.failures) },
      incident: this.#incidents.get(name),
      heldBy: this.#heldBy.get(name) ?? [],
    };
  }
}
