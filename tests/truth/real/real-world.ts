// A fleet of real processes, driven through the `reknit` command of any version.
import { once } from 'node:events';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Faults, faultsAfter, isRunning, NO_FAULTS } from '../faults.js';
import type { Plan } from '../plan.js';
import { instancesOf } from '../timeline.js';
import {
  COMPONENTS,
  type Command,
  type FaultStep,
  HOSTS,
  type Host,
  type Reality,
  type ReceivedPage,
  type Restored,
  type Status,
  type Versions,
  type World,
} from '../world.js';
import { Machines } from './machines.js';
import { Place } from './place.js';
import { answerOf, eventually, keysOf, knock, put } from './requests.js';
import { keyOfWrite, memberFlags, Restores } from './restores.js';
import { newKey, type Site } from './site.js';

const WRITE_MS = 2000;

/** What the operator reads in `reknit status --json`, besides what is judged. */
interface FullStatus extends Status {
  readonly openIncidents?: readonly { readonly subject: string; readonly phase: string }[];
}

function wordsOf(command: Command): readonly string[] {
  if (command.name === 'scale') return ['scale', command.component, `${command.instances}`];
  if ('component' in command) return [command.name, command.component];
  return { apply: ['apply', '-f', 'reknit.yaml'], cancel: ['apply', '--cancel'], rollback: ['rollback'] }[command.name];
}

export class RealWorld implements World {
  readonly #site: Site;
  readonly #plan: Plan;
  readonly #machines: Machines;
  readonly #place: Place;
  readonly #restores: Restores;
  readonly #pages: ReceivedPage[] = [];
  readonly #pager: Server;
  #faults: Faults = NO_FAULTS;
  #originalKey = '';

  constructor(site: Site, plan: Plan, launcher: string) {
    this.#site = site;
    this.#plan = plan;
    this.#machines = new Machines(site.directory, launcher);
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
    await once(this.#pager.listen(0, '127.0.0.1'), 'listening');
    this.#site.writeFiles(store, `http://127.0.0.1:${(this.#pager.address() as AddressInfo).port}/`);
    this.#originalKey = readFileSync(this.#site.keyFile, 'utf8');
    if (store === 'external') await this.#startStore();
    await this.#startHosts(HOSTS);
  }

  async close(): Promise<void> {
    await this.#machines.kill();
    this.#place.unmount();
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

  async status(host: Host): Promise<FullStatus> {
    const { code, output, errors } = await this.#machines.run(host, ['status', '--json']);
    return { ...(output === '' ? { health: `nothing (${errors.trim()})` } : JSON.parse(output)), exitCode: code };
  }

  async look(): Promise<Reality> {
    const site = this.#site;
    const instances = COMPONENTS.flatMap(instancesOf);
    const members = this.#plan.store === 'members' ? HOSTS : [];
    const [answers, memberAnswers] = await Promise.all([
      Promise.all(instances.map((instance) => answerOf(site.instanceUrl(instance)))),
      Promise.all(members.map((host) => answerOf(`${site.clientUrl(host)}/version`))),
    ]);
    const served = instances.flatMap((instance, at) =>
      answers[at] === undefined ? [] : [[instance, ...answers[at].split(' ')]],
    );
    return {
      serving: Object.fromEntries(served.map(([instance, host]) => [instance, host])),
      versions: Object.fromEntries(served.map(([instance, , version]) => [instance, version])),
      members: members.filter((_, at) => memberAnswers[at] !== undefined),
    };
  }

  async write(number: number): Promise<boolean> {
    const [key, signal] = [keyOfWrite(number), AbortSignal.timeout(WRITE_MS)];
    for (const machine of this.#plan.store === 'members' ? HOSTS : (['store'] as const)) {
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
        return this.#machines.kill(step.hosts);
      case 'stop-host':
        return this.#command(step.host, 'down');
      case 'start-hosts':
        await this.#startHosts(step.hosts);
        return this.#restartGivenUp(step.hosts);
      case 'lose-store':
        return this.#machines.kill(['store']);
      case 'start-store':
        return this.#startStore();
      case 'break-program':
        for (const host of step.hosts) writeFileSync(site.brokenFile(step.component, host), step.how);
        return;
      case 'mend-program':
        for (const host of HOSTS) rmSync(site.brokenFile(step.component, host), { force: true });
        return this.#restartGivenUp(HOSTS.filter((host) => isRunning(this.#faults, host)));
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
      case 'kill-agent':
      case 'cut-off':
      case 'reconnect':
        throw new Error(`only the virtual world can make the step ${step.kind}`);
    }
  }

  writeFile(versions: Versions): void {
    this.#site.writeVersions(versions);
  }

  async command(host: Host, command: Command): Promise<boolean> {
    const { code, output } = await this.#machines.run(host, [...wordsOf(command), '--json']);
    if ((command.name !== 'stop' && command.name !== 'start') || output === '') return code === 0;
    // Both exit with 1 if an instance is on another host, where the operator types them too.
    const { instances }: { readonly instances: readonly { readonly outcome: string }[] } = JSON.parse(output);
    return instances.every(({ outcome }) => outcome !== 'failed');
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
    for (const host of hosts) this.#machines.start(host, ['up', '-f', 'reknit.yaml', '--host', host, '--data', host]);
    for (const host of hosts)
      await eventually(`the agent of ${host}`, () => knock(this.#site.addressOf(host), this.#site.agentPort));
  }

  /** An operator restarts what Reknit has escalated, once its program works. The judge sees whether that helped. */
  async #restartGivenUp(hosts: readonly Host[]): Promise<void> {
    const restartOn = async (host: Host): Promise<void> => {
      const { openIncidents = [] } = await this.status(host);
      const { serving } = await this.look();
      const mended = COMPONENTS.filter((component) => !this.#faults.broken[component].includes(host)).flatMap(instancesOf);
      for (const { subject, phase } of openIncidents)
        if (phase === 'escalated' && mended.includes(subject) && !(subject in serving))
          await this.#machines.run(host, ['restart', subject, '--no-wait']);
    };
    await Promise.all(hosts.map(restartOn));
  }
}
