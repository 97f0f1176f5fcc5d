// Carries out the steps that are commands, host by host as an operator would, and keeps reknit.yaml equal to what should run.
import {
  type Command,
  type CommandStep,
  type Component,
  FIRST_VERSIONS,
  HOSTS,
  type Host,
  INSTANCES,
  type Versions,
  type World,
} from './world.js';

/** By then the first instance of the broken version runs. */
const CANCEL_AFTER_MS = 5000;

export class Operator {
  readonly #world: World;
  #versions: Versions = FIRST_VERSIONS;
  /** The hosts that were lost during the present step. */
  #lost: readonly Host[] = [];
  #onLost = (): void => undefined;

  constructor(world: World) {
    this.#world = world;
  }

  /** The present step neither waits for these hosts any longer, nor is it typed on them. */
  giveUp(hosts: readonly Host[]): void {
    this.#lost = hosts;
    this.#onLost();
  }

  /** Returns whether Reknit has reported a success on every host that was not lost. */
  async carryOut(step: CommandStep): Promise<boolean> {
    const { component } = step;
    this.#lost = [];
    switch (step.kind) {
      case 'stop':
      case 'start':
      case 'restart':
        return await this.#everywhere({ name: step.kind, component });
      case 'scale-to-zero':
        return await this.#everywhere({ name: 'scale', component, instances: 0 });
      case 'scale-back':
        return await this.#everywhere({ name: 'scale', component, instances: INSTANCES[component] });
      case 'apply':
      case 'rollback':
        this.#versions = { ...this.#versions, [component]: step.version };
        this.#world.writeFile(this.#versions);
        return await this.#everywhere({ name: step.kind });
      case 'apply-broken':
        return await this.#applyBroken(component, step.how, (host) => this.#world.command(host, { name: 'apply' }));
      case 'cancel':
        return await this.#applyBroken(component, step.how, (host) => this.#applyAndCancel(host));
    }
  }

  async #everywhere(command: Command): Promise<boolean> {
    let hasSucceeded = true;
    for (const host of HOSTS)
      hasSucceeded = (this.#lost.includes(host) || (await this.#unlessLost(host, command))) && hasSucceeded;
    return hasSucceeded;
  }

  #unlessLost(host: Host, command: Command): Promise<boolean> {
    return new Promise((resolve, reject) => {
      this.#onLost = () => void (this.#lost.includes(host) && resolve(true));
      this.#world.command(host, command).then(resolve, reject);
    });
  }

  /** It stops at the first failure. A host without an instance has accepted the version before that, and is rolled back. */
  async #applyBroken(component: Component, version: string, apply: (host: Host) => Promise<boolean>): Promise<boolean> {
    const changed: Host[] = [];
    this.#world.writeFile({ ...this.#versions, [component]: version });
    for (const host of HOSTS) {
      if (!(await apply(host))) break;
      changed.push(host);
    }
    this.#world.writeFile(this.#versions);
    for (const host of changed) await this.#world.command(host, { name: 'rollback' });
    return changed.length === HOSTS.length;
  }

  async #applyAndCancel(host: Host): Promise<boolean> {
    const applying = this.#world.command(host, { name: 'apply' });
    const isOver = await Promise.race([applying.then(() => true), this.#world.wait(CANCEL_AFTER_MS).then(() => false)]);
    if (!isOver) await this.#world.command(host, { name: 'cancel' });
    return await applying;
  }
}
