// The cgroups of one start. This process enters them, starts the program, and leaves them again.
//
// The limits are written only after that, while the program is held by SIGSTOP. Written before, they would hold for the
// agent too, and the kernel might kill it for lack of memory.
import { attempt } from '@reknit/base';
import type { Limits } from '@reknit/config';
import {
  type CgroupVersion,
  type Controller,
  controllersOf,
  type EnteredCgroup,
  enableController,
  enterCgroup,
  findController,
  homeCgroup,
  notEnforced,
  removeCgroup,
  writeLimit,
} from '@reknit/linux';
import type { ProcessIdentity } from '@reknit/runtime';

export class InstanceCgroups {
  /** The cgroup of version 2, if one could be created. */
  readonly unified: string | undefined;
  readonly #limits: Limits;
  readonly #entered: EnteredCgroup[] = [];
  readonly #targets: { readonly controller: Controller; readonly version: CgroupVersion; readonly path: string }[] = [];
  readonly #warnings: string[] = [];

  /** Creates and enters the cgroups. Either `confine` or `abandon` must follow in the same turn. */
  constructor(name: string, limits: Limits) {
    this.#limits = limits;
    const usable = controllersOf(limits).flatMap((controller) => this.#prepare(controller) ?? []);
    this.unified = process.env.REKNIT_CGROUPS === 'off' ? undefined : this.#enter(name);
    for (const { controller, version } of usable) {
      const path = version === 2 ? this.unified : this.#enter(name, controller);
      if (path === undefined) this.#warnings.push(notEnforced(controller, `no cgroup can be created below the agent's`));
      else this.#targets.push({ controller, version, path });
    }
  }

  /** The paths of the version 1 cgroups. */
  get legacy(): readonly string[] {
    return this.#entered.map(({ path }) => path).filter((path) => path !== this.unified);
  }

  /** Leaves the program alone in them, with its limits. @returns a warning for each limit that is not enforced */
  confine(leader: ProcessIdentity): readonly string[] {
    const isLimited = this.#targets.length > 0;
    if (isLimited) attempt(() => process.kill(-leader.pid, 'SIGSTOP'));
    for (const each of this.#entered.toReversed()) each.leave();
    for (const { controller, version, path } of this.#targets)
      this.#try(controller, () => writeLimit(path, version, controller, this.#limits));
    if (isLimited) attempt(() => process.kill(-leader.pid, 'SIGCONT'));
    return this.#warnings;
  }

  /** Leaves and removes the cgroups when no program was started. */
  abandon(): void {
    for (const each of this.#entered.toReversed()) {
      each.leave();
      removeCgroup(each.path);
    }
  }

  #prepare(controller: Controller): { readonly controller: Controller; readonly version: CgroupVersion } | undefined {
    const found = findController(controller);
    if ('obstacle' in found) return void this.#warnings.push(notEnforced(controller, found.obstacle));
    const isEnabled = found.version === 1 || this.#try(controller, () => enableController(homeCgroup()!, controller));
    return isEnabled ? { controller, version: found.version } : undefined;
  }

  #enter(name: string, controller?: Controller): string | undefined {
    const entered = enterCgroup(name, controller);
    if (entered !== undefined) this.#entered.push(entered);
    return entered?.path;
  }

  #try(controller: Controller, change: () => void): boolean {
    try {
      change();
      return true;
    } catch (error) {
      this.#warnings.push(notEnforced(controller, `the kernel refuses it (${(error as Error).message})`));
      return false;
    }
  }
}
