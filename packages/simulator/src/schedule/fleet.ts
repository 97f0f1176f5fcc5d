// The hosts of a schedule's simulation. Each runs the production scheduler, conditions and pager on a simulated disk and clock. The
// store, the gossip and the job's process are models, so that a seed takes milliseconds.
import type { Millis } from '@reknit/base';
import { isClockWrong, isPagedAmong } from '@reknit/engine';
import type { Alarm, HostEvidence, HostReport, PagerInput } from '@reknit/health';
import { BLANK_PAGER_MEMORY, decidePages, deriveConditions } from '@reknit/health';
import { type ExitStatus, type HumanPage, type KeyValue, type ProcessEnd, type Run, RunBook, StoreError } from '@reknit/model';
import { dueTimesOf } from '@reknit/model/cron';
import { type DeclaredJob, Scheduler, type SchedulerPorts } from '@reknit/rollout';
import type { Runtime } from '@reknit/runtime';
import type { Machine, Prng, World } from '@reknit/runtime/simulated';

/** A process of the job. Its times are those of the world. */
export interface Process {
  readonly host: string;
  readonly run: Run;
  readonly from: Millis;
  until?: Millis;
  exit?: ExitStatus;
  /** Only the agent that has started it learns its exit code. */
  tell?: ((exit: ExitStatus) => void) | undefined;
}

type Job = Omit<DeclaredJob, 'nextDue'>;

export interface FleetOptions {
  readonly hosts: readonly string[];
  readonly job: Job;
  /** Returns how long the next run takes, and how it ends. */
  readonly program: () => { readonly ms: Millis; readonly code: number };
  /** Changes what each scheduler is given, to break it. */
  readonly adapt?: ((ports: SchedulerPorts) => SchedulerPorts) | undefined;
}

const REVIEW_EVERY_MS: Millis = 2000;
const CALL_TIMEOUT_MS: Millis = 3000;

const NO_SUBJECTS: PagerInput['subjects'] = {
  conditionIdOf: () => undefined,
  componentOf: () => undefined,
  well: () => [],
  hasFinished: () => false,
  resolvedElsewhere: () => undefined,
  isBeingExamined: () => false,
  findingsOf: () => ({}),
};

export class Fleet {
  readonly world: World;
  readonly options: FleetOptions;
  readonly hosts: readonly Host[];
  readonly processes: Process[] = [];
  readonly pages: { readonly at: Millis; readonly page: HumanPage }[] = [];
  /** The moments at which a living agent had a page about the job open. */
  readonly pagedAt: Millis[] = [];
  readonly prng: Prng;
  /** These reach no other host. */
  readonly isolated: Set<Host> = new Set();
  /** The share of the store's calls that take effect late or whose answer is lost. */
  flakiness = 0;
  stored: KeyValue | undefined;
  job: Job;

  constructor(world: World, options: FleetOptions) {
    this.world = world;
    this.options = options;
    this.job = options.job;
    this.prng = world.prng('fleet');
    this.hosts = options.hosts.map((name) => new Host(this, name));
  }

  peersOf(host: Host): readonly Host[] {
    return this.isolated.has(host) ? [] : this.hosts.filter((each) => each !== host && each.isOn && !this.isolated.has(each));
  }

  end(process: Process, exit: ExitStatus): void {
    if (process.until !== undefined) return;
    process.until = this.world.now;
    process.exit = exit;
    process.tell?.(exit);
  }
}

export class Host {
  readonly name: string;
  readonly machine: Machine;
  isOn = true;
  scheduler: Scheduler | undefined;
  readonly #fleet: Fleet;
  /** These two stand for the journal. */
  readonly #openPages: Map<string, HumanPage> = new Map();
  readonly #usedKeys: Set<string> = new Set();
  #heard: Map<string, { readonly at: Millis; readonly report: HostReport }> = new Map();
  #alarms: readonly Alarm[] = [];
  #fencedAt: Millis | undefined;

  constructor(fleet: Fleet, name: string) {
    this.#fleet = fleet;
    this.name = name;
    this.machine = fleet.world.machine(name);
  }

  get #living(): Process | undefined {
    return this.#fleet.processes.findLast(({ host, until }) => host === this.name && until === undefined);
  }

  startAgent(): void {
    if (this.machine.state !== 'ended') return;
    const runtime = this.machine.boot();
    const { adapt = (ports) => ports } = this.#fleet.options;
    this.isOn = true;
    this.#heard = new Map();
    this.#alarms = [];
    this.scheduler = new Scheduler(adapt(this.#portsOf(runtime)));
    this.declare();
    let memory = BLANK_PAGER_MEMORY;
    const review = (): void => {
      runtime.clock.after(REVIEW_EVERY_MS, review);
      memory = this.#review(runtime, memory);
    };
    runtime.clock.after(this.#fleet.prng.next() * REVIEW_EVERY_MS, review);
  }

  /** Gives the scheduler the fleet's present job, if that is for this host. */
  declare(): void {
    const { job } = this.#fleet;
    this.scheduler?.declare(job.hosts.includes(this.name) ? [{ ...job, nextDue: dueTimesOf(job.schedule) }] : []);
  }

  /** The job's process and the watchdog go on. */
  killAgent(): void {
    this.machine.kill();
    this.scheduler = undefined;
  }

  losePower(): void {
    this.machine.crash('silent');
    this.scheduler = undefined;
    this.isOn = false;
    this.#fencedAt = undefined;
    if (this.#living !== undefined) this.#fleet.end(this.#living, { signal: 'SIGKILL' });
  }

  #report(): HostReport {
    return { subjects: [], canPage: true, alarms: this.#alarms, schedules: this.scheduler?.report() };
  }

  #evidence(): readonly HostEvidence[] {
    return this.#fleet.hosts.map(({ name }): HostEvidence => {
      const heard = this.#heard.get(name);
      if (name === this.name) return { name, isLocal: true, ageMs: 0, report: this.#report() };
      return { name, ageMs: heard && this.#fleet.world.now - heard.at, report: heard?.report };
    });
  }

  #announce(): void {
    const heard = { at: this.#fleet.world.now, report: this.#report() };
    for (const peer of this.#fleet.peersOf(this)) peer.#heard.set(this.name, heard);
  }

  #review({ clock }: Runtime, before: typeof BLANK_PAGER_MEMORY): typeof BLANK_PAGER_MEMORY {
    const hosts = this.#evidence();
    const hasNews = ({ report }: HostEvidence): boolean =>
      report !== undefined && (report.alarms.length > 0 || report.schedules?.[0]?.problem !== undefined);
    if (this.#openPages.size === 0 && before.episodes.size === 0 && !hosts.some(hasNews)) {
      this.#announce();
      return before;
    }
    // The pages of lost hosts are left out, so that only the job's own can satisfy the checker.
    const conditions = deriveConditions({ now: clock.wall(), hosts }).filter(({ kind }) => kind === 'schedule');
    const { memory, pages, alarms } = decidePages(before, {
      ...{ now: clock.now(), wall: clock.wall(), stamp: clock.wall(), conditions, hosts, host: this.name, agentId: this.name },
      ...{ needs: [], incidents: new Map(), subjects: NO_SUBJECTS, channels: [{}], latenessMs: 0, isStopping: false },
      ...{ openPages: this.#openPages, usedKeys: this.#usedKeys, isDelivered: () => true },
    });
    for (const page of pages) {
      this.#fleet.pages.push({ at: this.#fleet.world.now, page });
      this.#usedKeys.add(page.key);
      if (page.resolved) this.#openPages.delete(page.incident);
      else this.#openPages.set(page.incident, page);
    }
    this.#alarms = alarms;
    if (alarms.some(({ stage }) => stage !== 'proposed')) this.#fleet.pagedAt.push(this.#fleet.world.now);
    this.#announce();
    return memory;
  }

  #portsOf(runtime: Runtime): SchedulerPorts {
    const fleet = this.#fleet;
    const book = new RunBook(runtime.disk, '/runs');
    const driver = this.#driverOf(runtime, book);
    const hold = (until: Millis): void => {
      const at = fleet.world.now + until - runtime.clock.now();
      this.#fencedAt = at;
      fleet.world.after(at - fleet.world.now, () => {
        if (this.#fencedAt === at && this.#living !== undefined) fleet.end(this.#living, { signal: 'SIGKILL' });
      });
    };
    const offsets = (): readonly number[] =>
      fleet
        .peersOf(this)
        .flatMap(({ scheduler, machine }) => (scheduler ? machine.wallOffsetMs - this.machine.wallOffsetMs : []));
    return {
      ...{ runtime, host: this.name, directory: '/schedules', book, driver: () => driver },
      store: {
        get: () => this.#call(runtime, () => fleet.stored),
        putIf: (_keyspace, _key, value, modRevision) =>
          this.#call(runtime, () => {
            if ((fleet.stored?.modRevision ?? 0) !== modRevision) return { written: false, current: fleet.stored };
            fleet.stored = { value, modRevision: modRevision + 1, createRevision: 1 };
            return { written: true, modRevision: modRevision + 1 };
          }),
      },
      watchdogOf: () => ({
        hold: (_, until) => hold(until),
        release: () => {
          this.#fencedAt = undefined;
        },
      }),
      whyNotShared: () => Promise.resolve(undefined),
      heldBy: () => undefined,
      pausedMs: () => undefined,
      hasWrongClock: () => isClockWrong(offsets()),
      isPaged: (job) => isPagedAmong(this.#evidence(), job),
      onChange: () => this.#announce(),
      onRemoved: () => undefined,
    };
  }

  /** A call that has timed out may take effect before or after that. */
  #call<Result>({ clock }: Runtime, effect: () => Result): Promise<Result> {
    const { world, prng, hosts, flakiness } = this.#fleet;
    const hasQuorum = 2 * (this.#fleet.peersOf(this).length + 1) > hosts.length;
    const isFlaky = prng.next() < flakiness;
    return new Promise((resolve, reject) => {
      if (!hasQuorum || isFlaky) clock.after(CALL_TIMEOUT_MS, () => reject(new StoreError('unknown-outcome', 'no answer')));
      if (hasQuorum && isFlaky) world.after(prng.next() * 3 * CALL_TIMEOUT_MS, effect);
      if (!hasQuorum || isFlaky) return;
      world.after(prng.next() * 20, () => {
        const result = effect();
        clock.after(prng.next() * 20, () => resolve(result));
      });
    });
  }

  #driverOf({ clock }: Runtime, book: RunBook): ReturnType<SchedulerPorts['driver']> {
    const fleet = this.#fleet;
    const identityOf = (process: Process | undefined) => process && { pid: fleet.processes.indexOf(process), startTime: 1 };
    const telling = (onEnd: (end: ProcessEnd) => void, isParent: boolean) => (exit: ExitStatus) =>
      void clock.after(0, () => onEnd({ exit: isParent ? exit : undefined, source: 'kernel exit notice' }));
    return {
      start: (_, token, onEnd) => {
        const run = book.list(fleet.job.name).find(({ id }) => id === token)!;
        const process: Process = { host: this.name, run, from: fleet.world.now, tell: telling(onEnd, true) };
        const { ms, code } = fleet.options.program();
        fleet.processes.push(process);
        fleet.world.after(ms, () => fleet.end(process, { code }));
        return identityOf(process)!;
      },
      watch: (_, { pid }, onEnd) => {
        fleet.processes[pid]!.tell = telling(onEnd, false);
        return () => undefined;
      },
      findLaunched: (_, token) => identityOf(this.#living?.run.id === token ? this.#living : undefined),
      identify: (subject) => {
        const process = identityOf(this.#living);
        return Promise.resolve(process && { process, bootId: '', incarnation: subject });
      },
      stop: (_, { pid }) => {
        fleet.end(fleet.processes[pid]!, { signal: 'SIGTERM' });
        return Promise.resolve('terminated');
      },
      fence: (_, { pid }) => {
        fleet.end(fleet.processes[pid]!, { signal: 'SIGKILL' });
        return Promise.resolve('gone');
      },
      examine: () => undefined,
      lastWords: () => undefined,
      lastLines: () => [],
      whyNotStartable: () => undefined,
    };
  }
}

/** A round of the scheduler awaits fewer promises than this between two events. */
const PROMISE_TURNS = 24;

export async function advance({ world }: Fleet, forMs: Millis): Promise<void> {
  let isOver = false;
  world.after(forMs, () => {
    isOver = true;
  });
  while (!isOver && world.step()) for (let turn = 0; turn < PROMISE_TURNS; turn++) await undefined;
}
