// Each incarnation of an instance gets one cgroup (version 2) below the agent's own. It records membership, and carries
// its limits.
//
// The agent enters the cgroup itself while it starts the program. Node.js cannot start a child in another
// cgroup, and a child that is moved afterwards may have forked already.

import { mkdirSync, readdirSync, rmdirSync, writeFileSync } from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';
import { attempt } from '@reknit/base';
import { entryOf, listDirectory, readText } from './proc-table.js';

/** The agent moves here once controllers are enabled, because a version 2 cgroup has either processes or controlled children. */
export const AGENT_LEAF = 'reknit-agent';

/** The controllers that limits need. In version 1 each has a hierarchy of its own. */
export const CONTROLLERS = ['memory', 'cpu'] as const;
export type Controller = (typeof CONTROLLERS)[number];

/** The directory of a process's cgroup in version 2, or in the version 1 hierarchy of a controller. Undefined if that is not mounted. */
export function cgroupOf(pid: number, controller?: Controller): string | undefined {
  const names = (list: string | undefined): boolean => list?.split(',').includes(controller ?? '') === true;
  const path = [...readText(`/proc/${pid}/cgroup`).matchAll(/^\d+:([^:]*):(.*)$/gm)].find(([, list]) => names(list))?.[2];
  const mount = readText('/proc/self/mountinfo')
    .split('\n')
    .find((line) =>
      controller === undefined ? line.includes(' - cgroup2 ') : line.includes(' - cgroup ') && names(line.split(' ').at(-1)),
    );
  const [, , , root, mountPoint] = mount?.split(' ') ?? [];
  if (path === undefined || root === undefined || mountPoint === undefined || path.startsWith('/..')) return undefined;
  const below = relative(root, path);
  return below.startsWith('..') ? undefined : join(mountPoint, below);
}

/** The cgroup below which this process creates others. */
export function homeCgroup(controller?: Controller): string | undefined {
  const own = cgroupOf(process.pid, controller);
  return own !== undefined && basename(own) === AGENT_LEAF ? dirname(own) : own;
}

export interface EnteredCgroup {
  readonly path: string;
  leave(): void;
}

/** Creates a cgroup and moves this process into it. Undefined where that is not allowed. */
export function enterCgroup(name: string, controller?: Controller): EnteredCgroup | undefined {
  const [own, home] = [cgroupOf(process.pid, controller), homeCgroup(controller)];
  if (own === undefined || home === undefined) return undefined;
  const path = join(home, `${name}.${process.pid}`);
  const entered = attempt(() => {
    mkdirSync(path);
    // The way back is tried first.
    moveTo(own);
    moveTo(path);
    return { path, leave: () => attempt(() => moveTo(own)) };
  });
  if (entered === undefined) removeCgroup(path);
  return entered;
}

/**
 * Returns nothing if this process could not leave the cgroup, because the programs that it has started since then are in
 * there too.
 */
export function pidsIn(cgroup: string): readonly number[] {
  const pids = readText(join(cgroup, 'cgroup.procs')).split('\n').filter(Boolean).map(Number);
  return pids.includes(process.pid) ? [] : [...pids, ...childrenOf(cgroup).flatMap(pidsIn)];
}

/** The kernel refuses this while a process is in it. */
export function removeCgroup(cgroup: string): void {
  if (readText(join(cgroup, 'cgroup.events')).includes('populated 1')) return;
  for (const child of childrenOf(cgroup)) removeCgroup(child);
  attempt(() => rmdirSync(cgroup));
}

/** Removes the empty cgroups that killed agents have left beside those of this one. */
export function removeAbandonedCgroups(): void {
  for (const home of [homeCgroup(), ...CONTROLLERS.map(homeCgroup)].filter((each) => each !== undefined)) {
    for (const name of listDirectory(home)) {
      const creator = /^reknit-[0-9a-f]{16}-[0-9a-f]{16}\.(\d+)$/.exec(name)?.[1];
      if (creator !== undefined && entryOf(Number(creator)) === undefined) removeCgroup(join(home, name));
    }
  }
}

const moveTo = (cgroup: string): void => writeFileSync(join(cgroup, 'cgroup.procs'), `${process.pid}`);

const childrenOf = (cgroup: string): readonly string[] =>
  (attempt(() => readdirSync(cgroup, { withFileTypes: true })) ?? [])
    .filter((entry) => entry.isDirectory())
    .map(({ name }) => join(cgroup, name));
