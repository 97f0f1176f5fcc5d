// Docker as the owner of containers. One stream of events tells which containers have changed, and only those are inspected. Docker
// has no shared stream of output, so each container whose output is followed has an idle connection of its own.
import { setTimeout as sleep } from 'node:timers/promises';
import { backOffMs, messageOf } from '@reknit/base';
import { batched } from './batch.js';
import { KILLED_CODE, wasKilledForMemory } from './container-memory.js';
import { ContainerRestart, whyLeftRunning } from './container-restart.js';
import {
  byName,
  type Container,
  declarationOf,
  isFalselyUnhealthy,
  isOneOff,
  listedOf,
  namesIn,
  type Summary,
  stateOf,
} from './container-state.js';
import { ContainerUsers } from './container-user.js';
import { defaultStopTimeoutS } from './daemon-settings.js';
import { complaintIn, DockerApi } from './docker-api.js';
import {
  type DockerEvent,
  EventMemory,
  eventsPath,
  exitsSince,
  LATE_EVENT_MS,
  parseEvents,
  pastEvents,
  serviceEventOf,
} from './docker-events.js';
import { cursorAt, logReader, logsPath } from './docker-logs.js';
import { asOwnerError, Followers, RETRY } from './followers.js';
import { LentPolicies, type LoanFile } from './lent-policies.js';
import { lineCutter } from './lines.js';
import type {
  Lack,
  ListedService,
  OutputLine,
  OutputRange,
  Owner,
  OwnerError,
  OwnerOutcome,
  ServiceDeclaration,
  ServiceFollower,
  ServiceState,
} from './owner.js';
import { refuseRestart, refuseStart, skipped } from './preconditions.js';
import { cgroupOf } from './service-processes.js';
import { hasJoinedAnother, SharedNamespaces } from './shared-namespaces.js';
import { asSwarmTask, slotOf } from './swarm-tasks.js';
import type { Environment } from './systemctl.js';

/** A daemon that hangs keeps its streams open, so it is asked now and then. */
const PING_MS = 30_000;
/** Docker has no event for the checks that fail while it calls a container unhealthy already, nor for what Swarm does elsewhere. */
const POLL_MS = 2000;

export interface DockerOptions {
  readonly loanFile?: LoanFile;
  /** The limit for each answer of Docker. */
  readonly answerMs?: number;
}

interface Reading {
  readonly state: ServiceState;
  readonly container?: Container;
}

interface Following {
  readonly ping: NodeJS.Timeout;
  closeEvents?: () => void;
  retry?: NodeJS.Timeout;
  lastEventAt: number;
  failures: number;
}

/** The output of one followed service. */
interface Tap {
  cursor: string;
  invocation?: string | undefined;
  close?: (() => void) | undefined;
  failures: number;
}

export class DockerOwner implements Owner {
  readonly kind = 'container' as const;
  readonly #env: Environment;
  readonly #api: DockerApi;
  readonly #followers: Followers;
  readonly #users: ContainerUsers;
  readonly #loans: LentPolicies;
  readonly #namespaces: SharedNamespaces;
  /** The names of those that have joined a namespace of another container. The events of that one change their state too. */
  readonly #sharers: Set<string> = new Set();
  readonly #events: EventMemory = new EventMemory();
  readonly #taps: Map<string, Tap> = new Map();
  /** The restarts under way, by the id of the container. Their events look like a crash or a requested stop. */
  readonly #restarting: Map<string, ContainerRestart> = new Map();
  readonly #polled: Set<string> = new Set();
  readonly #read: (name: string) => Promise<Reading> = batched((names) => this.#readAll(names));
  #following: Following | undefined;
  /** The questions to the journal about the exits so far. */
  #explaining: Promise<unknown> = Promise.resolve();
  #returned: Promise<unknown> = Promise.resolve();
  /** Why the last `list` has failed. */
  #unlisted: OwnerError | undefined;

  constructor(env: Environment, { loanFile, answerMs }: DockerOptions = {}) {
    this.#env = env;
    this.#api = new DockerApi(env, answerMs);
    this.#users = new ContainerUsers(this.#api);
    this.#namespaces = new SharedNamespaces(this.#api);
    this.#loans = new LentPolicies(this.#api, loanFile);
    this.#followers = new Followers({ owner: this, onDemand: () => this.#meetDemand() });
  }

  async list(): Promise<readonly ListedService[]> {
    const summaries = await this.#summaries().catch((error: unknown) => {
      this.#unlisted = asOwnerError(error);
      throw error;
    });
    this.#unlisted = undefined;
    const current = [...byName(summaries)].filter(([name, summary]) => name === namesIn(summary)[0]);
    return current.filter(([, { Labels }]) => !isOneOff(Labels)).map(([, summary]) => listedOf(summary));
  }

  async read(name: string): Promise<ServiceState> {
    return (await this.#read(name)).state;
  }

  async declaration(name: string): Promise<ServiceDeclaration | undefined> {
    const { container } = await this.#read(name);
    const account = container && (await this.#users.accountOf(container));
    return container && { ...declarationOf(name, container, this.#stopTimeoutMsOf(container)), ...(account && { account }) };
  }

  async dependantsOf(name: string): Promise<readonly string[]> {
    const { container } = await this.#read(name);
    return container === undefined ? [] : await this.#namespaces.sharersOf(container, await this.#summaries());
  }

  async output(name: string, { after, linesMax }: OutputRange): Promise<readonly OutputLine[]> {
    const { container } = await this.#read(name);
    if (container === undefined) return [];
    const { status, bytes } = await this.#api.ask('GET', logsPath(container, after, `tail=${linesMax}`));
    // Some logging drivers keep nothing that could be read.
    return status === 200 ? logReader(container, after)(bytes) : [];
  }

  async restartsSince(name: string, moment: number): Promise<number | undefined> {
    const { container } = await this.#read(name);
    const exits = container && (await exitsSince(this.#api, container.Id, moment));
    // Its count begins anew with each start on request.
    return exits && Math.min(exits, container!.RestartCount);
  }

  follow(name: string, follower: ServiceFollower): () => void {
    if (follower.onOutput !== undefined && !this.#taps.has(name))
      this.#taps.set(name, { cursor: cursorAt(Date.now()), failures: 0 });
    return this.#followers.add(name, follower);
  }

  followList(onChange: () => void): () => void {
    return this.#followers.addOfList(onChange);
  }

  async restart(name: string, invocation: string): Promise<OwnerOutcome> {
    const readAt = Date.now();
    const { state, container } = await this.#read(name);
    const refusal = refuseRestart(state, invocation);
    if (refusal !== undefined || container === undefined) return refusal!;
    const holder = await this.#namespaces.missingHolderOf(container);
    if (holder !== undefined) return skipped(`Docker could not start ${name} again while ${holder} does not run`);
    const obstacle = whyLeftRunning(container, this.#events.sinceStart(container));
    if (obstacle !== undefined) return await this.#leaveRunning(name, invocation, obstacle);
    const onLeftDown = (): void => this.#events.noteStop(container.Id, readAt);
    const stopTimeoutMs = this.#stopTimeoutMsOf(container);
    const restart = new ContainerRestart({ api: this.#api, name, container, stopTimeoutMs, readAt, onLeftDown });
    const unfollow = this.follow(name, { onState: () => undefined, onEvent: () => restart.wake() });
    try {
      return await this.#loans.during(container.Id, () => {
        this.#restarting.set(container.Id, restart);
        // Docker has no event for a signal that does not pass through it.
        this.#followers.tellEvent({ name, kind: 'stop-request', at: Date.now() });
        return restart.run();
      });
    } catch (error) {
      if (this.#restarting.has(container.Id)) throw error;
      return await this.#leaveRunning(name, invocation, messageOf(error));
    } finally {
      unfollow();
      this.#restarting.delete(container.Id);
      this.#followers.refresh([name]);
    }
  }

  async start(name: string): Promise<OwnerOutcome> {
    const { state, container } = await this.#read(name);
    const refusal = refuseStart(state);
    if (refusal !== undefined) return refusal;
    if (slotOf(container!.Config.Labels) !== undefined) return { kind: 'failed', detail: 'only Swarm starts its tasks' };
    const answer = await this.#api.ask('POST', `/containers/${container!.Id}/start`, 0);
    if (answer.status < 400) return { kind: 'done' };
    // With these, the container has been removed, or is being removed.
    return { kind: [404, 409].includes(answer.status) ? 'skipped' : 'failed', detail: complaintIn(answer) };
  }

  async serviceOf(pid: number): Promise<string | undefined> {
    const cgroup = cgroupOf(pid) ?? '';
    const summary = /[0-9a-f]{64}/.test(cgroup) ? (await this.#summaries()).find(({ Id }) => cgroup.includes(Id)) : undefined;
    return summary && namesIn(summary)[0];
  }

  async lacks(): Promise<readonly Lack[]> {
    // A busy daemon may answer this question, although it has not listed its containers in time.
    const error = this.#unlisted ?? (await this.#api.ask('GET', '/_ping').then(() => undefined, asOwnerError));
    if (error === undefined || error.reason === 'absent') return [];
    return [
      {
        what: 'docker',
        isFault: error.reason === 'unreachable',
        text: `No container is shown: ${error.message}.${error.reason === 'denied' ? ' Use sudo.' : ''}`,
      },
    ];
  }

  close(): void {
    for (const restart of this.#restarting.values()) restart.abandon();
    this.#returned = this.#loans.close();
    this.#followers.close();
    this.#meetDemand();
  }

  whenClosed(): Promise<unknown> {
    return this.#returned;
  }

  /** A stop that has just begun looks like an obstacle too, until its event has come. */
  async #leaveRunning(name: string, invocation: string, obstacle: string): Promise<OwnerOutcome> {
    await sleep(LATE_EVENT_MS);
    const refusal = refuseRestart(await this.read(name), invocation);
    return refusal ?? { kind: 'failed', detail: `it is left running, because ${obstacle}` };
  }

  #stopTimeoutMsOf({ Config }: Container): number {
    return (Config.StopTimeout ?? defaultStopTimeoutS(this.#env)) * 1000;
  }

  async #summaries(): Promise<readonly Summary[]> {
    const summaries = await this.#api.json<readonly Summary[]>('GET', '/containers/json?all=1');
    if (!Array.isArray(summaries)) throw asOwnerError("the answer at Docker's socket is no list of containers");
    return summaries;
  }

  async #readAll(names: readonly string[]): Promise<readonly Reading[]> {
    const summaries = await this.#summaries();
    const current = byName(summaries);
    const inspect = (name: string): Promise<Container | undefined> | undefined =>
      current.has(name) ? this.#api.json<Container>('GET', `/containers/${current.get(name)!.Id}/json`) : undefined;
    const containers = await Promise.all(names.map(async (name) => this.#withMemoryKill(await inspect(name))));
    const losses = await Promise.all(containers.map((each) => each && this.#namespaces.lostBy(each)));
    await this.#explaining;
    // They are read last, so that no state is newer than the events that explain it.
    this.#events.note(await pastEvents(this.#api));
    this.#events.keepOnly(new Set(summaries.map(({ Id }) => Id)));
    const readings = names.map(async (name, index): Promise<Reading> => {
      const [container, lostNamespace] = [containers[index], losses[index]];
      if (container !== undefined && hasJoinedAnother(container)) this.#sharers.add(name);
      else this.#sharers.delete(name);
      if (container === undefined) return { state: { name, phase: 'missing', restarts: 0 } };
      const state = { ...stateOf(name, container, this.#events.sinceStart(container)), ...(lostNamespace && { lostNamespace }) };
      this.#tap(state, container);
      if (this.#restarting.has(container.Id)) return { container, state: duringRestart(state) };
      const told = await asSwarmTask(this.#api, state, container.Config.Labels);
      if (isFalselyUnhealthy(container) || (told !== state && told.phase === 'restarting')) this.#poll(name);
      return { container, state: told };
    });
    return await Promise.all(readings);
  }

  #poll(name: string): void {
    if (this.#polled.has(name)) return;
    this.#polled.add(name);
    setTimeout(() => {
      this.#polled.delete(name);
      this.#followers.refresh([name]);
    }, POLL_MS).unref();
  }

  async #withMemoryKill(container: Container | undefined): Promise<Container | undefined> {
    if (container?.State.ExitCode !== KILLED_CODE || container.State.OOMKilled) return container;
    const OOMKilled = await wasKilledForMemory(this.#env, container.Id, Date.parse(container.State.FinishedAt));
    return { ...container, State: { ...container.State, OOMKilled } };
  }

  /** Docker may start the container again before its state is read, and then only the events tell how it has exited. */
  #explainKill({ id, names, at }: DockerEvent): void {
    this.#explaining = this.#explaining.then(async () => {
      if (!(await wasKilledForMemory(this.#env, id, at))) return;
      for (const name of names) this.#followers.tellEvent({ name, kind: 'out-of-memory', at: Math.floor(at) });
    });
  }

  #meetDemand(): void {
    for (const [name, tap] of this.#taps)
      if (!this.#followers.wantsOutput(name)) {
        tap.close?.();
        this.#taps.delete(name);
      }
    if (this.#followers.isEmpty) {
      this.#following?.closeEvents?.();
      clearInterval(this.#following?.ping);
      clearTimeout(this.#following?.retry);
      this.#following = undefined;
    } else if (this.#following === undefined) {
      const ping = setInterval(() => void this.#api.ask('GET', '/_ping').catch(() => this.#refreshAll()), PING_MS).unref();
      this.#following = { ping, lastEventAt: Date.now(), failures: 0 };
      this.#followEvents(this.#following);
    }
  }

  #refreshAll(): void {
    this.#followers.refresh(this.#followers.names);
  }

  #followEvents(following: Following): void {
    const [cut, seenUntil] = [lineCutter(), following.lastEventAt];
    following.closeEvents = this.#api.stream(eventsPath(seenUntil - 1), {
      onOpen: () => {
        if (following.failures > 0) this.#refreshAll();
        following.failures = 0;
        this.#followers.tellListChange();
      },
      onBytes: (bytes) => {
        const events = parseEvents(cut(bytes.toString())).filter(({ at }) => at > seenUntil);
        this.#events.note(events);
        for (const event of events) {
          following.lastEventAt = Math.max(following.lastEventAt, event.at);
          for (const name of event.names) this.#followers.tellEvent(serviceEventOf(name, event));
          if (event.action === 'die' && event.exitCode === KILLED_CODE) this.#explainKill(event);
        }
        // The container has lost its old name, which the event's labels do not show.
        if (events.some(({ action }) => action === 'rename')) this.#refreshAll();
        if (events.some(({ action }) => ['start', 'die', 'destroy'].includes(action)))
          this.#followers.refresh([...this.#sharers]);
        if (events.length > 0) this.#followers.tellListChange();
      },
      onEnd: () => {
        if (following.failures === 0) this.#refreshAll();
        following.retry = setTimeout(() => this.#followEvents(following), backOffMs(RETRY, following.failures++)).unref();
      },
    });
  }

  /** Docker ends the stream of output with each exit, so every invocation gets a new one. */
  #tap({ name, invocation, phase }: ServiceState, container: Container): void {
    const tap = this.#taps.get(name);
    if (tap === undefined || (tap.invocation === invocation && (tap.close !== undefined || phase !== 'running'))) return;
    tap.close?.();
    const read = logReader(container, tap.cursor);
    if (tap.invocation !== invocation) tap.failures = 0;
    tap.invocation = invocation;
    // With `since` alone, Docker would read the whole log to find that moment.
    tap.close = this.#api.stream(logsPath(container, tap.cursor, 'follow=1&tail=1000'), {
      onBytes: (bytes) => {
        const lines = read(bytes);
        for (const { cursor } of lines) if (cursor > tap.cursor) tap.cursor = cursor;
        this.#followers.tellOutput(name, lines);
      },
      onEnd: () => {
        tap.close = undefined;
        // A logging driver that keeps nothing refuses every time.
        const pauseMs = backOffMs({ first: RETRY.first, max: 10 * 60_000 }, tap.failures++);
        if (phase === 'running') setTimeout(() => this.#followers.refresh([name]), pauseMs).unref();
      },
    });
  }
}

function duringRestart({ end, ...state }: ServiceState): ServiceState {
  return { ...state, job: 'restart', phase: end === undefined ? state.phase : 'starting' };
}
