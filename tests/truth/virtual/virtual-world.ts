// A deployment in virtual time. Each host runs a production agent over simulated programs; store.ts, databases.ts and place.ts
// say what is modelled.
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Millis } from '@reknit/base';
import { type Client, createClient } from '@reknit/client';
import type { ChannelSpec } from '@reknit/config';
import type { PageChannel } from '@reknit/health';
import { NoCommonRollout } from '@reknit/operations/apply';
import { askAgent, changeRestraints, findCluster, readStatus } from '@reknit/operations/cluster';
import { OperationError } from '@reknit/operations/common';
import { disarmKeyspace } from '@reknit/operations/keyspaces';
import { giveOrder } from '@reknit/operations/orders';
import { type Clock, type Logger, sleep } from '@reknit/runtime';
import { createWorld, type Prng, type World as Simulation } from '@reknit/runtime/simulated';
import { upstreamFileOf } from '../declaration.js';
import type { View } from '../world.js';
import {
  type Breakage,
  type Command,
  type Component,
  componentsOf,
  type Edition,
  type FaultStep,
  FIRST_EDITION,
  HOSTS,
  type Host,
  hasDatabase,
  instancesOf,
  isFleet,
  KEYSPACE,
  type Plan,
  type Reality,
  type ReceivedPage,
  type Request,
  type Restored,
  type Status,
  type World,
} from '../world.js';
import { Installation } from './agent.js';
import { Backups, WRITE_PREFIX } from './backups.js';
import { OPERATOR, rollOutInFleet, runCommand } from './commands.js';
import { instancesIn, PROGRAMS, reknitFileOf } from './config.js';
import { Databases } from './databases.js';
import { Keyspace, succeeds } from './keyspace.js';
import { Links } from './links.js';
import { HostMachine, MEMBER } from './machine.js';
import { Members } from './members.js';
import { Proxies } from './proxies.js';
import { SECRET } from './solo-member.js';
import { type Caller, ModelStore, type Topology } from './store.js';
import { VirtualTime } from './time.js';
import { transportOver } from './transport.js';
import { viewOf } from './views.js';

const WRITE_TIMEOUT_MS: Millis = 2000;
const MAINTENANCE_MS: Millis = 24 * 3_600_000;

/** Any error of an agent fails the run, unless it has this message. */
export const INJECTED = 'an error that the test has injected';

const isProxy = (subject: string): boolean => subject.includes('-proxy-');

/** It gets each line of each agent's log. */
export type LogListener = (at: number, host: Host, text: string) => void;

export class VirtualWorld implements World {
  readonly time: VirtualTime;
  readonly client: Client;
  /** The kinds of all commands that the agents were sent. */
  readonly sent: Set<string> = new Set();
  readonly #simulation: Simulation;
  /** The clock of the checker's own machine. */
  readonly #clock: Clock;
  readonly #random: Prng;
  readonly #plan: Plan;
  readonly #store: ModelStore | Members;
  readonly #databases: Databases | undefined;
  readonly #data: Databases | Keyspace | undefined;
  /** The hosts whose agent alone was killed. */
  readonly #orphaned: Set<Host> = new Set();
  readonly #backups: Backups;
  readonly #hosts: Readonly<Record<Host, HostMachine>>;
  readonly #installations: Readonly<Record<Host, Installation>>;
  readonly #directory: string = mkdtempSync(join(tmpdir(), 'reknit-truth-'));
  readonly #file: string = join(this.#directory, 'reknit.yaml');
  readonly #links: Links;
  readonly #proxies: Proxies;
  readonly #pages: ReceivedPage[] = [];
  readonly #views: View[] = [];
  readonly #onLog: LogListener | undefined;

  constructor(plan: Plan, onLog?: LogListener) {
    const simulation = createWorld({ seed: plan.seed });
    this.time = new VirtualTime(simulation);
    this.#simulation = simulation;
    this.#clock = simulation.machine('checker').boot().clock;
    this.#random = simulation.prng('steps');
    this.#onLog = onLog;
    this.#hosts = { a: this.#machineOf('a'), b: this.#machineOf('b'), c: this.#machineOf('c') };
    this.#plan = plan;
    this.#links = new Links(simulation);
    this.#proxies = new Proxies(this.#clock, {
      isUp: (host) => this.#hosts[host].machine.powered,
      connects: (from, to, port) => this.#reaches(from, to, port),
      serves: (host, port) => this.#serves(host, port),
    });
    const topology: Topology = {
      reaches: (from, to) => this.#reaches(from, to),
      memberOn: (host) => this.#hosts[host].member,
    };
    const hasKeyspace = plan.workload === 'keyspaces';
    this.#store =
      isFleet(plan) && !hasKeyspace ? new ModelStore(simulation, plan.store, topology) : new Members(simulation, plan, topology);
    const transport = transportOver(this.#store.dialFrom('outside'), this.#clock);
    this.client = createClient({ endpoints: this.#store.endpoints, transport, timeoutMs: WRITE_TIMEOUT_MS });
    this.#databases = hasDatabase(plan) ? new Databases(simulation, plan) : undefined;
    const machines = plan.hosts.map((host) => this.#hosts[host].machine);
    this.#data = hasKeyspace ? new Keyspace(this.client, this.#clock, machines) : this.#databases;
    this.#backups = new Backups(simulation, this.time, this.#clock, this.#directory);
    this.#installations = { a: this.#install('a'), b: this.#install('b'), c: this.#install('c') };
    writeFileSync(join(this.#directory, 'secret'), SECRET, { mode: 0o600 });
    this.writeFile(FIRST_EDITION);
  }

  async start(): Promise<void> {
    await this.apply({ kind: 'start-hosts', hosts: this.#plan.hosts });
    if (this.#data instanceof Keyspace) await this.#data.create();
    for (const host of this.#plan.hasClients ? this.#plan.hosts : [])
      for (const component of componentsOf(this.#plan)) this.#proxies.startClient(host, component);
  }

  async close(): Promise<void> {
    for (const host of HOSTS) this.#lose(host);
    await this.#backups.close();
    rmSync(this.#directory, { recursive: true, force: true });
  }

  /** The path of a file beside reknit.yaml, or of that one. */
  pathOf(name: string): string {
    return join(this.#directory, name);
  }

  /** Makes a directory on the simulated disk of each host. */
  makeDirectory(path: string): void {
    for (const host of HOSTS) this.#hosts[host].machine.disk.tree.makeDirectory(path);
  }

  get databases(): Databases | undefined {
    return this.#databases;
  }

  now(): number {
    return this.#clock.wall();
  }

  wait(ms: number): Promise<void> {
    return sleep(this.#clock, ms);
  }

  async apply(step: FaultStep): Promise<void> {
    switch (step.kind) {
      case 'nothing':
        return;
      case 'lose-hosts':
        for (const host of step.hosts) this.#lose(host);
        return;
      case 'stop-host':
        return await this.#installations[step.host].down(OPERATOR.by);
      case 'stop-fleet':
        return await this.#installations[step.host].downFleet(this.#installations, OPERATOR.by);
      case 'start-hosts':
        return void (await Promise.all(step.hosts.map((host) => this.#start(host))));
      case 'kill-agent':
        this.#orphaned.add(step.host);
        return this.#hosts[step.host].machine.kill();
      case 'cut-off':
      case 'reconnect':
      case 'cut-link':
      case 'mend-link':
      case 'block-ports':
      case 'open-ports':
        this.#links.apply(step);
        this.#databases?.setLinks((from, to) => this.#links.connects(from, to, PROGRAMS.firstPortOf('db')));
        return this.#store.review();
      case 'lose-store':
      case 'start-store':
        return (this.#store as ModelStore).setExternal(step.kind === 'lose-store' ? 'lost' : 'running');
      case 'break-program':
        return this.#setProgram(step.hosts, step.only ?? instancesOf(step.component), step.how);
      case 'kill-instance':
        for (const host of HOSTS) this.#hosts[host].kill(step.instance);
        return;
      case 'fill':
        return await this.#data!.fill();
      case 'make-room':
        await this.#data!.makeRoom();
        if (this.#data instanceof Keyspace) await this.#attempt('a', () => disarmKeyspace(KEYSPACE, {}).then(() => true));
        return;
      case 'lag':
      case 'catch-up':
        return this.#databases!.setLag(step.kind);
      case 'starve':
      case 'relieve':
        for (const host of HOSTS) this.#hosts[host].setCpu(step.kind);
        return;
      case 'mend-program':
        return await this.#mend(step.component);
      case 'begin-maintenance':
      case 'end-maintenance':
        return void (await this.#installations[step.host].run(() =>
          changeRestraints(undefined, undefined, (agent) =>
            step.kind === 'begin-maintenance' ? agent.pause(MAINTENANCE_MS) : agent.resume(),
          ),
        ));
      case 'break-place':
        return this.#backups.place.break(step.how, this.#random.chance(0.5) ? 'all' : 'newest-logs');
      case 'mend-place':
        return this.#backups.place.mend();
      case 'change-key':
        return this.#backups.setKey('changed');
      case 'restore-key':
        return this.#backups.setKey('original');
      case 'trial':
        return await this.#backups.trial(this.#random.chance(0.5) ? 'trial' : undefined);
      case 'remove-trial':
        return await this.#backups.removeTrial();
    }
  }

  writeFile(edition: Edition): void {
    writeFileSync(this.#file, reknitFileOf(this.#plan, edition, this.#backups.settings));
  }

  command(host: Host, command: Command): Promise<boolean> {
    if (command.name === 'approve') this.#databases?.noteApproval();
    return this.#attempt(host, async () => {
      const outcome = await rollOutInFleet(command, this.#file)?.catch((error: unknown) =>
        error instanceof NoCommonRollout ? error : Promise.reject(error),
      );
      if (outcome === undefined) return await runCommand(command, this.#file);
      const isReached = (other: Host): boolean => this.#installations[other].hasAgent && this.#reaches(host, other);
      if (!(outcome instanceof NoCommonRollout)) {
        const { phase = 'applied' } = outcome.rollout ?? {};
        // The operator counts a host that is down as unfinished. One behind a cut link runs, so only the failure tells of it.
        const behind = outcome.behind.filter((each) => this.#installations[each.host as Host].hasAgent);
        if (phase === 'applied' && behind.length === 0) return true;
        this.#onLog?.(
          this.now(),
          host,
          `a command has failed: its rollout is ${phase}, and behind are ${JSON.stringify(behind)}`,
        );
        return false;
      }
      this.#onLog?.(this.now(), host, `each host is changed separately, because ${outcome.reason}`);
      for (const each of HOSTS) if (!isReached(each) || !(await this.command(each, { ...command, fleet: false }))) return false;
      return true;
    });
  }

  machineOn(host: Host): HostMachine {
    return this.#hosts[host];
  }

  /** Runs an operation as if it were typed on that host. */
  runOn<Result>(host: Host, operation: () => Promise<Result>): Promise<Result> {
    return this.#installations[host].run(operation);
  }

  async look(): Promise<Reality> {
    const hosts = HOSTS.filter((host) => this.#reaches('outside', host));
    // The checked clients tell whether their proxies work.
    const serving = hosts
      .flatMap((host) => this.#hosts[host].serving.map((running) => ({ ...running, host })))
      .filter(({ subject }) => !(this.#plan.hasClients && isProxy(subject)));
    const members = hosts.filter((host) => this.#hosts[host].member !== undefined);
    return {
      serving: Object.fromEntries(serving.map(({ subject, host }) => [subject, host])),
      versions: Object.fromEntries(serving.map(({ subject, env }) => [subject, env.VERSION!])),
      members,
      processes: Object.fromEntries([
        ...serving.map(({ subject, process }) => [subject, process.identity.pid]),
        ...members.map((host) => [`member/${host}`, this.#hosts[host].member!.pid]),
      ]),
      servingCopies: serving.map(({ subject, host }) => `${subject}@${host}`),
      listed: this.#plan.hasProxy ? Object.fromEntries(hosts.map((host) => [host, this.#listedOn(host)])) : undefined,
      migrated: this.#plan.workload === 'jobs' ? HOSTS.flatMap((host) => this.#hosts[host].migrated) : undefined,
      data: await this.#data?.look(),
    };
  }

  /** A member has applied a write that it acknowledges, so no read is needed. */
  write(number: number): Promise<boolean> {
    return succeeds(this.client.kv.put({ key: `${WRITE_PREFIX}${number}`, value: '' }));
  }

  restore(): Promise<Restored> {
    return this.#backups.restore();
  }

  async status(host: Host): Promise<Status> {
    const { health, conditions, agent } = await this.#installations[host].run(() => readStatus(findCluster(undefined), 'fleet'));
    await this.#noteView(host);
    const openIncidents = (agent?.open ?? []).map(({ id, subject, phase }) => ({ id, subject, phase: phase.kind }));
    return { health, openIncidents, exitCode: health === 'healthy' ? 0 : 1, conditions, backup: agent?.backup ?? null };
  }

  pages(): readonly ReceivedPage[] {
    return this.#pages;
  }

  requests(): readonly Request[] | undefined {
    return this.#plan.hasClients ? this.#proxies.requests : undefined;
  }

  views(): readonly View[] {
    return this.#views;
  }

  async #noteView(host: Host, page?: ReceivedPage): Promise<void> {
    const [at, { engine }] = [this.now(), this.#installations[host]];
    if (engine !== undefined) this.#views.push({ at, host, page, ...(await viewOf(engine)) });
  }

  /** A request to a database is a write. */
  #serves(host: Host, port: number): boolean | undefined {
    const server = this.#hosts[host].serverAt(port);
    if (server === undefined) return undefined;
    if (!instancesOf('db').includes(server.subject)) return this.#hosts[host].serving.includes(server);
    const { serves, primary } = this.#databases!.look();
    return serves === 'writes' && primary === server.subject;
  }

  #listedOn(host: Host): string[] {
    const path = this.pathOf(upstreamFileOf(host));
    return existsSync(path) ? instancesIn(readFileSync(path, 'utf8')) : [];
  }

  #reaches(from: Caller, to: Host | 'external', port?: number): boolean {
    const isUp = (end: Caller | 'external'): boolean =>
      end === 'outside' || end === 'external' || this.#hosts[end].machine.powered;
    return isUp(from) && isUp(to) && this.#links.connects(from, to, port);
  }

  #machineOf(host: Host): HostMachine {
    return new HostMachine(this.#simulation, host, {
      onSpawned: (running) => void (instancesOf('db').includes(running.subject) && this.#databases!.run(running, host)),
      reach: (other, port) => (this.#reaches(host, other, port) ? this.#hosts[other] : undefined),
      onListening: (running, runtime) => {
        if (this.#plan.hasClients && isProxy(running.subject)) this.#proxies.run(host, running, runtime);
        if (running.subject !== MEMBER) return;
        if (this.#store instanceof Members) return this.#store.run(host, running, runtime);
        running.process.onEnd(() => this.#store.review());
        this.#store.review();
      },
    });
  }

  /** A watchdog replaces a killed agent without reading reknit.yaml. */
  #start(host: Host): Promise<void> {
    return this.#orphaned.delete(host) ? this.#installations[host].startAgent() : this.#installations[host].up(this.#file);
  }

  #setProgram(hosts: readonly Host[], instances: readonly string[], how: Breakage | 'sound'): void {
    for (const host of hosts) for (const instance of instances) this.#hosts[host].setProgram(instance, how);
  }

  #install(name: Host): Installation {
    const channel = ({ severities, components }: ChannelSpec): PageChannel => {
      const filter = (severities ?? components)?.join();
      return {
        name: 'the checker',
        resolved: true,
        send: async (page) => {
          this.#pages.push({ ...page, receivedAt: this.now(), ...(filter && { filter }) });
          void this.#noteView(name, this.#pages.at(-1)).catch((error) => this.time.fail(error));
        },
      };
    };
    const log: Logger = {
      log: (_level, text, fields) => {
        if (text === 'internal error' && !`${fields?.stack}`.includes(INJECTED))
          this.time.fail(new Error(`${name}: ${fields?.stack}`));
        if (text === 'runs a command') this.sent.add(`${fields?.kind}`);
        else this.#onLog?.(this.now(), name, `${text} ${JSON.stringify(fields) ?? ''}`);
      },
    };
    const onFatal = (reason: string, cause: unknown): void =>
      this.time.fail(new Error(`the agent of ${name} has ended: ${reason}: ${(cause as Error | undefined)?.stack}`));
    const [host, dataDir] = [this.#hosts[name], join(this.#directory, name)];
    const shared = { store: this.#store, databases: this.#databases, proxies: this.#proxies, backups: this.#backups };
    return new Installation({ ...shared, host, dataDir, channel, log, onFatal });
  }

  #lose(host: Host): void {
    this.#hosts[host].machine.crash('silent');
    this.#store.review();
  }

  /** Returns false if the operation fails. */
  #attempt(host: Host, operation: () => Promise<boolean>): Promise<boolean> {
    return this.#installations[host].run(operation).catch((error) => {
      if (!(error instanceof OperationError)) throw error;
      this.#onLog?.(this.now(), host, `a command has failed: ${error.message}`);
      return false;
    });
  }

  /** The operator restarts each instance that waits for one. A refusal leaves it down, which the judge then reports. */
  async #mend(component: Component): Promise<void> {
    this.#setProgram(HOSTS, instancesOf(component), 'sound');
    for (const host of HOSTS.filter((each) => this.#installations[each].hasAgent)) {
      const { subjects } = await this.#installations[host].run(() => askAgent(undefined, undefined, (agent) => agent.status()));
      for (const { subject, state, escalated } of subjects) {
        // Whoever restarts all copies in memory at once gives their data up.
        const wait = this.#plan.workload === 'redis' && state === 'living';
        if (instancesOf(component).includes(subject) && (state === 'halted' || escalated !== undefined))
          await this.#attempt(host, async () => (await giveOrder('restart', subject, { ...OPERATOR, wait })).ok);
      }
    }
  }
}
