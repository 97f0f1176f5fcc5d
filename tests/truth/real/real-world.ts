// A deployment of real processes, driven through the `reknit` command of any version.
import { once } from 'node:events';
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { Hosts, killQuietly } from '@reknit/drill/rig';
import { type Faults, faultsAfter, isRunning, NO_FAULTS } from '../faults.js';
import {
  type Breakage,
  type Command,
  componentsOf,
  type Edition,
  type FaultStep,
  HOSTS,
  type Host,
  hasDatabase,
  instancesOf,
  isFleet,
  type Plan,
  type Reality,
  type ReceivedPage,
  type Restored,
  type Status,
  type World,
} from '../world.js';
import { KeyspaceData } from './keyspace.js';
import { Place } from './place.js';
import { RedisData } from './redis.js';
import { answerOf, eventually, keysOf, knock, put } from './requests.js';
import { keyOfWrite, memberFlags, Restores, WORKSTATION } from './restores.js';
import { type Answer, newKey, type TruthSite } from './site.js';

const WRITE_MS = 2000;

const VERBS: Readonly<Record<string, string>> = { replace: 'recreate', acknowledge: 'ack' };

function wordsOf(command: Command): readonly string[] {
  if ('host' in command) return ['host', command.name, command.host];
  if (command.name === 'scale') return ['scale', command.component, `${command.instances}`];
  if (command.name === 'mode') return ['mode', command.mode, command.component];
  if (command.name === 'order') return [VERBS[command.order] ?? command.order, command.subject];
  if (command.name === 'reject') return ['reject', command.incident, '--reason', 'not now'];
  if ('incident' in command) return [VERBS[command.name] ?? command.name, command.incident];
  if ('component' in command) return [command.name, command.component];
  return {
    apply: ['apply', '-f', 'reknit.yaml'],
    cancel: ['apply', '--cancel'],
    rollback: ['rollback'],
    rebalance: ['rebalance'],
  }[command.name];
}

/** In a fleet, a command that names a component or an instance goes to its hosts unless it is told otherwise. */
function routingOf({ name, fleet }: Command, host: Host): readonly string[] {
  if (fleet === true) return ['apply', 'cancel', 'scale', 'rollback'].includes(name) ? ['--fleet'] : [];
  return ['stop', 'start', 'restart', 'mode'].includes(name) ? ['--host', host] : [];
}

export class RealWorld implements World {
  readonly #site: TruthSite;
  readonly #plan: Plan;
  readonly #machines: Hosts;
  readonly #data: RedisData | KeyspaceData | undefined;
  readonly #place: Place;
  readonly #restores: Restores;
  readonly #pages: ReceivedPage[] = [];
  readonly #pager: Server;
  #faults: Faults = NO_FAULTS;
  #originalKey = '';

  constructor(site: TruthSite, plan: Plan, launcher: string) {
    this.#site = site;
    this.#plan = plan;
    this.#machines = new Hosts({
      directory: site.directory,
      command: [process.execPath, launcher],
      variablesOf: (host) => ({ REKNIT_DATA: host === WORKSTATION ? undefined : site.path(host), TMPDIR: site.path('tmp') }),
    });
    if (plan.workload === 'redis') this.#data = new RedisData(site);
    if (plan.workload === 'keyspaces') this.#data = new KeyspaceData(site, this.#machines);
    this.#place = new Place(site.place);
    this.#restores = new Restores(site, this.#machines);
    this.#pager = createServer((request, response) => {
      json(request).then(
        (page) => response.end(void this.#pages.push({ ...(page as ReceivedPage), receivedAt: this.now() })),
        // The sender was killed.
        () => response.destroy(),
      );
    });
  }

  async start(): Promise<void> {
    const { store, steps } = this.#plan;
    if (steps.some(({ step }) => step.kind === 'break-place' && step.how === 'fill')) this.#place.mount();
    if (this.#data instanceof KeyspaceData && steps.some(({ step }) => step.kind === 'fill')) this.#data.mount();
    await once(this.#pager.listen(0, '127.0.0.1'), 'listening');
    this.#site.writeFiles(`http://127.0.0.1:${(this.#pager.address() as AddressInfo).port}/`, steps);
    this.#originalKey = readFileSync(this.#site.keyFile, 'utf8');
    if (store === 'external') await this.#startStore();
    await this.#startHosts(this.#plan.hosts);
  }

  async close(): Promise<void> {
    await this.#powerOff();
    this.#place.unmount();
    if (this.#data instanceof KeyspaceData) this.#data.unmount();
    this.#pager.close().closeAllConnections();
  }

  now(): number {
    return Date.now();
  }

  wait(ms: number): Promise<void> {
    return sleep(ms);
  }

  pages(): readonly ReceivedPage[] {
    return this.#pages;
  }

  restore(): Promise<Restored> {
    return this.#restores.read();
  }

  async status(host: Host): Promise<Status> {
    const { code, output, errors } = await this.#machines.run(host, ['status', '--json']);
    return { ...(output === '' ? { health: `nothing (${errors.trim()})` } : JSON.parse(output)), exitCode: code };
  }

  async look(): Promise<Reality> {
    const site = this.#site;
    const askInstance = async (instance: string): Promise<Answer[]> => {
      const [host, version = '', pid] = (await answerOf(site.instanceUrl(instance)))?.split(' ') ?? [];
      return host === undefined ? [] : [{ instance, host: host as Host, version, pid: Number(pid) }];
    };
    const askMember = async (host: Host): Promise<Answer[]> => {
      const identity = await answerOf(`${site.clientUrl(host)}/reknit/identity?challenge=00`);
      return identity === undefined ? [] : [{ instance: `member/${host}`, host, pid: JSON.parse(identity).pid }];
    };
    const [programs, members, held] = await Promise.all([
      Promise.all((hasDatabase(this.#plan) ? [] : componentsOf(this.#plan)).flatMap(instancesOf).map(askInstance)),
      Promise.all((this.#plan.store === 'members' ? this.#plan.hosts : []).map(askMember)),
      this.#data?.look(),
    ]);
    const served = [...programs.flat(), ...(held?.answers ?? [])];
    return {
      serving: Object.fromEntries(served.map(({ instance, host }) => [instance, host])),
      versions: Object.fromEntries(programs.flat().map(({ instance, version }) => [instance, version!])),
      members: members.flat().map(({ host }) => host),
      processes: Object.fromEntries([...served, ...members.flat()].map(({ instance, pid }) => [instance, pid])),
      data: held?.data,
      migrated: this.#plan.workload === 'jobs' ? readdirSync(site.path('migrated')) : undefined,
    };
  }

  async write(number: number): Promise<boolean> {
    const [key, signal] = [keyOfWrite(number), AbortSignal.timeout(WRITE_MS)];
    for (const machine of this.#plan.store === 'members' ? this.#plan.hosts : (['store'] as const)) {
      const member = this.#site.clientUrl(machine);
      const keys = await put(member, key, signal)
        .then(() => keysOf(member, { key }, signal))
        .catch(() => []);
      if (keys.length === 1) return true;
    }
    return false;
  }

  async apply(step: FaultStep): Promise<void> {
    this.#faults = faultsAfter(this.#faults, step);
    const site = this.#site;
    switch (step.kind) {
      case 'nothing':
        return;
      case 'lose-hosts':
        return this.#powerOff(step.hosts);
      case 'stop-host':
        return this.#command(step.host, 'down');
      case 'stop-fleet':
        return this.#command(step.host, 'down', '--fleet');
      case 'start-hosts':
        await this.#startHosts(step.hosts);
        return this.#restartGivenUp(step.hosts);
      case 'lose-store':
        return this.#machines.powerOff(['store']);
      case 'start-store':
        return this.#startStore();
      case 'break-program':
        return this.#setProgram(step.hosts, step.only ?? instancesOf(step.component), step.how);
      case 'mend-program':
        this.#setProgram(HOSTS, instancesOf(step.component), 'sound');
        return this.#restartGivenUp(this.#plan.hosts.filter((host) => isRunning(this.#faults, host)));
      case 'kill-instance': {
        const pid = (await this.look()).processes?.[step.instance];
        return void (pid !== undefined && killQuietly(pid));
      }
      case 'fill':
        return this.#data!.fill();
      case 'make-room':
        return this.#data!.makeRoom();
      case 'begin-maintenance':
        return this.#command(step.host, 'pause', '--for', '2h');
      case 'end-maintenance':
        return this.#command(step.host, 'resume');
      case 'break-place':
        return this.#place.break(step.how, this.#plan.seed % 3 === 0 ? 'snapshots' : 'log');
      case 'mend-place':
        return this.#place.mend();
      case 'change-key':
        return writeFileSync(site.keyFile, newKey());
      case 'restore-key':
        return writeFileSync(site.keyFile, this.#originalKey);
      case 'trial':
        return this.#restores.runTrial();
      case 'remove-trial':
        return this.#restores.removeTrial();
      default:
        throw new Error(`only the virtual world can make the step ${step.kind}`);
    }
  }

  writeFile(edition: Edition): void {
    this.#site.writeEdition(edition);
  }

  async command(host: Host, command: Command): Promise<boolean> {
    const plan = command.name === 'approve' ? ['--plan', await this.#planOf(host, command.incident)] : [];
    const routing = isFleet(this.#plan) ? routingOf(command, host) : [];
    const { code, output, errors } = await this.#machines.run(host, [...wordsOf(command), ...plan, ...routing, '--json']);
    const leftOut = [...errors.matchAll(/host (\w) is left out/g)].map(([, name]) => name as Host);
    // A rollout exits with 1 if it has left a host out, and the documents of the others tell how it has ended there.
    if (leftOut.length > 0)
      return !leftOut.some((each) => isRunning(this.#faults, each)) && /"outcome": ?"(applied|unchanged)"/.test(output);
    if ((command.name !== 'stop' && command.name !== 'start') || output === '') return code === 0;
    // Both exit with 1 if an instance is on another host, where the operator types them too.
    const { instances }: { readonly instances: readonly { readonly outcome: string }[] } = JSON.parse(output);
    return instances.every(({ outcome }) => outcome !== 'failed');
  }

  async #powerOff(hosts?: readonly Host[]): Promise<void> {
    await this.#machines.powerOff(hosts);
    if (this.#data instanceof RedisData) this.#data.kill(hosts);
  }

  async #planOf(host: Host, incident: string): Promise<string> {
    return /--plan (\w+)/.exec((await this.#machines.run(host, ['incident', incident])).output)?.[1] ?? 'none';
  }

  #setProgram(hosts: readonly Host[], instances: readonly string[], how: Breakage | 'sound'): void {
    for (const file of hosts.flatMap((host) => instances.map((instance) => this.#site.brokenFile(instance, host))))
      if (how === 'sound') rmSync(file, { force: true });
      else writeFileSync(file, how);
  }

  async #command(host: Host, ...words: readonly string[]): Promise<void> {
    const { code, output, errors } = await this.#machines.run(host, words);
    if (code !== 0) throw new Error(`reknit ${words.join(' ')} on ${host} ended with ${code}: ${output}${errors}`);
  }

  async #startStore(): Promise<void> {
    this.#machines.start('store', ['node', ...memberFlags(this.#site, 'store').node]);
    await eventually('the store', (signal) => keysOf(this.#site.clientUrl('store'), { key: 'any' }, signal));
  }

  async #startHosts(hosts: readonly Host[]): Promise<void> {
    if (!isFleet(this.#plan)) {
      this.#machines.start('a', ['up', '-f', 'reknit.yaml', '--data', 'a']);
      // A pause outlasts the loss of its host, and keeps the member down.
      const ofAgent = async () =>
        (await this.status('a')).conditions?.find(({ id, state }) => id.startsWith('host/') && state === 'ok');
      if (this.#faults.inMaintenance.length > 0) return void (await eventually('the agent', ofAgent));
      return void (await eventually('the member', () => answerOf(`${this.#site.clientUrl('a')}/version`)));
    }
    for (const host of hosts) this.#machines.start(host, ['up', '-f', 'reknit.yaml', '--host', host, '--data', host]);
    for (const host of hosts)
      await eventually(`the agent of ${host}`, () => knock(this.#site.addressOf(host), this.#site.agentPort));
  }

  /** An operator restarts what Reknit has escalated, once its program works. The judge sees whether that helped. */
  async #restartGivenUp(hosts: readonly Host[]): Promise<void> {
    const restartOn = async (host: Host): Promise<void> => {
      const { openIncidents = [] } = await this.status(host);
      const { serving } = await this.look();
      const mended = componentsOf(this.#plan)
        .filter((component) => !this.#faults.broken[component].includes(host))
        .flatMap(instancesOf);
      for (const { subject, phase } of openIncidents)
        if (['escalated', 'rejected'].includes(phase) && mended.includes(subject) && !(subject in serving))
          await this.#machines.run(host, ['restart', subject, '--no-wait']);
    };
    await Promise.all(hosts.map(restartOn));
  }
}
