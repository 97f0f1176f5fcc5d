// Follows the container that each `docker run` has created, and ends it once that client has ended. The stopped container stays.
//
// Each start gives its container a label of its own. The label yields the id once, and every request after that names the id. A name is
// never looked up, because anybody's container may have it.
import { backOffMs, type Millis, messageOf } from '@reknit/base';
import { say } from '@reknit/base/codes';
import type { Notice } from '@reknit/health';
import { cgroupOf, entryOf, isLiving, pidsIn, readProcFile } from '@reknit/linux';
import { sameProcess } from '@reknit/model';
import type { Environment } from '@reknit/owners';
import { DEFAULT_HOST, DockerApi, readDockerRun, requireNoStop } from '@reknit/owners';
import type { ProcessIdentity, Runtime, Timer } from '@reknit/runtime';
import { ownerMark } from '../process/owner-variables.js';
import { describeKept, listKept, removeIfRepeated } from './kept.js';
import { type ContainerRecord, labelOf, labelPrefixOf, readRecords, writeRecords } from './records.js';
import { endContainer, findByLabel, hadOomEvent, ifUnanswered, inspect, stopContainer } from './requests.js';

/** The client may first pull an image for minutes. */
const LOOK_BACK_OFF = { first: 200, max: 10_000 };
const END_BACK_OFF = { first: 1000, max: 30_000 };
/** These take ten minutes. After them, the next start, stop or agent tries again. */
const END_RETRIES_MAX = 24;
const END_WITHIN_MS: Millis = 5000;
/** While Docker is down, each start leaves a record without a container. */
const UNSEEN_MAX = 4;
/** A person hears of this many stopped containers of one instance, and of each doubling. Their size is unknown, so it is low. */
const PILE_MIN = 20;

type ContainersRuntime = Pick<Runtime, 'clock' | 'disk' | 'log'>;

export interface Start {
  readonly subject: string;
  readonly token: string;
  readonly words: readonly string[];
  /** All variables of the command. */
  readonly env: Environment;
  /** Another host may take it over, and it must never run twice. */
  readonly isSingleton: boolean;
}

export interface PlannedContainer {
  /** The command with the label. */
  readonly words: readonly string[];
  follow(client: ProcessIdentity): void;
}

/** What the fencing watchdog needs to end a container. */
export type FencedContainer = Pick<ContainerRecord, 'id' | 'label' | 'host'>;

export interface ContainersListener {
  /** The result of `fenced` may have changed. */
  onChange(): void;
  onNotice(notice: Notice): void;
}

const isAbandoned = ({ client }: ContainerRecord): boolean => client === undefined || !isLiving(client);

export class StartedContainers {
  readonly #runtime: ContainersRuntime;
  readonly #directory: string;
  readonly #records: Map<string, readonly ContainerRecord[]>;
  readonly #ending: Map<ContainerRecord, Promise<void>> = new Map();
  /** How often each has been left to a later attempt. */
  readonly #retries: WeakMap<ContainerRecord, number> = new WeakMap();
  readonly #timers: Map<ContainerRecord, Timer> = new Map();
  /** The client of the last container that had an OOM kill. */
  readonly #oomKilled: Map<string, ProcessIdentity | undefined> = new Map();
  /** Those that this agent has started, and that nobody has asked to stop. Only they can be removed as a repetition. */
  readonly #unrequested: WeakSet<ContainerRecord> = new WeakSet();
  #isClosed = false;
  /** The size of each pile of stopped containers when it was last reported. */
  readonly #reportedPiles: Map<string, number> = new Map();
  #listener: ContainersListener | undefined;

  constructor(runtime: ContainersRuntime, directory: string) {
    this.#runtime = runtime;
    this.#directory = directory;
    this.#records = readRecords(runtime.disk, directory);
    for (const [subject, records] of this.#records)
      for (const record of records) if (record.init === undefined && !isAbandoned(record)) this.#lookLater(subject, record, 0);
  }

  /** The subjects with a container that has outlived its client, or may have. */
  get abandoned(): readonly string[] {
    return [...this.#records.keys()].filter((subject) => this.#of(subject).some(isAbandoned));
  }

  has(subject: string): boolean {
    return this.#records.has(subject);
  }

  /** The containers that may run, each with the full address of its daemon. */
  fenced(subject: string): readonly FencedContainer[] {
    return this.#of(subject).map(({ id, label, host }) => ({ id, label, host: host || DEFAULT_HOST }));
  }

  listen(listener: ContainersListener): void {
    this.#listener = listener;
  }

  /** Call this before the first signal of an orderly stop. */
  noteStop(subject: string): void {
    for (const record of this.#of(subject)) this.#unrequested.delete(record);
  }

  /** Returns undefined unless the command is a `docker run` that can be followed. @throws if it must not run now */
  plan({ subject, token, words, env, isSingleton }: Start): PlannedContainer | undefined {
    const survivor = this.survivorOf(subject);
    if (survivor !== undefined) {
      void this.end(subject);
      const id = survivor.slice(0, 12);
      throw new Error(
        `its last container ${id} may still run, and Docker has not ended it; start Docker, or run  docker kill ${id}`,
      );
    }
    const run = readDockerRun(words, env);
    if (run?.host === undefined) return undefined;
    const { host, options, optionsAt, imageAt } = run;
    requireNoStop(process.env, host || DEFAULT_HOST);
    const label = labelOf({ mark: ownerMark(subject, this.#directory), token });
    const hasPolicy = (options.get('--restart') ?? 'no') !== 'no';
    // Its name would block the next start, and a restart policy would start it again.
    const afterwards = options.has('--name') || hasPolicy ? 'remove' : 'keep';
    // Docker would start a singleton again after its fencing or a reboot, when another host may run it. The last option counts.
    const safe = isSingleton && hasPolicy ? words.toSpliced(imageAt, 0, '--restart=no') : words;
    return {
      words: safe.toSpliced(optionsAt, 0, `--label=${label}`),
      follow: (client) => this.#follow(subject, { label, host, afterwards, client }),
    };
  }

  /** The processes in the container of this client. */
  pidsOf(subject: string, client: ProcessIdentity): readonly number[] {
    const init = this.#of(subject).find((record) => sameProcess(record.client, client))?.init;
    if (init === undefined || !isLiving(init)) return [];
    return init.cgroup === undefined ? [init.pid] : pidsIn(init.cgroup);
  }

  hadOomKill(subject: string, client: ProcessIdentity): boolean {
    return sameProcess(this.#oomKilled.get(subject), client);
  }

  /** The id of a container that has outlived its client, and of which neither Docker nor the kernel has confirmed the end. */
  survivorOf(subject: string): string | undefined {
    return this.#of(subject).find(
      (each) => isAbandoned(each) && each.id !== undefined && (each.init === undefined || isLiving(each.init)),
    )?.id;
  }

  /** Signals what has outlived its client, as a container with `--tty` does. False if Docker says that it runs after this time. */
  async stop(subject: string, signal: string | undefined, withinMs: Millis): Promise<boolean> {
    const stopOne = async (record: ContainerRecord): Promise<boolean> => {
      const id = await this.#idOf(subject, record);
      return id === undefined || (await stopContainer({ api: apiOf(record), clock: this.#runtime.clock, id, withinMs }, signal));
    };
    const abandoned = this.#of(subject).filter(isAbandoned);
    return (await Promise.all(abandoned.map((record) => stopOne(record).catch(ifUnanswered(true))))).every(Boolean);
  }

  /** Kills what has outlived its client. What cannot be ended now is tried again later; see `survivorOf`. */
  async end(subject: string): Promise<void> {
    const abandoned = this.#of(subject).filter(isAbandoned);
    for (const record of abandoned.filter((each) => !this.#ending.has(each))) {
      const ending = this.#end(subject, record).finally(() => this.#ending.delete(record));
      this.#ending.set(record, ending);
    }
    await Promise.all(abandoned.map((record) => this.#ending.get(record)));
  }

  /** Stops following; the containers live on. */
  close(): void {
    this.#isClosed = true;
    for (const timer of this.#timers.values()) timer.cancel();
  }

  #follow(subject: string, record: ContainerRecord): void {
    const unseen = this.#of(subject).filter(({ id }) => id === undefined);
    for (const old of unseen.slice(0, -UNSEEN_MAX)) this.#drop(subject, old);
    this.#unrequested.add(record);
    this.#save(subject, [...this.#of(subject), record]);
    this.#lookLater(subject, record, 0);
  }

  async #end(subject: string, record: ContainerRecord): Promise<void> {
    const retries = this.#retries.get(record) ?? 0;
    const api = apiOf(record);
    let obstacle = 'Docker has not ended it in time';
    try {
      const id = await this.#idOf(subject, record);
      const ending = { api, clock: this.#runtime.clock, withinMs: END_WITHIN_MS };
      // A client that was killed may have left its request to create one under way, so one look does not prove that there is none.
      const hasEnded =
        id === undefined ? retries > 0 : await endContainer({ id, ...ending }, { setsAside: record.afterwards === 'remove' });
      if (await hadOomEvent(api, record.label).catch(ifUnanswered(false))) this.#oomKilled.set(subject, record.client);
      // The next start does not wait for this, because Docker may need long to list the files.
      if (hasEnded && id !== undefined) void this.#keep(subject, record, id).catch(ifUnanswered(undefined));
      if (hasEnded) return this.#drop(subject, record);
    } catch (error) {
      obstacle = ifUnanswered(messageOf(error))(error);
    }
    if (retries === 0 && record.id !== undefined) {
      const text = `${subject}: the end of its container ${record.id.slice(0, 12)} is not confirmed: ${obstacle}`;
      this.#runtime.log.log('warn', text, { subject });
    }
    this.#retries.set(record, retries + 1);
    if (retries < END_RETRIES_MAX) this.#later(record, backOffMs(END_BACK_OFF, retries), () => this.end(subject));
  }

  /** Says where the stopped container is, unless Docker has removed it or it only repeats the last one. */
  async #keep(subject: string, record: ContainerRecord, id: string): Promise<void> {
    const api = apiOf(record);
    const name = (await inspect(api, id))?.Name.slice(1);
    if (name === undefined) return;
    const labelPrefix = labelPrefixOf(subject, this.#directory);
    if (this.#unrequested.has(record) && (await removeIfRepeated(api, labelPrefix, id).catch(ifUnanswered(false)))) return;
    this.#runtime.log.log('info', describeKept(subject, name), { subject });
    this.#reportPile(subject, id, (await listKept(api, labelPrefix)).length);
  }

  #reportPile(subject: string, newestId: string, count: number): void {
    if (count < PILE_MIN) return void this.#reportedPiles.delete(subject);
    if (this.#isClosed || count < 2 * (this.#reportedPiles.get(subject) ?? 0)) return;
    this.#reportedPiles.set(subject, count);
    this.#listener?.onNotice({
      subject,
      key: `containers/${newestId}`,
      ...say('page.notice', {
        reason: say('page.with-step', {
          finding: `Docker keeps ${count} stopped containers of ${subject}, and they will fill the disk`,
          step: 'remove those whose files you do not need with  docker rm , or add  --rm  to its command',
        }),
      }),
      next: 'docker ps --all --size --filter label=reknit.start',
    });
  }

  #lookLater(subject: string, record: ContainerRecord, looks: number): void {
    this.#later(record, backOffMs(LOOK_BACK_OFF, looks), async () => {
      const isRunning = await this.#look(subject, record).catch(ifUnanswered(false));
      if (!isRunning && !isAbandoned(record)) this.#lookLater(subject, record, looks + 1);
    });
  }

  /** Returns whether its container runs, and then notes the first process. */
  async #look(subject: string, record: ContainerRecord): Promise<boolean> {
    const id = await this.#idOf(subject, record);
    const state = id === undefined ? undefined : (await inspect(apiOf(record), id))?.State;
    if (id === undefined || state?.Running !== true) return false;
    const entry = entryOf(state.Pid);
    // The pid is of the daemon's namespace, so it counts only if the kernel confirms whose it is.
    const isNew = entry !== undefined && entry.startTime >= (record.client?.startTime ?? 0);
    if (!isNew || !readProcFile(entry.pid, 'cgroup').includes(id)) return true;
    const cgroup = [cgroupOf(entry.pid), cgroupOf(entry.pid, 'memory')].find((path) => path?.includes(id));
    record.init = { pid: entry.pid, startTime: entry.startTime, cgroup };
    this.#save(subject, this.#of(subject));
    return true;
  }

  async #idOf(subject: string, record: ContainerRecord): Promise<string | undefined> {
    if (record.id !== undefined) return record.id;
    const id = await findByLabel(apiOf(record), record.label);
    if (id === undefined || !/^[0-9a-f]{64}$/.test(id)) return record.id;
    record.id ??= id;
    this.#save(subject, this.#of(subject));
    return record.id;
  }

  #later(record: ContainerRecord, afterMs: Millis, work: () => Promise<void>): void {
    this.#timers.get(record)?.cancel();
    if (this.#isClosed) return;
    const timer = this.#runtime.clock.after(afterMs, () => {
      this.#timers.delete(record);
      void work();
    });
    this.#timers.set(record, timer);
  }

  #of(subject: string): readonly ContainerRecord[] {
    return this.#records.get(subject) ?? [];
  }

  #drop(subject: string, record: ContainerRecord): void {
    this.#timers.get(record)?.cancel();
    this.#timers.delete(record);
    const others = this.#of(subject).filter((each) => each !== record);
    this.#save(subject, others);
  }

  #save(subject: string, records: readonly ContainerRecord[]): void {
    if (records.length === 0) this.#records.delete(subject);
    else this.#records.set(subject, records);
    writeRecords(this.#runtime.disk, this.#directory, subject, records);
    this.#listener?.onChange();
  }
}

const apiOf = ({ host }: ContainerRecord): DockerApi => new DockerApi({ ...process.env, DOCKER_HOST: host });
