// Holds processes to a share of a core each, with cgroups that are made below the one of this process.
import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { attempt } from '@reknit/base';

/** With the kernel's usual period of 100 ms a throttled member would look hung to its peers. */
const PERIOD_MICROS = 20_000;
const MOUNT = '/sys/fs/cgroup';

export interface CpuCgroup {
  readonly version: 1 | 2;
  readonly directory: string;
}

/** @param membership the text of /proc/self/cgroup */
export function cpuCgroupIn(membership: string): CpuCgroup {
  const first = /^\d+:(?:[^:]+,)?cpu(?:,[^:]+)?:(.*)$/m.exec(membership)?.[1];
  if (first !== undefined) return { version: 1, directory: join(MOUNT, 'cpu', first) };
  return { version: 2, directory: join(MOUNT, /^0::(.*)$/m.exec(membership)?.[1] ?? '') };
}

/** Returns the function that lifts the limits and removes the cgroups, or the reason why there can be none. */
export function limitCpu(pids: readonly number[], shareOfCore: number): (() => void) | string {
  const { version, directory } = cpuCgroupIn(readFileSync('/proc/self/cgroup', 'utf8'));
  if (!existsSync(join(directory, 'cgroup.procs'))) return `there is no cgroup at ${directory}`;
  const quota = Math.round(shareOfCore * PERIOD_MICROS);
  const limits =
    version === 1
      ? { 'cpu.cfs_period_us': PERIOD_MICROS, 'cpu.cfs_quota_us': quota }
      : { 'cpu.max': `${quota} ${PERIOD_MICROS}` };
  const cgroupOf = (pid: number): string => join(directory, `reknit-bench-${pid}`);
  const lift = (): void => {
    process.off('exit', lift);
    for (const pid of pids.filter((each) => existsSync(cgroupOf(each)))) {
      // The process may have exited.
      attempt(() => writeFileSync(join(directory, 'cgroup.procs'), `${pid}`));
      rmdirSync(cgroupOf(pid));
    }
  };
  // It runs before the members are killed, because an exiting process cannot be moved.
  process.prependOnceListener('exit', lift);
  try {
    for (const pid of pids) {
      mkdirSync(cgroupOf(pid));
      for (const [name, value] of Object.entries({ ...limits, 'cgroup.procs': pid })) {
        if (!existsSync(join(cgroupOf(pid), name))) throw new Error(`${directory} does not delegate the cpu controller`);
        writeFileSync(join(cgroupOf(pid), name), `${value}`);
      }
    }
    return lift;
  } catch (error) {
    lift();
    return (error as Error).message;
  }
}
