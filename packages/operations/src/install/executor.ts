// Carries out the plans of `reknit install`, and stops at the first host that is not healthy. What may cure a cluster comes first, and
// what takes a member away comes last:
//
// 1. Files that need no restart, such as certificates.
// 2. Hosts that are stopped, all together because they may need each other for a quorum, and a restart that was interrupted.
// 3. New members, one at a time.
// 4. Restarts, one at a time, and for another version in the order of `reknit upgrade`.
import { attempt, nextBackOffMs } from '@reknit/base';
import { OperationError } from '../common/operation-error.js';
import type { OnStep } from '../common/progress.js';
import { sleep, uptimeMs } from '../common/sleep.js';
import type { Rolled } from '../upgrade/roll.js';
import type { PlannedHost } from './check-network.js';
import { type FleetFolder, YAML } from './fleet-folder.js';
import { HostError } from './host-error.js';
import { peerUrlOf } from './plan.js';
import { confirmFlag, type RemoteHost, type Swap } from './remote-host.js';
import { type Ended, failureOf } from './ssh.js';

export interface ExecuteOptions {
  readonly back?: boolean;
  readonly start?: boolean;
  /** The databases that may give up what does not replicate, when the host of their primary is restarted. */
  readonly confirm?: readonly string[];
  /** How many milliseconds a host may take to become healthy. */
  readonly timeout?: number;
  readonly onStep: OnStep;
}

const TIMEOUT_MS = 120_000;
/** Each look starts a process on the host. */
const PAUSE_MS = { first: 500, max: 4000 };

export class Executor {
  readonly #folder: FleetFolder;
  readonly #hosts: readonly PlannedHost[];
  readonly #options: ExecuteOptions;
  readonly #onStep: OnStep;
  readonly #timeoutMs: number;
  /** The hosts that still have to be restarted. */
  readonly #outdated: Set<PlannedHost>;
  /** The hosts that were found healthy since the last change of any. */
  readonly #healthy: Set<RemoteHost> = new Set();

  constructor(folder: FleetFolder, hosts: readonly PlannedHost[], options: ExecuteOptions) {
    this.#folder = folder;
    this.#hosts = hosts;
    this.#options = options;
    this.#onStep = options.onStep;
    this.#timeoutMs = options.timeout ?? TIMEOUT_MS;
    this.#outdated = new Set(hosts.filter(({ plan }) => plan.restarts));
  }

  /** @returns advice for the operator @throws OperationError */
  async run(): Promise<readonly string[]> {
    for (const each of this.#hosts) await this.#writeFiles(each);
    if (this.#options.start === false) return [];
    const members = this.#hosts.filter(({ plan }) => !plan.joins);
    const pending = members.filter(({ host }) => host.machine.facts.isPending);
    await this.#start(members.filter((each) => each.plan.starts && !(pending.includes(each) && each.plan.restarts)));
    for (const each of pending) {
      if (each.plan.restarts) await this.#restart(each);
      else await this.#confirm(each);
    }
    await this.#requireHealthy(members);
    for (const each of this.#hosts.filter(({ plan }) => plan.joins)) await this.#join(each);
    const changesVersion = this.#hosts.some(({ plan }) => plan.program === 'upgrade' || plan.program === 'back');
    if (changesVersion) await this.#rollUpgrade();
    for (const each of this.#outdated) {
      await this.#requireHealthy(this.#hosts);
      await this.#restart(each);
    }
    await this.#requireHealthy(this.#hosts);
    return this.#options.back === true ? [] : await this.#adviceOnUpgrade();
  }

  async #writeFiles(each: PlannedHost): Promise<void> {
    const { host, plan } = each;
    for (const path of plan.edited)
      this.#onStep('note', `${host.name}: the edited ${path} is kept as ${await host.keepCopy(path)}`);
    for (const file of [...plan.files, ...plan.unrecorded]) await host.write(file);
    await host.grantAccess('revoke');
    const swap = plan.restarts ? undefined : swapOf(each);
    if (!plan.isRunning && (swap ?? plan.yaml) !== undefined) await host.replace({ swap, yaml: plan.yaml });
    // A host that reboots before it is a member, or before its data are restored, must not start.
    if (this.#options.start !== false && !plan.joins) await host.enable();
    if (plan.files.length > 0) this.#onStep('done', `${host.name}: the files are installed`);
  }

  async #start(hosts: readonly PlannedHost[]): Promise<void> {
    if (hosts.length === 0) return;
    this.#onStep('begun', `starting ${hosts.map(({ host }) => host.name).join(', ')}`);
    this.#healthy.clear();
    for (const started of await Promise.allSettled(hosts.map(({ host }) => host.start())))
      if (started.status === 'rejected') throw started.reason;
  }

  async #join(each: PlannedHost): Promise<void> {
    const { host } = each;
    const { host: member } = this.#hosts.find(({ plan }) => !plan.joins) ?? each;
    this.#onStep('begun', `${host.name}: adding its member to the cluster`);
    const add = ['member', 'add', host.name, '--peer-urls', peerUrlOf(this.#folder, host.machine)];
    // The cluster refuses while the member before this one is catching up.
    await this.#waitFor(host, 'its member cannot be added', async () => whyFailed(await member.reknit(add)));
    await host.enable();
    await this.#start([each]);
    await this.#requireHealthy([each]);
  }

  /** `reknit upgrade` saves a snapshot, compares the members' data, names the next host and takes its leadership away. */
  async #rollUpgrade(): Promise<void> {
    for (let isFirst = true; ; isFirst = false) {
      await this.#requireHealthy(this.#hosts);
      this.#onStep('begun', 'reknit upgrade: comparing the data of all members');
      const { remaining, snapshot } = await this.#askUpgrade();
      const [name] = remaining;
      if (name === undefined) return;
      if (isFirst && snapshot !== null)
        this.#onStep('done', `the data from before the upgrade are in ${snapshot.file} on ${snapshot.machine}`);
      const next = [...this.#outdated].find(({ host }) => host.name === name);
      if (next === undefined)
        throw new HostError(name, 'it still runs another version', 'do not skip it, or run  systemctl restart reknit  there');
      await this.#restart(next, next.plan.program === 'upgrade' ? 'upgrade' : swapOf(next));
    }
  }

  /** It must be the command of the newer version, in both directions. */
  async #askUpgrade(): Promise<Rolled> {
    const first = this.#hosts[0]!;
    const isBack = this.#options.back === true;
    const awaitsSwap = this.#outdated.has(first) && first.plan.program !== undefined;
    const snapshot = `${this.#folder.data}/before-upgrade-${new Date().toISOString().replace(/[-:.]/g, '')}.db`;
    const words = ['upgrade', '--json', `--timeout=${this.#timeoutMs}ms`, isBack ? '--back' : `--snapshot=${snapshot}`];
    words.push(...confirmFlag(this.#options.confirm));
    const ended = await first.host.reknit(words, { home: awaitsSwap === isBack ? 'current' : 'next' });
    if (ended.code === 0) return JSON.parse(ended.output);
    throw new OperationError(`reknit upgrade  has stopped on ${first.host.name}`, failureOf(ended));
  }

  async #restart(each: PlannedHost, swap: Swap | undefined = swapOf(each)): Promise<void> {
    const { host, plan } = each;
    const newer = swap === 'upgrade' || swap === 'replace' ? 'next' : 'current';
    const loss = plan.isRunning ? await host.whyRestartLoses(this.#options.confirm, newer) : undefined;
    if (loss !== undefined) throw new OperationError(`host ${host.name} was not restarted`, loss);
    this.#healthy.clear();
    this.#onStep('begun', `${host.name}: replacing the agent; its programs keep running`);
    await host.replaceAgent({ swap, yaml: plan.isRunning ? plan.yaml : undefined });
    this.#onStep('begun', `${host.name}: restarting the member`);
    // Fewer than three members have no majority without this one.
    const restart = ['restart', host.name, ...(this.#folder.machines.length < 3 ? ['--force'] : [])];
    await this.#waitFor(host, 'its member cannot be restarted', async () => {
      const ended = await host.reknit(restart);
      // A refusal prints no events and is tried again. A restart that has failed is not.
      if (ended.code !== 0 && ended.output !== '') throw stopAt(host, `its member has not come back: ${failureOf(ended, 1)}`);
      return whyFailed(ended);
    });
    await this.#confirm(each);
    this.#outdated.delete(each);
  }

  async #confirm({ host, plan }: PlannedHost): Promise<void> {
    await this.#requireHealthy([{ host }]);
    // A unit that cannot use its file goes on as it was started, and looks healthy.
    const check = ['apply', '-f', `${this.#folder.configDir}/${YAML}`, '--dry-run'];
    if (plan.obeysFile)
      await this.#waitFor(host, 'it has not applied its settings', async () => whyFailed(await host.reknit(check)));
    await host.clearPending();
    this.#onStep('done', `${host.name}: restarted and healthy`);
  }

  async #requireHealthy(hosts: readonly Pick<PlannedHost, 'host'>[]): Promise<void> {
    for (const { host } of hosts.filter((each) => !this.#healthy.has(each.host))) {
      await this.#waitFor(host, 'it is not healthy', () => host.whyUnhealthy());
      this.#healthy.add(host);
    }
  }

  /** Repeats `look` until it names no obstacle, or the time is over. */
  async #waitFor(host: RemoteHost, failure: string, look: () => Promise<string | undefined>): Promise<void> {
    const deadline = uptimeMs() + this.#timeoutMs;
    for (let pauseMs = PAUSE_MS.first; ; pauseMs = nextBackOffMs(PAUSE_MS, pauseMs)) {
      const obstacle = await look();
      if (obstacle === undefined) return;
      if (uptimeMs() >= deadline) throw stopAt(host, `${failure} (${obstacle})`);
      this.#onStep('waiting', `${host.name}: ${obstacle}`);
      await sleep(pauseMs);
    }
  }

  async #adviceOnUpgrade(): Promise<readonly string[]> {
    const upgraded = this.#hosts.find(({ host, plan }) => plan.program === 'upgrade' || host.machine.facts.builds.older);
    const status = await upgraded?.host.reknit(['status', '--local', '--json']);
    if (!attempt(() => JSON.parse(status?.output ?? '').upgrade)) return [];
    return ['The upgrade is not finished. Undo it with  reknit install --back , or run  reknit upgrade finish  on a host.'];
  }
}

/** The program that a host has while it is pending has never been healthy, and another build of the same version is no way back. */
const swapOf = ({ plan: { program } }: PlannedHost): Swap | undefined => program && (program === 'back' ? 'back' : 'replace');

const whyFailed = (ended: Ended): string | undefined => (ended.code === 0 ? undefined : failureOf(ended));

const stopAt = ({ name }: RemoteHost, reason: string): OperationError =>
  new HostError(name, reason, `see  reknit status  and  journalctl -u reknit  on ${name}, and run this again`);
