// This cluster simulates whole machines: members under load, and agents that heal them and keep their records in the members'
// store.
//
// The engine waits on promises, which the simulated world does not know. So after each event that reached an agent, the run lets
// a fixed number of promise turns pass, far more than any chain needs. This keeps the run a function of its seed.
import type { Millis } from '@reknit/base';
import type { Transport } from '@reknit/client';
import type { EngineSettings } from '@reknit/engine';
import { further, type Incident } from '@reknit/model';
import { createWorld, type World } from '@reknit/runtime/simulated';
import { createProtocolInvariants } from '../checkers/protocol-invariants.js';
import { newCoverage } from '../cluster/coverage.js';
import { createInvariantObserver } from '../cluster/invariant-observer.js';
import { drawPlan } from '../cluster/plan.js';
import { SimulatedClient } from '../cluster/simulated-client.js';
import { SimulatedMember } from '../cluster/simulated-member.js';
import { History } from '../history/history.js';
import { type RegisterWorkload, registerWorkload } from '../workloads/register-workload.js';
import { ActionLog } from './action-log.js';
import { AgentLifetime } from './agent-lifetime.js';
import { clientTransport } from './client-transport.js';
import { componentStruckBy } from './faults/catalogue.js';
import type { HealingOptions } from './options.js';
import { SampleServices } from './sample-services/sample-services.js';
import { SimulatedAgent, type SimulatedAgentOptions } from './simulated-agent.js';
import { processTraces, SupervisedMember } from './supervised-member.js';

const MEMBERS = 3;
const CLIENTS = 2;
/** The longest promise chains need fewer than 12 turns, and more turns do not change a run. */
const PROMISE_TURNS = 32;
const SETTINGS: Partial<EngineSettings> = { verification: { soakMs: 1000, timeoutMs: 60_000, retryMs: 50 } };
/** Each scrub reads all of a member's data, so it is rare enough for runs of several hours. */
const SCRUB_EVERY_MS = 60_000;

export class HealingCluster {
  readonly world: World;
  readonly supervisedMembers: readonly SupervisedMember[];
  readonly agents: readonly SimulatedAgent[];
  /** The sample services beside the members, if the run has them. */
  readonly sampleServices: SampleServices | undefined;
  readonly actions: ActionLog = new ActionLog();
  readonly history: History = new History();
  readonly workload: RegisterWorkload;
  /** The violations by the members themselves. */
  readonly violations: string[] = [];
  /** The latest known state of each incident, by id, in the order of their first reports. */
  readonly incidents: Map<string, Incident> = new Map();
  /** A fault was injected for which a member may refuse to start. */
  mayRefuse = false;
  readonly #options: HealingOptions;
  readonly #invariants = createProtocolInvariants(({ invariant, reason }) => this.violations.push(`${invariant}: ${reason}`));
  #hasActivity = false;

  constructor(options: HealingOptions) {
    this.#options = options;
    this.world = createWorld({ seed: options.seed });
    this.supervisedMembers = Array.from(
      { length: MEMBERS },
      (_, at) => new SupervisedMember(this.world, this.#newMember(`n${at + 1}`)),
    );
    const scopes =
      options.agents === 'one'
        ? [{ name: 'agent of all', machine: this.world.machine('host'), supervised: this.supervisedMembers }]
        : this.supervisedMembers.map((supervisedMember) => ({
            name: `agent of ${supervisedMember.name}`,
            machine: supervisedMember.member.machine,
            supervised: [supervisedMember],
          }));
    this.sampleServices = needsSampleServices(options)
      ? new SampleServices(this.world, scopes[0]!.machine, options.probes)
      : undefined;
    this.agents = scopes.map((scope, at) =>
      this.#newAgent({ ...scope, sampleServices: at === 0 ? this.sampleServices : undefined }),
    );
    this.workload = this.#newWorkload();
  }

  readonly onActivity = (): void => {
    this.#hasActivity = true;
  };

  /** Returns a transport for a client that is never killed. */
  transport(of: string): Transport {
    const { world, supervisedMembers, onActivity } = this;
    const life = new AgentLifetime({ atEffect: Number.POSITIVE_INFINITY }, () => undefined);
    return clientTransport({ world, prng: world.prng(of), supervisedMembers, life, onActivity });
  }

  agentOf(supervisedMember: SupervisedMember): SimulatedAgent {
    return this.agents.find((agent) => agent.caresFor(supervisedMember))!;
  }

  /** The members serve, and no living agent sees a problem. */
  get isWell(): boolean {
    const serve = this.supervisedMembers.every(({ member }) => member.member?.group('default')?.hasLeader === true);
    return serve && this.agents.every((agent) => !agent.alive || agent.content);
  }

  async until(patience: Millis, done: () => boolean): Promise<boolean> {
    const deadline = this.world.now + patience;
    while (!done()) {
      if (this.world.now >= deadline) return false;
      await this.advance(20);
    }
    return true;
  }

  async advance(duration: Millis): Promise<void> {
    const { world } = this;
    let reached = false;
    world.after(duration, () => void (reached = true));
    while (!reached) {
      world.step();
      if (!this.#hasActivity) continue;
      this.#hasActivity = false;
      for (let turn = 0; turn < PROMISE_TURNS; turn++) await undefined;
    }
  }

  describe(): string {
    return this.agents
      .map(({ name, engine }) => {
        const subjects = engine?.status().subjects.map(({ subject, state, reason = '' }) => `${subject} ${state} ${reason}`);
        return `${name}: ${subjects?.join(', ') ?? 'dead'}`;
      })
      .join('; ');
  }

  #newMember(name: string): SimulatedMember {
    const coverage = newCoverage();
    const ignored = (): void => undefined;
    const names = Array.from({ length: MEMBERS }, (_, at) => `n${at + 1}`);
    return new SimulatedMember({
      machine: this.world.machine(name),
      cluster: names.map((each) => ({ name: each, peerUrls: [`http://${each}:2380`] })),
      state: 'new',
      plan: drawPlan(this.world.prng('plan'), []).cluster,
      protocol: this.#options.protocol ?? 'raft',
      prng: this.world.prng(`member ${name}`),
      observer: createInvariantObserver({
        node: name,
        invariants: this.#invariants,
        coverage,
        onLeader: ignored,
        onDecided: ignored,
      }),
      coverage,
      onFatal: ({ rule, detail }) => this.violations.push(`${rule}: ${detail}`),
      log: undefined,
      traces: processTraces(() => this.mayRefuse),
      scrubEvery: SCRUB_EVERY_MS,
    });
  }

  #newAgent(scope: Pick<SimulatedAgentOptions, 'name' | 'machine' | 'supervised' | 'sampleServices'>): SimulatedAgent {
    return new SimulatedAgent({
      ...scope,
      world: this.world,
      prng: this.world.prng(scope.name),
      supervisedMembers: this.supervisedMembers,
      actions: this.actions,
      settings: SETTINGS,
      onActivity: this.onActivity,
      onEvent: ({ about, text }, agent) => {
        this.#options.onEvent?.(this.world.now, agent, text);
        if ('incident' in about) this.#noteIncident(about.incident);
      },
    });
  }

  #noteIncident(incident: Incident): void {
    const known = this.incidents.get(incident.id);
    this.incidents.set(incident.id, known === undefined ? incident : further(known, incident));
  }

  #newWorkload(): RegisterWorkload {
    const { operationsPerSecond = 10 } = this.#options;
    const { world, history } = this;
    const prng = world.prng('workload');
    const members = this.supervisedMembers.map(({ member }) => member);
    const shared = { world, members, keyspace: 'default', coverage: newCoverage() };
    return registerWorkload({
      clients: Array.from(
        { length: CLIENTS },
        (_, first) => new SimulatedClient({ ...shared, prng: prng.fork(`client ${first}`), first }),
      ),
      keys: ['a', 'b', 'c', 'd'],
      history,
      clock: {
        now: () => world.now,
        after: (delay, callback) => {
          let live = true;
          world.after(delay, () => live && callback());
          return { cancel: () => void (live = false) };
        },
      },
      random: () => prng.next(),
      thinkTime: (1000 * CLIENTS) / operationsPerSecond,
    });
  }
}

const needsSampleServices = ({ sampleServices, faults }: HealingOptions): boolean =>
  sampleServices ?? faults.some(({ kind }) => componentStruckBy(kind) !== undefined);
