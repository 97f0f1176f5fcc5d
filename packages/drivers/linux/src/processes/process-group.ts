// A component's process and its children form one group, which is signalled and waited for as a whole, because a leftover
// worker keeps its port. The group's id is the pid of its leader.
//
// The kernel counts zombies as part of the group until they are reaped. They hold nothing, so this file ignores them.

import type { Millis } from '@reknit/base';
import { attempt } from '@reknit/base';
import type { Processes, ProcessIdentity } from '@reknit/runtime';
import { entryOf, environmentOf, listPids, meansOtherFile } from './proc-table.js';

/** A killed process that still exists after this time is stuck in the kernel, which needs a human. */
export const KILL_GRACE_MS: Millis = 5000;

/** The mark in the environment tells the group's processes from unrelated ones that were given the same id later. */
export interface Group {
  readonly leader: ProcessIdentity;
  /** The mark as `NAME=value`. */
  readonly mark: string;
}

export interface MarkedProcess {
  readonly pid: number;
  readonly group: number;
}

export interface ProcessGroups {
  /** Returns false if no process is left. With `main` only the leader gets the signal, unless it is gone. */
  signal(group: Group, signal: NodeJS.Signals, target?: 'group' | 'main'): boolean;
  isAlive(group: Group): boolean;
  /** Scans all processes once and groups those that have this environment variable by its value. */
  marked(name: string): ReadonlyMap<string, readonly MarkedProcess[]>;
  /** Reads a variable from the environment of a process. */
  variableOf(pid: number, name: string): string | undefined;
  /** Whether this path leads to another file for that process, as in a container. */
  meansOtherFile?(pid: number, path: string): boolean;
}

export const createProcessGroups = (processes: Processes): ProcessGroups => ({
  signal: (group, signal, target = 'group') => signalGroup(processes, group, signal, target),
  isAlive: (group) => isGroupAlive(processes, group),
  marked: findMarked,
  variableOf,
  meansOtherFile,
});

function signalGroup(processes: Processes, group: Group, signal: NodeJS.Signals, target: 'group' | 'main'): boolean {
  if (!isGroupAlive(processes, group)) return false;
  try {
    const { leader } = group;
    process.kill(target === 'main' && processes.state(leader) !== 'gone' ? leader.pid : -leader.pid, signal);
    return true;
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'ESRCH') return false;
    throw error;
  }
}

function isGroupAlive(processes: Processes, { leader, mark }: Group): boolean {
  if (processes.state(leader) !== 'gone') return true;
  // The kernel gives a pid out again only when its group is empty. Start time 0 stands for a leader that was never seen.
  if (leader.startTime !== 0 && entryOf(leader.pid) !== undefined) return false;
  return groupExists(leader.pid) && livingInGroup(leader.pid).some((pid) => isOurs(pid, mark));
}

/** This check is cheap, but it counts zombies. */
const groupExists = (pgid: number): boolean => attempt(() => process.kill(-pgid, 0)) ?? false;

function findMarked(name: string): ReadonlyMap<string, readonly MarkedProcess[]> {
  const found = new Map<string, MarkedProcess[]>();
  for (const pid of listPids()) {
    const value = environmentOf(pid)
      .find((entry) => entry.startsWith(`${name}=`))
      ?.slice(name.length + 1);
    const status = value === undefined ? undefined : entryOf(pid);
    if (value === undefined || status === undefined) continue;
    found.getOrInsert(value, []).push({ pid, group: status.group });
  }
  return found;
}

export const variableOf = (pid: number, name: string): string | undefined =>
  environmentOf(pid)
    .find((entry) => entry.startsWith(`${name}=`))
    ?.slice(name.length + 1);

const livingInGroup = (pgid: number): number[] => listPids().filter((pid) => entryOf(pid)?.group === pgid);

/**
 * Programs that set their own title (nginx, PostgreSQL) overwrite their environment. Only an unrelated process still has
 * variables and lacks the mark.
 */
function isOurs(pid: number, mark: string): boolean {
  const environment = environmentOf(pid);
  if (environment.includes(mark)) return true;
  return environment.length > 1 && !environment.some((entry) => NAMED.test(entry));
}

const NAMED = /^\w+=/;
