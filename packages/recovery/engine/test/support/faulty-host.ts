// A machine on which anything may go wrong at any moment, and whose driver notes each change that its agent should not have made.
// The processes and the store are those of the small world.

import { createAgentCore, type Engine, type StartConditions } from '@reknit/engine';
import { type ActOutcome, type Driver, type Hook, Journal, type Policy, type ProcessEnd } from '@reknit/model';
import type { ProcessIdentity, Runtime, Timer } from '@reknit/runtime';
import type { StepTrace } from '../../src/options.js';
import { agentStore } from './agent-store.js';
import { failing } from './components.js';
import { UNUSED_RUNTIME } from './unused-runtime.js';
import type { Agent, World } from './world.js';

/** What is wrong with a subject, on any host, until it is lifted. */
export type Fault = 'ill' | 'exits' | 'missing' | 'never-ready' | 'unkillable' | 'retired' | Hook;

/** What all hosts of one run have in common. */
export interface Site {
  readonly world: World;
  readonly policies: ReadonlyMap<string, Policy>;
  readonly isStore: boolean;
  readonly isFleet: boolean;
  /** How long a hook, an action and an orderly stop take. */
  readonly slowMs: number;
  readonly faults: Map<string, Set<Fault>>;
  /** How the actions on a subject end. Absent: they are done. */
  readonly outcomes: Map<string, ActOutcome['kind']>;
  /** The pids that somebody has started by hand, and that no agent has seen yet. */
  readonly unseen: Set<number>;
  readonly violations: string[];
  /** The steps of all supervisors, and what was done to them. */
  readonly log: string[];
}

const JOB_MS = 700;
/** The journal also writes megabytes of zeros behind its last line. They would take most of a test's time. */
const OPENING_BRACE = 123;
const SETTINGS = {
  verification: { soakMs: 1500, timeoutMs: 8000, retryMs: 500 },
  probeEveryMs: 1000,
  readyTimeoutMs: 4000,
  patienceMs: 8000,
};

export class FaultyHost {
  readonly name: string;
  readonly subjects: string[];
  hasKillSwitch = false;
  agent: FaultyAgent;
  /** What its driver was asked to do, for example `n1 start` and `n1 after-stop`. */
  readonly changes: string[] = [];
  readonly #site: Site;
  #deadline: Timer | undefined;

  constructor(site: Site, name: string) {
    this.#site = site;
    this.name = name;
    this.subjects = [...site.policies.keys()];
    this.agent = new FaultyAgent(site, this, {});
  }

  restartAgent(conditions: StartConditions = {}): void {
    this.agent.alive = false;
    this.agent = new FaultyAgent(this.#site, this, conditions);
  }

  /** The fencing watchdog belongs to the host, so its deadline outlives the agent that set it. */
  fenceAt(subjects: readonly string[], until: number): void {
    const { world, faults, log } = this.#site;
    this.#deadline?.cancel();
    this.#deadline = world.clock.after(Math.max(0, until - world.clock.now()), () => {
      for (const process of [...world.processes.values()]) {
        if (process.host !== this.name || !subjects.includes(process.subject)) continue;
        log.push(`${world.clock.now()} ${this.name} watchdog: ${process.subject} fence`);
        if (faults.get(process.subject)?.has('unkillable')) process.unkillable = true;
        else world.end(process.identity.pid, { signal: 'SIGKILL' });
      }
    });
  }
}

/** One life of an agent. Once it is dead its code may run to the end of the turn, but has no effects. */
export class FaultyAgent {
  alive = true;
  hasStarted = false;
  /** It dies before so many more effects are done. */
  effectsLeft = Number.POSITIVE_INFINITY;
  /** What it was asked and has not answered. */
  readonly unanswered: Set<{ readonly what: string }> = new Set();
  readonly name: string;
  readonly engine: Engine;
  readonly journal: Journal;
  readonly #site: Site;
  readonly #host: FaultyHost;
  /** The subjects with an intent, a mark or the beginning of a step that a power cut would lose. */
  readonly #unsynced: Set<string> = new Set();
  /** The steps whose beginning it has written, and those that it or an earlier agent may have handed to the driver. */
  readonly #steps: Set<string> = new Set();
  readonly #ordered: Set<string> = new Set();
  readonly #responded: Set<number> = new Set();
  #nonce = 0;

  constructor(site: Site, host: FaultyHost, conditions: StartConditions) {
    this.#site = site;
    this.#host = host;
    this.name = host.name;
    const runtime = this.#runtime();
    this.journal = Journal.open(runtime, `/agent-${host.name}`);
    for (const { id, runs } of this.journal.memory.incidents.values())
      for (const { step, attempt } of runs) this.#ordered.add(`${id}/${step}/${attempt}`);
    const { engine, start } = createAgentCore({
      runtime,
      driver: this.#driver(),
      // The store asks an agent only for its name and whether it lives.
      store: agentStore(site.world, this as unknown as Agent),
      journal: this.journal,
      observer: `agent of ${host.name}`,
      killSwitch: { path: '/kill-switch', read: () => (host.hasKillSwitch ? 'present' : 'absent') },
      ...(site.isFleet ? { host: host.name } : {}),
      fencingWatchdog: {
        hold: (subjects, until) => this.alive && host.fenceAt(subjects, until),
        release: () => this.alive && host.fenceAt([], 0),
      },
      settings: SETTINGS,
      onStep: (trace) => this.alive && this.#noteStep(trace),
    });
    this.engine = engine;
    // An acknowledgement writes an inherited step again, which does not begin it.
    for (const { id, phase } of this.journal.memory.incidents.values()) this.#steps.add(JSON.stringify([id, phase]));
    void start(conditions).then(() => {
      this.hasStarted = true;
    });
  }

  #noteStep({ subject, input, effects, state }: StepTrace): void {
    const { log, world, violations } = this.#site;
    for (const effect of effects) {
      if (effect.kind === 'respond' && this.#responded.has(effect.request)) violations.push('an order is answered twice');
      if (effect.kind === 'respond') this.#responded.add(effect.request);
      if (effect.kind === 'journal' && effect.entry.kind === 'launched') this.#site.unseen.delete(effect.entry.process.pid);
      if ('text' in effect) log.push(`${world.clock.now()} ${this.name} ${input.kind} > ${state}: ${effect.kind} ${effect.text}`);
      if (effect.kind === 'command' && 'for' in effect.command && effect.command.for === 'step')
        this.#mustBeAllowed(subject, effect.command.kind, effect.command.kind === 'hook' ? undefined : isOrdered(effects));
    }
  }

  /** The kill switch binds everybody, and a pause all but operators. */
  #mustBeAllowed(subject: string, change: string, isOrder: boolean = this.#isOrdered(subject)): void {
    const { violations, world } = this.#site;
    if (this.#host.hasKillSwitch) violations.push(`${change} with the kill switch`);
    const pauses = [...this.journal.memory.pauses].filter(([scope]) => scope === subject || scope === '*');
    if (!isOrder && pauses.some(([, { until }]) => until > world.clock.wall())) violations.push(`${change} in a pause`);
  }

  #isOrdered(subject: string): boolean {
    const { incidents, decisions } = this.journal.memory;
    const since = this.#site.world.clock.wall() - 3 * this.#site.slowMs - 100;
    return (
      [...incidents.values()].findLast((each) => each.subject === subject)?.request !== undefined ||
      decisions.some(({ at, text }) => at >= since && text.startsWith(`${subject}: restart asked for`))
    );
  }

  /** False if the agent is dead, or dies now. */
  #mayAct(): boolean {
    if (--this.effectsLeft < 0) this.alive = false;
    return this.alive;
  }

  #change(subject: string, change: string): boolean {
    if (!this.#mayAct()) return false;
    const { log, world, violations } = this.#site;
    log.push(`${world.clock.now()} ${this.name} driver: ${subject} ${change}`);
    this.#host.changes.push(`${subject} ${change}`);
    if (this.#unsynced.has(subject) && !(this.#site.isFleet && change === 'fence'))
      violations.push(`${change} before its record is durable`);
    return true;
  }

  #noteWritten(line: string): void {
    const { kind, subject, mark, incident } = JSON.parse(line.slice(0, line.indexOf('\n')));
    if (kind === 'intent' || (kind === 'mark' && mark !== null)) this.#unsynced.add(subject);
    const step = kind === 'incident' && incident.phase.kind === 'recovering' && JSON.stringify([incident.id, incident.phase]);
    if (step === false || this.#steps.has(step)) return;
    this.#steps.add(step);
    this.#unsynced.add(incident.subject);
  }

  #runtime(): Runtime {
    const { clock, disk } = this.#site.world;
    const open: Runtime['disk']['open'] = (path, mode) => {
      const file = disk.open(path, mode);
      const write = (offset: number, data: Uint8Array): void => {
        if (data[0] !== OPENING_BRACE || !this.#mayAct()) return;
        file.write(offset, data);
        this.#noteWritten(new TextDecoder().decode(data));
      };
      return { ...file, write, preallocate: () => undefined, sync: () => void (this.#mayAct() && this.#unsynced.clear()) };
    };
    return {
      ...UNUSED_RUNTIME,
      clock: clock.whileAlive(this),
      random: {
        next: () => 0.5,
        bytes: (length) => new Uint8Array(length).map((_, at) => (clock.now() * 64 + this.#nonce++) >> at),
      },
      disk: new Proxy(disk, { get: (target, name) => (name === 'open' ? open : Reflect.get(target, name).bind(target)) }),
      fatal: (reason, cause) => {
        throw new Error(`fatal: ${reason}: ${String(cause)}`);
      },
    };
  }

  /** What takes time goes on when the agent is dead, but is not answered then. */
  #after<Result>(delayMs: number, compute: () => Result): Promise<Result> {
    return new Promise((resolve) => {
      this.#site.world.clock.after(delayMs, () => {
        const result = compute();
        if (this.alive) resolve(result);
      });
    });
  }

  #has(subject: string, fault: Fault): boolean {
    return this.#site.faults.get(subject)?.has(fault) === true;
  }

  #processes(subject: string) {
    return [...this.#site.world.processes.values()].filter((each) => each.subject === subject && each.host === this.name);
  }

  #mustBeDown(subject: string, change: string): void {
    const { unseen, violations } = this.#site;
    if (this.#processes(subject).some(({ identity }) => !unseen.has(identity.pid))) violations.push(`${change} beside a process`);
  }

  #start(subject: string, token: string, onEnd: (end: ProcessEnd) => void): ProcessIdentity {
    const { world, policies } = this.#site;
    if (!this.#change(subject, 'start')) throw new Error('the agent is dead');
    this.#mustBeAllowed(subject, 'start');
    this.#mustBeDown(subject, 'start');
    if (this.#has(subject, 'missing')) throw new Error('no such file');
    const { identity } = world.launch(subject, token, this.name);
    world.watch(identity.pid, (end) => this.alive && onEnd(end));
    const isPortTaken = this.#processes(subject).length > 1;
    if (isPortTaken || this.#has(subject, 'exits')) world.clock.after(10, () => world.end(identity.pid, { code: 1 }));
    else if (policies.get(subject)?.oneShot) world.clock.after(JOB_MS, () => world.end(identity.pid, { code: 0 }));
    return identity;
  }

  /** False if the kernel does not end it. */
  #end(subject: string, { pid }: ProcessIdentity, exit: { readonly code?: number; readonly signal?: string }): boolean {
    const { world } = this.#site;
    if (!world.processes.has(pid)) return true;
    if (!this.#has(subject, 'unkillable')) world.end(pid, exit);
    else world.processes.get(pid)!.unkillable = true;
    return !world.processes.has(pid);
  }

  #driver(): Driver {
    const { world, policies, slowMs, isStore, outcomes, faults } = this.#site;
    const never = new Promise<never>(() => undefined);
    const serving = (subject: string) =>
      this.#has(subject, 'never-ready') ? [] : world.serving().filter((each) => each.subject === subject);
    const here = (subject: string) => serving(subject).find(({ host }) => host === this.name);
    const bootOf = (process: ReturnType<typeof here>) => process && world.boot(process);
    return {
      subjects: this.#host.subjects,
      policy: (subject) => policies.get(subject),
      endpoint: (subject) => `http://${subject}`,
      state: ({ pid }) => (world.processes.has(pid) ? (world.processes.get(pid)?.silent ? 'stopped' : 'running') : 'gone'),
      start: (subject, token, onEnd) => this.#start(subject, token, onEnd),
      watch: (_subject, { pid }, onEnd) => {
        const notify = (): void => void (this.alive && onEnd({ exit: undefined, source: 'kernel exit notice' }));
        return world.processes.has(pid) ? world.watch(pid, notify) : world.clock.after(0, notify).cancel;
      },
      findLaunched: (subject, token) => this.#processes(subject).find((each) => each.token === token)?.identity,
      identify: (subject) => this.#after(1, () => bootOf(here(subject))),
      identifyAt: (subject) => this.#after(1, () => bootOf(serving(subject)[0])),
      probe: (subject) =>
        this.#after(1, () => {
          if (this.#processes(subject).length === 0) return { connect: 'refused', health: 'silent' };
          return { connect: 'accepted', health: here(subject) === undefined ? 'silent' : 'good' };
        }),
      signals: (subject) => (this.#has(subject, 'ill') ? [failing(world.clock.wall())] : []),
      ...(isStore ? {} : { checks: () => new Set(['identity', 'probe', 'soak'] as const) }),
      retired: (subject) => (this.#has(subject, 'retired') ? 'it was removed from its cluster' : undefined),
      exitMark: () => undefined,
      lastWords: () => undefined,
      effort: () => ({ ranMs: 0, queuedMs: 0 }),
      look: () => [],
      fence: (subject, process) => {
        if (!this.#change(subject, 'fence')) return never;
        const isGone = this.#end(subject, process, { signal: 'SIGKILL' });
        return this.#after(isGone ? 1 : 5000, () => (world.processes.has(process.pid) ? 'still-there' : 'gone'));
      },
      stop: (subject, process) => {
        if (!this.#change(subject, 'stop')) return never;
        return this.#after(slowMs, () => (this.#end(subject, process, { code: 0 }) ? 'terminated' : 'still-there'));
      },
      actions: () => new Set(isStore ? (['rebuild', 'replace'] as const) : (['run', 'reload', 'roll-back'] as const)),
      act: (subject, action, { incident, step, attempt }) => {
        if (!this.#change(subject, action)) return never;
        // An order that may have been begun is sent again whatever holds now: that is how its outcome is found out.
        const key = `${incident}/${step}/${attempt}`;
        if (!this.#ordered.has(key)) this.#mustBeAllowed(subject, action);
        this.#ordered.add(key);
        if (action !== 'run' && action !== 'reload') this.#mustBeDown(subject, action);
        return this.#after(slowMs, () => {
          const kind = outcomes.get(subject) ?? 'done';
          if (kind === 'done' && isStore) faults.get(subject)?.delete('retired');
          return { kind, detail: `${action}: ${kind}` };
        });
      },
      hook: (subject, hook) => {
        if (!this.#change(subject, hook)) return never;
        if (hook !== 'check') this.#mustBeAllowed(subject, hook, hook === 'before-start' ? undefined : true);
        return this.#after(slowMs, () => ({ ok: !this.#has(subject, hook), detail: 'exit code' }));
      },
    };
  }
}

const isOrdered = (effects: StepTrace['effects']): boolean =>
  effects.some((effect) => effect.kind === 'publish' && effect.incident.request !== undefined);
