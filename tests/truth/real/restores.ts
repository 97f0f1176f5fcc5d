// Restores the backup as an operator on another machine would: to see what it holds, or to run a trial.
import { rmSync } from 'node:fs';
import type { Hosts } from '@reknit/drill/rig';
import type { Restored } from '../world.js';
import { eventually, keysOf, put } from './requests.js';
import type { TruthSite } from './site.js';

export const keyOfWrite = (number: number): string => `write/${number}`;
/** The operator's own machine has the backup's share, but no cluster. */
export const WORKSTATION = 'workstation';
const TRIAL_KEY = 'trial';

interface Branch {
  readonly name: string;
  readonly lastTime: number;
}

/** The flags of a member that runs alone on a machine. */
export function memberFlags(site: TruthSite, machine: 'store' | 'restored'): { restore: string[]; node: string[] } {
  const [client, peer] = [site.clientUrl(machine), site.peerUrl(machine)];
  const identity = ['--name', machine, '--data-dir', machine];
  const restore = [...identity, '--initial-cluster', `${machine}=${peer}`, '--initial-advertise-peer-urls', peer];
  return {
    restore,
    node: [...restore, '--listen-peer-urls', peer, '--listen-client-urls', client, '--advertise-client-urls', client],
  };
}

export class Restores {
  readonly #site: TruthSite;
  readonly #machines: Hosts;
  readonly #trialBranches: Set<string> = new Set();

  constructor(site: TruthSite, machines: Hosts) {
    this.#site = site;
    this.#machines = machines;
  }

  async read(): Promise<Restored> {
    const site = this.#site;
    const flags = memberFlags(site, 'restored');
    const { code, errors } = await this.#restore('restored', [
      '--from',
      site.place,
      '--key-file',
      site.keyFile,
      ...flags.restore,
    ]);
    if (code !== 0) return { ok: false, error: errors.trim().replaceAll(/\s*\n\s*/g, ' ') };
    this.#machines.start('restored', ['node', ...flags.node]);
    try {
      const keys = await eventually('the restored member', (signal) =>
        keysOf(site.clientUrl('restored'), { key: 't', end: 'x' }, signal),
      );
      const writes = keys.filter((key) => key !== TRIAL_KEY).map((key) => Number(key.split('/')[1]));
      return { ok: true, writes, foreign: keys.includes(TRIAL_KEY) };
    } finally {
      await this.#machines.powerOff(['restored']);
    }
  }

  /** There is no trial if the restore fails. `read` finds that out too. */
  async runTrial(): Promise<void> {
    const machines = this.#machines;
    const flags = ['-f', 'trial.yaml', '--host', 'trial', '--data', 'trial'];
    this.#site.writeTrialFile();
    if ((await this.#restore('trial', flags)).code !== 0) return;
    const before = (await this.#branches()).map(({ name }) => name);
    machines.start('trial', ['up', ...flags]);
    const revision = await eventually('the trial', (signal) => put(this.#site.clientUrl('trial'), TRIAL_KEY, signal));
    await eventually("the trial's backup", async () => {
      const { backup } = JSON.parse((await machines.run('trial', ['status', '--json'])).output);
      return backup?.storedRevision >= revision || undefined;
    });
    await machines.run('trial', ['down']);
    await machines.powerOff(['trial']);
    for (const { name } of await this.#branches()) if (!before.includes(name)) this.#trialBranches.add(name);
  }

  /** The judge sees whether that helped. */
  async removeTrial(): Promise<void> {
    for (const name of this.#trialBranches)
      await this.#machines.run(WORKSTATION, ['backup', 'prune', '--storage', this.#site.place, '--remove-branch', name]);
    this.#trialBranches.clear();
  }

  async #restore(machine: 'restored' | 'trial', flags: readonly string[]): ReturnType<Hosts['run']> {
    const attempt = (...more: string[]): ReturnType<Hosts['run']> => {
      rmSync(this.#site.path(machine), { recursive: true, force: true });
      return this.#machines.run(machine, ['restore', ...flags, ...more]);
    };
    const first = await attempt();
    // Only a trial gives an operator a reason to choose.
    if (first.code === 0 || !first.errors.includes('--branch') || this.#trialBranches.size === 0) return first;
    const own = (await this.#branches()).filter(({ name }) => !this.#trialBranches.has(name));
    const newest = own.toSorted((left, right) => left.lastTime - right.lastTime).at(-1);
    return newest === undefined ? first : attempt('--branch', newest.name);
  }

  async #branches(): Promise<readonly Branch[]> {
    const { output, errors } = await this.#machines.run(WORKSTATION, ['backup', 'list', '--storage', this.#site.place, '--json']);
    if (output === '') throw new Error(`the backup cannot be listed: ${errors}`);
    return JSON.parse(output).branches;
  }
}
