// Plays a list of arbitrary events against engines on faulty hosts, lifts the faults in two stages, and says what went wrong.
import { unreachable } from '@reknit/base';
import type { SubjectStatus } from '@reknit/health';
import { type ActOutcome, type Policy, RequestRefused } from '@reknit/model';
import { type Fault, type FaultyAgent, FaultyHost, type Site } from './faulty-host.js';
import { World } from './world.js';

export type SubjectEvent =
  | 'kill'
  | 'exit-0'
  | 'sigstop'
  | 'sigcont'
  | 'start-by-hand'
  | 'restart'
  | 'reload'
  | 'repair'
  | 'replace'
  | 'approve'
  | 'reject'
  | 'acknowledge'
  | 'planned-stop'
  | 'remove-or-add'
  | 'pause'
  | 'resume'
  | 'passive'
  | 'observe'
  | 'active';
export type HostEvent = 'kill-switch' | 'cut-off' | 'stop-all';

export type Happening =
  | { readonly kind: SubjectEvent | HostEvent }
  /** It begins, or ends if it holds. */
  | { readonly kind: 'fault'; readonly fault: Fault }
  | { readonly kind: 'outcome'; readonly outcome: ActOutcome['kind'] }
  /** The agent dies after so many more effects, and the next one starts soon. */
  | { readonly kind: 'agent-dies'; readonly afterEffects: number };

/** It happens on the host that runs the subject, or on the first. */
export type Event = Happening & { readonly afterMs: number; readonly subject: string };

export interface Scenario {
  /** Programs on one host, members of the store on one host, or programs that may run on two. */
  readonly kind: 'programs' | 'store' | 'fleet';
  readonly slowMs: number;
  /** Of n1, n2 and so on. */
  readonly policies: readonly Partial<Policy>[];
  readonly events: readonly Event[];
}

export interface Outcome {
  readonly violations: readonly string[];
  readonly log: readonly string[];
  readonly changes: readonly string[];
}

const PLANNED_STOP_MS = 6000;
const AGENT_DOWN_MS = 300;
/** The longest back-off and the pause between two verifications take a minute each. */
const SETTLES_WITHIN_MS = 130_000;
/** Back-off allows about ten starts in the first minute. Each event may begin it anew. */
const STARTS_PER_EVENT = 12;
const SUSTAINED_START_EVERY_MS = 10_000;

export async function play(scenario: Scenario): Promise<Outcome> {
  const run = new Run(scenario);
  const { violations, log } = run.site;
  // An assertion that fails after a command's answer rejects a promise that nobody awaits.
  const others = process.listeners('unhandledRejection');
  const onError = (error: unknown): void => void violations.unshift(error instanceof Error ? `${error.stack}` : String(error));
  process.removeAllListeners('unhandledRejection').on('unhandledRejection', onError);
  await run.play().catch(onError);
  await new Promise((resolve) => setImmediate(resolve));
  process.removeListener('unhandledRejection', onError);
  for (const listener of others) process.on('unhandledRejection', listener);
  return { violations, log, changes: run.hosts.flatMap(({ changes }) => changes) };
}

class Run {
  readonly site: Site;
  readonly hosts: readonly FaultyHost[];
  readonly #scenario: Scenario;
  readonly #world: World;
  /** Hosts on which a stop of everything, or a change of the subjects, is under way. */
  readonly #changing: Set<FaultyAgent> = new Set();

  constructor(scenario: Scenario) {
    const { kind, slowMs } = scenario;
    const isFleet = kind === 'fleet';
    const names = isFleet ? ['a', 'b'] : ['a'];
    const policies = scenario.policies.map((declared, index): [string, Policy] => {
      const subject = `n${index + 1}`;
      const ofKind = kind === 'store' ? ({ group: 'store', voters: true } as const) : isFleet ? { hosts: names } : {};
      return [subject, { mode: 'active', dependsOn: [], maxConcurrent: 1, group: subject, ...ofKind, ...declared }];
    });
    this.#scenario = scenario;
    this.#world = new World({ recordsElsewhere: kind !== 'store', ...(isFleet ? { isFleet } : {}) });
    this.site = {
      world: this.#world,
      policies: new Map(policies),
      isStore: kind === 'store',
      isFleet,
      slowMs,
      faults: new Map(policies.map(([subject]) => [subject, new Set()])),
      outcomes: new Map(),
      unseen: new Set(),
      violations: [],
      log: [],
    };
    this.hosts = names.map((name) => new FaultyHost(this.site, name));
  }

  async play(): Promise<void> {
    const { clock } = this.#world;
    const began = clock.now();
    this.#restartDeadAgents();
    await clock.advance(3000);
    for (const event of this.#scenario.events) {
      await clock.advance(event.afterMs);
      this.site.log.push(`${clock.now()} # ${JSON.stringify(event)}`);
      this.#happen(event);
    }
    await clock.advance(5000);
    await this.#settle('restraints', () => this.#liftRestraints());
    await this.#settle('faults', () => this.#liftFaults());
    const allowed = STARTS_PER_EVENT * (this.#scenario.events.length + 1) + (clock.now() - began) / SUSTAINED_START_EVERY_MS;
    const changes = this.hosts.flatMap((host) => host.changes);
    for (const subject of this.site.policies.keys())
      if (changes.filter((change) => change === `${subject} start`).length > allowed) this.site.violations.push('starts spin');
  }

  #restartDeadAgents(): void {
    for (const host of this.hosts) if (!host.agent.alive) host.restartAgent();
    this.#world.clock.after(AGENT_DOWN_MS, () => this.#restartDeadAgents());
  }

  #happen(event: Event): void {
    const { subject } = event;
    const world = this.#world;
    const { faults, outcomes } = this.site;
    const process = world.living(subject);
    const host = this.hosts.find(({ name }) => name === process?.host) ?? this.hosts[0]!;
    if (!faults.has(subject)) return;
    switch (event.kind) {
      case 'kill':
        return world.kill(subject);
      case 'exit-0':
        return world.end(process?.identity.pid ?? 0, { code: 0 });
      case 'sigstop':
      case 'sigcont':
        if (process !== undefined) process.silent = event.kind === 'sigstop';
        return;
      case 'start-by-hand':
        if (process === undefined && this.site.policies.get(subject)?.oneShot !== true)
          this.site.unseen.add(world.launch(subject, 'by hand', host.name).identity.pid);
        return;
      case 'fault':
        if (!faults.get(subject)?.delete(event.fault)) faults.get(subject)?.add(event.fault);
        return this.#endKilled();
      case 'outcome':
        return void outcomes.set(subject, event.outcome);
      case 'agent-dies':
        host.agent.effectsLeft = event.afterEffects;
        if (event.afterEffects === 0) host.agent.alive = false;
        return;
      case 'kill-switch':
        host.hasKillSwitch = !host.hasKillSwitch;
        return;
      case 'cut-off':
        return void (world.cutOff.delete(host.name) || world.cutOff.add(host.name));
      default:
        if (host.agent.alive && host.agent.hasStarted) this.#command(host, event.kind, subject);
    }
  }

  /** A process that was killed while the kernel waited for a disk ends when the disk answers. */
  #endKilled(): void {
    for (const { identity, subject, unkillable } of [...this.#world.processes.values()])
      if (unkillable && !this.site.faults.get(subject)?.has('unkillable')) this.#world.end(identity.pid, { signal: 'SIGKILL' });
  }

  #command(
    host: FaultyHost,
    kind: Exclude<SubjectEvent, 'kill' | 'exit-0' | 'sigstop' | 'sigcont' | 'start-by-hand'> | 'stop-all',
    subject: string,
  ): void {
    const { agent } = host;
    const { engine } = agent;
    const by = 'ada';
    if (kind === 'stop-all' || kind === 'remove-or-add') {
      if (this.#changing.has(agent)) return;
      this.#changing.add(agent);
      const change = kind === 'stop-all' ? this.#stopAll(host) : this.#removeOrAdd(host, subject);
      return this.#ask(agent, kind, () => change.finally(() => this.#changing.delete(agent)));
    }
    if (!host.subjects.includes(subject) || !engine.status().subjects.some((each) => each.subject === subject)) return;
    const { id = '', phase } = engine.incidents().findLast((each) => each.subject === subject) ?? {};
    const answering = { by, fingerprint: phase?.kind === 'awaiting-approval' ? phase.fingerprint : '' };
    this.#ask(agent, kind, () => {
      switch (kind) {
        case 'restart':
          return engine.restart(subject, { by, force: false });
        case 'reload':
        case 'repair':
        case 'replace':
          return engine.mend(subject, { action: kind, by, force: false });
        case 'approve':
          return engine.approve(id, answering);
        case 'reject':
          return engine.reject(id, answering, 'no');
        case 'acknowledge':
          return engine.acknowledge(id, by);
        case 'planned-stop':
          return engine.plannedStop(subject, PLANNED_STOP_MS, by);
        case 'pause':
          return engine.pause({ subject, forMs: 20_000, by });
        case 'resume':
          return engine.resume({ by });
        case 'passive':
        case 'observe':
        case 'active':
          return engine.setMode({ subject, mode: kind, by });
        default:
          return unreachable(kind);
      }
    });
  }

  #ask(agent: FaultyAgent, what: string, ask: () => unknown): void {
    const order = { what };
    agent.unanswered.add(order);
    void (async () => await ask())()
      .catch((error: unknown) => (error instanceof RequestRefused ? undefined : Promise.reject(error)))
      .finally(() => agent.unanswered.delete(order));
  }

  async #stopAll(host: FaultyHost): Promise<void> {
    const { agent } = host;
    const outcomes = await agent.engine.stopAll('ada');
    if (!agent.alive) return;
    for (const [subject, outcome] of outcomes) this.#mustHaveEnded(host, subject, outcome);
    void agent.engine.stop();
    agent.alive = false;
  }

  async #removeOrAdd(host: FaultyHost, subject: string): Promise<void> {
    const { agent, subjects } = host;
    if (this.site.isStore) return;
    if (subjects.includes(subject)) {
      const outcome = (await agent.engine.remove([subject], 'ada')).get(subject);
      if (outcome === 'still-there' || !agent.alive) return;
      this.#mustHaveEnded(host, subject, outcome);
      subjects.splice(subjects.indexOf(subject), 1);
    } else subjects.push(subject);
    await agent.engine.refreshSubjects();
  }

  #mustHaveEnded(host: FaultyHost, subject: string, outcome: string | undefined): void {
    const left = [...this.#world.processes.values()].filter((each) => each.subject === subject && each.host === host.name);
    if (outcome !== 'still-there' && left.some(({ token }) => token !== 'by hand'))
      this.site.violations.push('a process outlives the stop of everything');
  }

  #liftRestraints(): void {
    this.#world.cutOff.clear();
    for (const host of this.hosts) {
      const { agent } = host;
      host.hasKillSwitch = false;
      agent.effectsLeft = Number.POSITIVE_INFINITY;
      if (!agent.alive || !agent.hasStarted) continue;
      const { pauses, modes } = agent.engine.status();
      if (pauses.length > 0) agent.engine.resume({ by: 'ada' });
      for (const subject of host.subjects)
        if (!modes.some((each) => each.subject === subject && each.mode === 'active'))
          agent.engine.setMode({ subject, mode: 'active', by: 'ada' });
      // What a stop that did not succeed has left down is started by the next agent.
      const isLeft = [...agent.journal.memory.subjects.values()].some(({ mark }) => mark?.endsWithAgent);
      if (isLeft && !this.#changing.has(agent)) agent.alive = false;
    }
    // An action is asked for as long as somebody else's change is under way.
    for (const [subject, outcome] of this.site.outcomes) if (outcome === 'busy') this.site.outcomes.delete(subject);
  }

  #liftFaults(): void {
    this.#liftRestraints();
    for (const faults of this.site.faults.values()) faults.clear();
    this.site.outcomes.clear();
    this.#endKilled();
    for (const process of this.#world.processes.values()) process.silent = false;
  }

  async #settle(stage: 'restraints' | 'faults', lift: () => void): Promise<void> {
    const { clock } = this.#world;
    const { log, violations } = this.site;
    const deadline = clock.now() + SETTLES_WITHIN_MS;
    log.push(`${clock.now()} # the ${stage} are lifted`);
    while (violations.length === 0) {
      lift();
      await clock.advance(2000);
      const unsettled = this.#unsettled(stage);
      if (unsettled.length === 0) return;
      if (clock.now() > deadline) violations.push(...unsettled.map((what) => `without ${stage}, ${what}`));
    }
  }

  #unsettled(stage: 'restraints' | 'faults'): readonly string[] {
    return this.hosts.flatMap(({ agent, subjects }) => {
      if (!agent.alive || !agent.hasStarted) return ['no agent starts'];
      const isDeclaredEverywhere = (subject: string): boolean => this.hosts.every((each) => each.subjects.includes(subject));
      const statuses = agent.engine.status().subjects.filter(({ subject }) => subjects.includes(subject));
      return [
        ...[...agent.unanswered].map(({ what }) => `${what} is not answered`),
        ...statuses
          .filter((status) => isDeclaredEverywhere(status.subject) && !this.#isSettled(agent, status, stage))
          .map(({ summary }) => `it stays ${summary}`),
      ];
    });
  }

  /** While faults last it is enough that a human knows. Afterwards only what needs a human may be left. */
  #isSettled(agent: FaultyAgent, status: SubjectStatus, stage: 'restraints' | 'faults'): boolean {
    const { subject, state, incident, escalated, until, heldBy = [] } = status;
    const faults = this.site.faults.get(subject) ?? new Set();
    // A host that was cut off may still have a process of its own, which says nothing about this one.
    const process = [...this.#world.processes.values()].find((each) => each.subject === subject && each.host === agent.name);
    if (state === 'elsewhere') return incident === undefined && this.hosts.some((host) => host.agent.engine.runsHere(subject));
    if (state === 'finished' || state === 'retired')
      return incident === undefined && (state === 'finished' || faults.has('retired'));
    // The dependency is judged on its own.
    if (heldBy.some((reason) => reason.startsWith('it depends on'))) return true;
    const isWell = !faults.has('ill') && process?.silent === false;
    // That an order has failed stays true, however well the process is.
    const isKnown = escalated === undefined || agent.engine.incident(escalated)?.request !== undefined;
    if (state === 'living' && isWell && incident === undefined && isKnown) return true;
    // A member's repair is not proven while another member waits for a human.
    const lacksPeer = this.site.isStore && agent.engine.status().subjects.some((each) => each.state === 'halted');
    if (state === 'living' && escalated !== undefined && lacksPeer) return true;
    // A halt follows a page, and outlasts its incident if the subject was retired for a while.
    if (state === 'halted') return stage === 'restraints' || until === undefined;
    if (stage === 'faults') return false;
    // Whoever asked for the stop was told that the process is still there.
    if (state === 'stopping' && process?.unkillable === true) return true;
    // A step that stays held back is paged after five minutes.
    return escalated !== undefined || (incident !== undefined && heldBy.length > 0);
  }
}
