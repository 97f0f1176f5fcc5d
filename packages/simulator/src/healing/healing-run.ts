// In a healing run, faults hit members, and agents are killed at any of their effects. The engine's records must show for each
// fault that it was diagnosed correctly or rightly ignored, that it was repaired or rightly escalated, and that no healthy
// subject was touched. At the end all members serve and hold the same state, no incident is open, no step took effect twice, and
// no write is lost.
import type { Millis } from '@reknit/base';
import { createClient } from '@reknit/client';
import { type Incident, isClosed, isFinal } from '@reknit/model';
import { type Diagnosed, judgeHandling } from '../checkers/incident-outcome.js';
import { judgeHistory } from '../checkers/judge.js';
import { compareHashes, haveAppliedTheSame, haveConverged } from '../cluster/final-state.js';
import type { FinalState } from '../workloads/read-back.js';
import { endpointOf } from './agent-context.js';
import { HEALING_FAULTS } from './faults/catalogue.js';
import type { FaultScene, HealingFault } from './faults/healing-fault.js';
import { HealingCluster } from './healing-cluster.js';
import { IncidentsInStore } from './incidents-in-store.js';
import { Operator } from './operator.js';
import type { HealingOptions, HealingReport, Strike } from './options.js';
import type { PlannedDeath, SimulatedAgent } from './simulated-agent.js';
import type { SupervisedMember } from './supervised-member.js';

const READY_WITHIN: Millis = 30_000;
/** This covers back-off, verification and its soak, plus the death of an agent and the expiry of its session in the store. */
const MENDED_WITHIN: Millis = 240_000;
/** The load runs this long before each fault, so that every member has been heard for a while. */
const CALM_MS: Millis = 2000;
/** The engine must stay silent this long, which is several times the detection time of the slowest fault class. */
const QUIET_MS: Millis = 8000;
/** The wait after a transient fault. It is longer than a killed agent stays away, plus the time to find what is left. */
const PASSED_MS: Millis = 35_000;
/** A newly started agent must see the fault within this time. */
const SEEN_WITHIN: Millis = 3000;
/** A process that is started by hand must run within this time. */
const STARTED_WITHIN: Millis = 10_000;
const TRIES_BY_HAND = 3;
/** The load continues this long after the healing, so that the healed cluster's answers are checked too. */
const AFTER_MS: Millis = 500;

export const runHealing = (options: HealingOptions): Promise<HealingReport> => new HealingRun(options).run();

class HealingRun {
  readonly #options: HealingOptions;
  readonly #cluster: HealingCluster;
  readonly #inStore: IncidentsInStore;
  readonly #operator: Operator;
  readonly #violations: string[] = [];
  readonly #diagnosed: Diagnosed[] = [];
  /** The ids of the incidents that were already judged. */
  readonly #judged: Set<string> = new Set();
  #effects = 0;

  constructor(options: HealingOptions) {
    this.#options = options;
    this.#cluster = new HealingCluster(options);
    this.#inStore = new IncidentsInStore(this.#cluster);
    this.#operator = new Operator(this.#cluster);
  }

  async run(): Promise<HealingReport> {
    const { agents, workload, world, history, incidents, actions, violations } = this.#cluster;
    for (const agent of agents) agent.start();
    await this.#until(READY_WITHIN, 'all members are up', () => this.#cluster.isWell);
    workload.start();
    this.#inStore.begin();
    if (this.#options.quietFor !== undefined) await this.#quiet(this.#options.quietFor);
    for (const strike of this.#options.faults) await this.#strike(strike);
    await this.#judge();
    return {
      seed: this.#options.seed,
      violations: [...this.#violations, ...violations, ...actions.violations, ...actions.repeated],
      diagnosed: this.#diagnosed,
      effects: this.#effects,
      incidents: [...incidents.values()],
      actions: actions.all,
      operations: history.operations.length,
      virtualMs: world.now,
      digest: world.traceDigest(),
    };
  }

  /** Nothing is wrong, so the engine must not act, and must not suspect anything for long. */
  async #quiet(duration: Millis): Promise<void> {
    const { actions } = this.#cluster;
    const before = actions.all.length;
    await this.#cluster.advance(duration);
    for (const { kind, subject, at } of actions.all.slice(before))
      this.#violations.push(`false action: ${kind} of ${subject} at ${at} ms`);
    const { objections } = judgeHandling(HEALING_FAULTS.nothing, '', this.#news());
    this.#violations.push(...objections);
  }

  async #strike(strike: Strike): Promise<void> {
    await this.#cluster.advance(CALM_MS);
    const fault = strike.kind === 'power-loss' ? undefined : HEALING_FAULTS[strike.kind];
    const victim = this.#choose(strike.whom, fault);
    const agent = this.#cluster.agentOf(victim);
    const { doom } = this.#options;
    const scene = this.#sceneOf(victim);
    fault?.declare?.(scene);
    // Restart the agent so that its effects count from here. At its start it must find everything healthy and do nothing.
    if (doom !== undefined || fault?.declare !== undefined) await this.#rebirth(agent, doom);
    const { effects, lives } = agent;
    if (fault === undefined) await this.#losePower(victim, agent);
    else await this.#inflict(fault, scene);
    if (agent.lives === lives) this.#effects = agent.effects - effects;
  }

  /** The power loss may take the journal's last lines. Then there is no incident to report, only a process to start. */
  async #losePower(victim: SupervisedMember, agent: SimulatedAgent): Promise<void> {
    victim.member.crash('silent');
    // The machine comes back and its init system starts the agent, whatever was planned for it.
    agent.start();
    await this.#untilWhole(`loss of power of ${victim.name}`);
  }

  async #inflict(fault: HealingFault, scene: FaultScene): Promise<void> {
    const { victim } = scene;
    const subject = fault.subject ?? victim.name;
    this.#cluster.mayRefuse = true;
    fault.strike(scene);
    await this.#awaitEnd(fault, subject);
    await this.#awaitAgents();
    fault.removeCause?.(scene);
    await this.#cluster.advance(AFTER_MS);
    if (fault.response === 'escalate') await this.#startByHand(victim);
    await this.#awaitAgents();
    await this.#untilWhole(`${fault.kind} of ${subject}`);
    const news = this.#news();
    for (const { id } of news) this.#judged.add(id);
    const { diagnosedAs, rightlyNamed, objections } = judgeHandling(
      fault,
      subject,
      news.filter((incident) => !this.#isLeftUnproven(incident)),
    );
    this.#diagnosed.push(diagnosedAs);
    // The diagnosis may have died with an agent. A controller that takes over sees only the member's present state.
    const hasPassed = fault.passesAfter !== undefined && diagnosedAs === 'silence';
    const isUnknown = diagnosedAs === 'not-enough-evidence' || diagnosedAs === fault.fromOutside || hasPassed;
    const isNameLost = this.#options.doom !== undefined && !rightlyNamed && isUnknown;
    this.#violations.push(...(isNameLost ? objections.slice(1) : objections));
  }

  /**
   * A dead agent's mere suspicion is closed by the controller or by the restarted agent, which detects the fault again if it
   * persists.
   */
  #isLeftUnproven({ phase, diagnosis }: Incident): boolean {
    if (phase.kind !== 'expired') return false;
    return phase.reason.startsWith('its agent is gone') || (this.#options.doom !== undefined && diagnosis === undefined);
  }

  #sceneOf(victim: SupervisedMember): FaultScene {
    const { world, supervisedMembers, sampleServices } = this.#cluster;
    const name = `fault ${this.#diagnosed.length}`;
    const prng = world.prng(name);
    const client = createClient({
      endpoints: supervisedMembers.map((supervisedMember) => endpointOf(supervisedMember.name)),
      transport: this.#cluster.transport(`client of ${name}`),
    });
    return { world, supervisedMembers, sampleServices, client, victim, prng, after: (delay, act) => world.after(delay, act) };
  }

  async #rebirth(agent: SimulatedAgent, doom: PlannedDeath | undefined): Promise<void> {
    agent.kill(undefined);
    agent.start(doom);
    await this.#until(READY_WITHIN, `${agent.name} is back`, () => !agent.alive || agent.content);
  }

  #choose(whom: Strike['whom'], fault: HealingFault | undefined): SupervisedMember {
    const { agents, supervisedMembers } = this.#cluster;
    // The first member's agent supervises the components.
    if (fault?.subject !== undefined) return supervisedMembers[0]!;
    const controller = agents.find(({ engine }) => engine?.status().controller?.mine === true) ?? agents[0]!;
    const isIt: Readonly<Record<Strike['whom'], (supervisedMember: SupervisedMember) => boolean>> = {
      controller: (supervisedMember) => controller.caresFor(supervisedMember),
      other: (supervisedMember) => !controller.caresFor(supervisedMember),
      leader: ({ member }) => member.leads,
      follower: ({ member }) => !member.leads,
    };
    return supervisedMembers.find(isIt[fault?.strikes ?? whom]) ?? supervisedMembers[0]!;
  }

  /** Returns the incidents opened since the last fault was judged. */
  #news(): readonly Incident[] {
    return [...this.#cluster.incidents.values()].filter(({ id, request }) => !this.#judged.has(id) && request === undefined);
  }

  /** This only waits for the end. The judgement decides whether it was a good one. */
  async #awaitEnd({ kind, response, passesAfter, approved }: HealingFault, subject: string): Promise<void> {
    const what = `${kind} of ${subject} is dealt with`;
    if (response === 'nothing') {
      await this.#cluster.advance(QUIET_MS);
      return this.#until(MENDED_WITHIN, what, () => this.#news().every(isClosed));
    }
    // An incident that expired before it had a diagnosis may be opened again.
    const isOver = ({ phase, diagnosis }: Incident): boolean =>
      response === 'outlast'
        ? phase.kind === 'resolved' || (phase.kind === 'expired' && diagnosis !== undefined)
        : phase.kind === 'escalated' || (phase.kind === 'resolved' && response === 'heal');
    const isSettled = response === 'outlast' ? isFinal : isClosed;
    const { world } = this.#cluster;
    const passedAt = this.#options.doom === undefined ? Infinity : world.now + (passesAfter ?? Infinity) + PASSED_MS;
    return this.#until(MENDED_WITHIN, what, () => {
      if (approved === true) this.#operator.look();
      const news = this.#news();
      if (world.now > passedAt && this.#cluster.isWell && news.every(isClosed)) return true;
      return news.some((incident) => incident.subject === subject && isOver(incident)) && news.every(isSettled);
    });
  }

  /** A killed agent comes back, and may find faults that only it can see. */
  async #awaitAgents(): Promise<void> {
    const { agents } = this.#cluster;
    if (this.#options.doom?.againAfter === undefined || agents.every(({ alive }) => alive)) return;
    await this.#until(READY_WITHIN, 'killed agents are back', () => agents.every(({ alive }) => alive));
    await this.#cluster.advance(SEEN_WITHIN);
    await this.#until(MENDED_WITHIN, 'what they found is dealt with', () => this.#news().every(isClosed));
  }

  /** Starts the member as an operator would once the cause is gone, and repeats that if the agent died meanwhile. */
  async #startByHand(victim: SupervisedMember): Promise<void> {
    const agent = this.#cluster.agentOf(victim);
    const isUp = (): boolean => victim.member.member?.isReady === true && agent.content;
    for (let tries = 0; tries < TRIES_BY_HAND && !isUp(); tries++) {
      await this.#awaitAgents();
      const refused = (): void => undefined;
      void agent.engine?.restart(victim.name, { by: 'the run', force: false }).catch(refused);
      this.#cluster.onActivity();
      await this.#cluster.until(STARTED_WITHIN, () => isUp() || !agent.alive);
    }
  }

  /** Waits until no incident is open, in the view of each living agent and in the store for agents that never came back. */
  async #untilWhole(after: string): Promise<void> {
    const since = this.#cluster.world.now;
    const isFree = ({ engine }: SimulatedAgent): boolean => engine?.incidents().every(isClosed) ?? true;
    const isWhole = (): boolean =>
      this.#cluster.isWell && this.#cluster.agents.every(isFree) && this.#inStore.areClosedSince(since);
    await this.#until(MENDED_WITHIN, `mended after ${after}`, isWhole);
  }

  async #judge(): Promise<void> {
    const { workload, supervisedMembers, history } = this.#cluster;
    let final: FinalState | undefined;
    workload.stop(5000, () => workload.readBack(READY_WITHIN, (state) => void (final = state)));
    await this.#until(2 * READY_WITHIN, 'every key is read back', () => final !== undefined);
    const members = supervisedMembers.map(({ member }) => member);
    const areAlike = (): boolean => haveConverged(members) && haveAppliedTheSame(members);
    await this.#until(READY_WITHIN, 'all members have applied the same', areAlike);
    if (areAlike()) this.#violations.push(...compareHashes(members).map(({ rule, detail }) => `${rule}: ${detail}`));
    const { writes, linearizability } = judgeHistory(history.operations, final?.reads ?? new Map());
    if (linearizability.kind === 'violation') this.#violations.push(`linearizability: ${linearizability.reason}`);
    if (writes.lost > 0) this.#violations.push(`${writes.lost} acknowledged writes are lost`);
    if (writes.stale > 0) this.#violations.push(`${writes.stale} reads are stale`);
  }

  async #until(patience: Millis, what: string, done: () => boolean): Promise<void> {
    if (await this.#cluster.until(patience, done)) return;
    const open = this.#inStore.open.map(({ id, phase }) => `${id} ${phase.kind}`);
    this.#violations.push(`not within ${patience} ms: ${[what, this.#cluster.describe(), ...open].join('; ')}`);
  }
}
