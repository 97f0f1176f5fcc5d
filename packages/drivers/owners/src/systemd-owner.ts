// systemd as the owner of units. `systemctl show` costs some milliseconds for each unit, so it runs only for those that may have
// changed: the journal tells of them at once, and a sweep over the cheap list of all units finds what the journal has not told.
import { existsSync, readlinkSync, statSync } from 'node:fs';
import { attempt } from '@reknit/base';
import { batched } from './batch.js';
import { asOwnerError, Followers } from './followers.js';
import { type JournalEntry, JournalFollower, mayReadJournal, outputOf, restartTimesOf } from './journal.js';
import type {
  Lack,
  ListedService,
  OutputLine,
  OutputRange,
  Owner,
  OwnerOutcome,
  ServiceDeclaration,
  ServiceFollower,
  ServiceState,
} from './owner.js';
import { refuseRestart, refuseStart, stoppedMeanwhile } from './preconditions.js';
import { cgroupOf } from './service-processes.js';
import {
  type Environment,
  isService,
  isUnitName,
  nameOf,
  type Properties,
  runTool,
  show,
  textOf,
  typeOf,
  unitOf,
} from './systemctl.js';
import { dependantsOfUnit } from './unit-bindings.js';
import { DECLARATION_PROPERTIES, declarationOf } from './unit-declaration.js';
import { digestOf, listRows, listUnits } from './unit-list.js';
import { UnitReader } from './unit-reader.js';
import { phaseOf, STATE_PROPERTIES } from './unit-state.js';

/** systemd keeps a link here for each running unit. Anybody may read them, so a start or a stop shows without the journal too. */
const INVOCATIONS = '/run/systemd/units';
const GLANCE_MS = 2000;
const SWEEP_MS = 30_000;
/** journald wakes its readers only every 250 ms. */
const JOURNAL_LAG_MS = 500;

interface Following {
  readonly journal: JournalFollower;
  readonly timer: NodeJS.Timeout;
  hasJournal: boolean;
  isSweeping: boolean;
  sweptAt: number;
  invocationsChangedAt?: number | undefined;
  /** What the last sweep saw of each unit. */
  marks?: ReadonlyMap<string, string>;
  digest?: string;
}

export class SystemdOwner implements Owner {
  readonly kind = 'unit' as const;
  readonly read: (name: string) => Promise<ServiceState> = batched((names) => this.#readAll(names));
  readonly declaration: (name: string) => Promise<ServiceDeclaration | undefined> = batched(async (names) =>
    (await this.#show(names, DECLARATION_PROPERTIES)).map((unit, index) => declarationOf(names[index]!, unit)),
  );
  readonly #env: Environment;
  readonly #followers: Followers;
  readonly #reader: UnitReader;
  /** The unit behind each name. The journal knows `redis` only as `redis-server.service`. */
  readonly #units: Map<string, string> = new Map();
  /** The last state of each followed service. */
  readonly #states: Map<string, ServiceState> = new Map();
  /** The main process of each followed service, if it could be seen when the state was read. */
  readonly #seenPids: Map<string, number> = new Map();
  #following: Following | undefined;

  constructor(env: Environment) {
    this.#env = env;
    this.#reader = new UnitReader(env, (name) => this.#following?.hasJournal === true && this.#followers.names.includes(name));
    this.#followers = new Followers({
      owner: this,
      onDemand: () => this.#meetDemand(),
      onRead: (state) => this.#noteState(state),
    });
  }

  list(): Promise<readonly ListedService[]> {
    return listUnits(this.#env);
  }

  async restartsSince(name: string, moment: number): Promise<number | undefined> {
    const times = await restartTimesOf(this.#env, this.#unitOf(name));
    return times.length === 0 ? undefined : times.filter((at) => at >= moment).length;
  }

  async dependantsOf(name: string): Promise<readonly string[]> {
    return isUnitName(name) ? await dependantsOfUnit(this.#env, this.#unitOf(name)) : [];
  }

  async output(name: string, range: OutputRange): Promise<readonly OutputLine[]> {
    if (!isUnitName(name)) return [];
    if (!this.#units.has(name)) await this.read(name);
    return outputOf(this.#env, this.#unitOf(name), range);
  }

  follow(name: string, follower: ServiceFollower): () => void {
    return this.#followers.add(name, follower);
  }

  followList(onChange: () => void): () => void {
    return this.#followers.addOfList(onChange);
  }

  async restart(name: string, invocation: string): Promise<OwnerOutcome> {
    // Unlike `restart`, this leaves a unit alone whose stop has begun since it was read.
    const outcome = refuseRestart(await this.read(name), invocation) ?? (await this.#order('try-restart', name));
    if (outcome.kind === 'skipped') return outcome;
    const after = await this.read(name);
    if (after.job === 'stop' || after.end?.reason === 'request') return stoppedMeanwhile(name);
    if (outcome.kind === 'done' && after.invocation === invocation)
      return { kind: 'skipped', detail: `${name} is ${after.phase}` };
    return outcome;
  }

  async start(name: string): Promise<OwnerOutcome> {
    const state = await this.read(name);
    const refusal = refuseStart(state);
    if (refusal !== undefined) return refusal;
    // Its start includes that of the unit which it needs, and that one may be at its start limit.
    if (state.end?.dependency?.hasFailed) await this.#order('reset-failed', state.end.dependency.name);
    // This fails for a unit that systemd has forgotten, which has no start limit to clear either.
    await this.#order('reset-failed', name);
    return this.#order('start', name);
  }

  async serviceOf(pid: number): Promise<string | undefined> {
    const unit = cgroupOf(pid)
      ?.split('/')
      .find((part) => !part.endsWith('.slice') && part !== '');
    // The units of a user have a manager of their own.
    return unit?.endsWith('.service') === true && !unit.startsWith('user@') ? nameOf(unit) : undefined;
  }

  async lacks(): Promise<readonly Lack[]> {
    const error = await listRows(this.#env).then(() => undefined, asOwnerError);
    if (error !== undefined)
      return error.reason === 'absent'
        ? []
        : [{ what: 'systemd', isFault: error.reason === 'unreachable', text: `No unit is shown: ${error.message}.` }];
    if (await mayReadJournal(this.#env).catch(() => false)) return [];
    const cure =
      process.getuid?.() === 0 ? 'Check  systemctl status systemd-journald.' : 'Use sudo, or join the group systemd-journal.';
    return [{ what: 'journal', isFault: false, text: `The journal cannot be read, so the output of units is unknown. ${cure}` }];
  }

  close(): void {
    this.#followers.close();
    this.#meetDemand();
  }

  #noteState(state: ServiceState): void {
    this.#states.set(state.name, state);
    if (state.pid !== undefined && existsSync(`/proc/${state.pid}`)) this.#seenPids.set(state.name, state.pid);
    else this.#seenPids.delete(state.name);
  }

  #unitOf(name: string): string {
    return this.#units.get(name) ?? unitOf(name);
  }

  async #show(names: readonly string[], properties: readonly string[]): Promise<readonly Properties[]> {
    const units = await show(this.#env, names, properties);
    for (const [index, name] of names.entries()) this.#units.set(name, textOf(units[index]!, 'Id') || unitOf(name));
    this.#chooseOutput();
    return units;
  }

  async #readAll(names: readonly string[]): Promise<readonly ServiceState[]> {
    return await this.#reader.statesOf(names, await this.#show(names, STATE_PROPERTIES));
  }

  /** It waits as long as the unit's own time limits allow. The mode `fail` never displaces somebody else's job. */
  async #order(verb: string, name: string): Promise<OwnerOutcome> {
    const { isOk, stderr } = await runTool(
      this.#env,
      'systemctl',
      [verb, '--no-ask-password', '--job-mode=fail', '--', unitOf(name)],
      0,
    );
    if (isOk) return { kind: 'done' };
    const detail = stderr.split('\n').find((line) => !line.startsWith('Warning:')) ?? stderr;
    return { kind: /canceled|destructive/.test(detail) ? 'skipped' : 'failed', detail };
  }

  #meetDemand(): void {
    this.#reader.runs.forgetAllBut(new Set(this.#followers.names.map((name) => this.#unitOf(name))));
    if (this.#followers.isEmpty) {
      this.#following?.journal.close();
      clearInterval(this.#following?.timer);
      this.#following = undefined;
      this.#states.clear();
      this.#seenPids.clear();
    } else if (this.#following === undefined) {
      const journal = new JournalFollower(this.#env, (entries) => this.#receive(entries));
      const timer = setInterval(() => this.#glance(), GLANCE_MS).unref();
      this.#following = { journal, timer, hasJournal: false, isSweeping: false, sweptAt: Number.NEGATIVE_INFINITY };
      this.#glance();
    }
  }

  #chooseOutput(): void {
    if (this.#following?.hasJournal !== true) return;
    const wanted = this.#followers.names.filter((name) => isUnitName(name) && this.#followers.wantsOutput(name));
    this.#following.journal.choose(wanted.map((name) => this.#unitOf(name)).sort());
  }

  #receive(entries: readonly JournalEntry[]): void {
    const ofUnits = new Map<string, JournalEntry[]>();
    for (const entry of entries) if (ofUnits.get(entry.unit)?.push(entry) === undefined) ofUnits.set(entry.unit, [entry]);
    for (const name of this.#followers.names) {
      const own = ofUnits.get(this.#unitOf(name));
      if (own === undefined) continue;
      this.#reader.runs.note(this.#unitOf(name), own);
      this.#followers.tellOutput(
        name,
        own.map(({ line }) => line),
      );
      for (const { event } of own) if (event !== undefined) this.#followers.tellEvent({ name, ...event });
    }
    // A unit that fails before it has an invocation leaves no other trace, and neither does a timer.
    const isUnseen = ({ unit, event }: JournalEntry): boolean => event?.kind === 'failure' || typeOf(unit) === 'timer';
    if (this.#following !== undefined && entries.some(isUnseen)) this.#following.sweptAt = Number.NEGATIVE_INFINITY;
  }

  /** Looks at what costs no process, and begins a sweep if that has changed or one is due. */
  #glance(): void {
    const following = this.#following!;
    // Not every step of a job is logged, and the journal may be behind or unreadable.
    // The start of a one-shot lasts as long as its run, which may be hours.
    for (const { name, phase, job, timed } of this.#states.values())
      if ((job !== undefined && timed?.underWay === undefined) || phase === 'stopping') this.#followers.refresh([name]);
    // A service may hand over to a new main process without a word, as nginx does when it upgrades itself.
    for (const [name, pid] of this.#seenPids)
      if (!existsSync(`/proc/${pid}`) && this.#seenPids.delete(name)) this.#refreshAfterJournal([name]);
    const changedAt = attempt(() => statSync(INVOCATIONS).mtimeMs);
    if (
      following.isSweeping ||
      (changedAt === following.invocationsChangedAt && performance.now() - following.sweptAt < SWEEP_MS)
    )
      return;
    Object.assign(following, { invocationsChangedAt: changedAt, isSweeping: true, sweptAt: performance.now() });
    void this.#sweep(following)
      .catch(() => this.#followers.refresh(this.#followers.names))
      .finally(() => Object.assign(following, { isSweeping: false }));
  }

  /** Only the journal tells how an invocation has ended once the next one runs, so its events should come before that state. */
  #refreshAfterJournal(names: readonly string[]): void {
    if (this.#following?.hasJournal !== true) this.#followers.refresh(names);
    else if (names.length > 0) setTimeout(() => this.#followers.refresh(names), JOURNAL_LAG_MS).unref();
  }

  async #sweep(following: Following): Promise<void> {
    const { rows, enabled } = await listRows(this.#env);
    following.hasJournal ||= await mayReadJournal(this.#env).catch(() => false);
    if (this.#following !== following) return;
    this.#chooseOutput();
    const invocationOf = (unit: string): string | undefined => attempt(() => readlinkSync(`${INVOCATIONS}/invocation:${unit}`));
    const marks = new Map(
      rows.values().map(({ id, load, active, sub }) => {
        const invocation = active === 'inactive' || !isService(id) ? '' : invocationOf(id);
        return [id, `${id} ${load} ${active} ${sub} ${enabled.has(id)} ${invocation}`];
      }),
    );
    const before = following.marks;
    following.marks = marks;
    const mayHaveChanged = (name: string): boolean => {
      const [unit, state] = [this.#unitOf(name), this.#states.get(name)];
      if (state === undefined) return false;
      const own = [unit, ...(state.timed?.timers ?? []).map((timer) => timer.name)];
      if (before !== undefined && own.some((id) => before.get(id) !== marks.get(id))) return true;
      // A glance misses the handover of a main process that this user cannot see.
      if (state.pid !== undefined && !existsSync(`/proc/${state.pid}`)) return true;
      const row = rows.get(unit);
      return (row !== undefined && phaseOf(row) !== state.phase) || (invocationOf(unit) ?? state.invocation) !== state.invocation;
    };
    this.#refreshAfterJournal(this.#followers.names.filter(mayHaveChanged));
    const jobs = new Set(this.#followers.names.filter((name) => this.#states.get(name)?.timed).map((name) => this.#unitOf(name)));
    const digest = digestOf({ rows, enabled }, marks, jobs);
    if (digest !== following.digest) this.#followers.tellListChange();
    following.digest = digest;
  }
}
