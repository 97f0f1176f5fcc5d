// Whole machines in virtual time: members under load, and agents that heal them with the members' own store as their memory.
//
// Surprising: the engine waits by promises, the world knows none. After each event that reached an agent its promises go on,
// a fixed number of turns far beyond what a chain of them needs; so the run stays a function of the seed.
import type { Millis } from '@reknit/base';
import type { Transport } from '@reknit/client';
import { type EngineSettings, further, type Incident } from '@reknit/recovery';
import { createWorld, type World } from '@reknit/runtime/simulated';
import { createProtocolInvariants } from '../checkers/protocol-invariants.js';
import { newCoverage } from '../cluster/coverage.js';
import { createInvariantObserver } from '../cluster/invariant-observer.js';
import { drawPlan } from '../cluster/plan.js';
import { SimulatedClient } from '../cluster/simulated-client.js';
import { SimulatedMember } from '../cluster/simulated-member.js';
import { History } from '../history/history.js';
import { type RegisterWorkload, registerWorkload } from '../workloads/register-workload.js';
import { AgentLife } from './agent-life.js';
import { clientTransport } from './client-transport.js';
import { Company } from './company/company.js';
import { Deeds } from './deeds.js';
import { componentStruckBy } from './faults/catalogue.js';
import type { HealingOptions } from './options.js';
import { Patient, processTraces } from './patient.js';
import { SimulatedAgent, type SimulatedAgentOptions } from './simulated-agent.js';

const MEMBERS = 3;
const CLIENTS = 2;
/** The longest chains need less than 12: from there on more of them change nothing in a run. */
const PROMISE_TURNS = 32;
const SETTINGS: Partial<EngineSettings> = { verification: { soakMs: 1000, timeoutMs: 60_000, retryMs: 50 } };
/** Years of life in hours; each look reads all that a member holds. */
const SCRUB_EVERY_MS = 60_000;

export class HealingCluster {
  readonly world: World;
  readonly patients: readonly Patient[];
  readonly agents: readonly SimulatedAgent[];
  /** Beside the members, where a run asks for it. */
  readonly company: Company | undefined;
  readonly deeds: Deeds = new Deeds();
  readonly history: History = new History();
  readonly workload: RegisterWorkload;
  /** What the members themselves did against their rules. */
  readonly violations: string[] = [];
  /** By id, in the order in which they were heard of: the furthest that any agent told of each. */
  readonly incidents: Map<string, Incident> = new Map();
  /** Something was done to a member, for which it may refuse to start. */
  mayRefuse = false;
  readonly #options: HealingOptions;
  readonly #invariants = createProtocolInvariants(({ invariant, reason }) => this.violations.push(`${invariant}: ${reason}`));
  #stirred = false;

  constructor(options: HealingOptions) {
    this.#options = options;
    this.world = createWorld({ seed: options.seed });
    this.patients = Array.from({ length: MEMBERS }, (_, at) => new Patient(this.world, this.#newMember(`n${at + 1}`)));
    const cares =
      options.agents === 'one'
        ? [{ name: 'agent of all', machine: this.world.machine('host'), inCare: this.patients }]
        : this.patients.map((patient) => ({
            name: `agent of ${patient.name}`,
            machine: patient.member.machine,
            inCare: [patient],
          }));
    this.company = needsCompany(options) ? new Company(this.world, cares[0]!.machine, options.probes) : undefined;
    this.agents = cares.map((care, at) => this.#newAgent({ ...care, company: at === 0 ? this.company : undefined }));
    this.workload = this.#newWorkload();
  }

  readonly stir = (): void => {
    this.#stirred = true;
  };

  /** The way to the members of somebody who never dies. */
  transport(of: string): Transport {
    const { world, patients, stir } = this;
    const life = new AgentLife(Number.POSITIVE_INFINITY, () => undefined);
    return clientTransport({ world, prng: world.prng(of), patients, life, stir });
  }

  agentOf(patient: Patient): SimulatedAgent {
    return this.agents.find((agent) => agent.caresFor(patient))!;
  }

  /** Members serve, and every agent that lives is content. */
  get isWell(): boolean {
    const serve = this.patients.every(({ member }) => member.member?.group('default')?.hasLeader === true);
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
      if (!this.#stirred) continue;
      this.#stirred = false;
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

  #newAgent(care: Pick<SimulatedAgentOptions, 'name' | 'machine' | 'inCare' | 'company'>): SimulatedAgent {
    return new SimulatedAgent({
      ...care,
      world: this.world,
      prng: this.world.prng(care.name),
      patients: this.patients,
      deeds: this.deeds,
      settings: SETTINGS,
      stir: this.stir,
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
    const members = this.patients.map(({ member }) => member);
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

const needsCompany = ({ company, faults }: HealingOptions): boolean =>
  company ?? faults.some(({ kind }) => componentStruckBy(kind) !== undefined);
