// Sets memory and CPU limits through the files of a cgroup. It uses version 2, or version 1 if a controller is bound to
// that.

import { accessSync, constants, existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { attempt } from '@reknit/base';
import type { Limits } from '@reknit/config';
import { AGENT_LEAF, CONTROLLERS, type Controller, homeCgroup } from './cgroups.js';
import { readText } from './proc-table.js';

export type CgroupVersion = 1 | 2;

/** The kernel's default. */
const CPU_PERIOD_US = 100_000;
/** A process may fork while the others are being moved. */
const MOVE_ROUNDS_MAX = 5;

export const controllersOf = ({ memoryBytes, cpu }: Limits): readonly Controller[] =>
  CONTROLLERS.filter((controller) => (controller === 'memory' ? memoryBytes : cpu) !== undefined);

/** Returns the version in which this process can use the controller, or why it cannot. It changes nothing. */
export function findController(controller: Controller): { readonly version: CgroupVersion } | { readonly obstacle: string } {
  if (process.env.REKNIT_CGROUPS === 'off') return { obstacle: 'REKNIT_CGROUPS is off; unset it' };
  const unified = homeCgroup();
  const isUnified = unified !== undefined && wordsIn(join(unified, 'cgroup.controllers')).includes(controller);
  const home = isUnified ? unified : homeCgroup(controller);
  const cure = 'run Reknit as root, or in a systemd unit with Delegate=yes';
  if (home === undefined) return { obstacle: `the agent's cgroup has no ${controller} controller; ${cure}` };
  const isWritable = attempt(() => accessSync(home, constants.W_OK) ?? true);
  return isWritable ? { version: isUnified ? 2 : 1 } : { obstacle: `the cgroup ${home} is not writable; ${cure}` };
}

export const notEnforced = (controller: Controller, obstacle: string): string =>
  `limits.${controller} is not enforced${controller === 'memory' ? ' by the kernel, so the agent polls it' : ''}: ${obstacle}`;

/**
 * Lets the children of a version 2 cgroup use the controller. Except in the root, the kernel demands that the cgroup has no process
 * of its own, so those move into a child without limits. Throws the system's error.
 */
export function enableController(home: string, controller: Controller): void {
  const control = join(home, 'cgroup.subtree_control');
  if (wordsIn(control).includes(controller)) return;
  const isRoot = !existsSync(join(home, 'cgroup.type'));
  for (let round = 0; !isRoot && round < MOVE_ROUNDS_MAX; round++) {
    const pids = wordsIn(join(home, 'cgroup.procs'));
    if (pids.length === 0) break;
    mkdirSync(join(home, AGENT_LEAF), { recursive: true });
    for (const pid of pids) attempt(() => writeFileSync(join(home, AGENT_LEAF, 'cgroup.procs'), pid));
  }
  writeFileSync(control, `+${controller}`);
}

/** Throws the system's error. */
export function writeLimit(
  cgroup: string,
  version: CgroupVersion,
  controller: Controller,
  { memoryBytes, cpu = 0 }: Limits,
): void {
  const write = (file: string, value: unknown): void => writeFileSync(join(cgroup, file), `${value}`, { flag: 'r+' });
  const quotaUs = Math.round(cpu * CPU_PERIOD_US);
  if (controller === 'cpu' && version === 2) write('cpu.max', `${quotaUs} ${CPU_PERIOD_US}`);
  else if (controller === 'cpu') write('cpu.cfs_quota_us', quotaUs);
  else if (version === 2) {
    write('memory.max', memoryBytes);
    // If the kernel has these files, the instance does not swap, and it is killed as a whole instead of losing one
    // worker.
    attempt(() => write('memory.swap.max', 0));
    attempt(() => write('memory.oom.group', 1));
  } else {
    write('memory.limit_in_bytes', memoryBytes);
    attempt(() => write('memory.memsw.limit_in_bytes', memoryBytes));
  }
}

/** No limit reads `max` in version 2, and nearly 2^63 in version 1. */
export const hasMemoryLimit = (cgroup: string): boolean =>
  ['memory.max', 'memory.limit_in_bytes'].some((file) => Number.isSafeInteger(Number.parseInt(readText(join(cgroup, file)), 10)));

export const hadOomKill = (cgroup: string): boolean =>
  ['memory.events', 'memory.oom_control'].some((file) => /^oom_kill [1-9]/m.test(readText(join(cgroup, file))));

const wordsIn = (file: string): readonly string[] => readText(file).split(/\s+/).filter(Boolean);
