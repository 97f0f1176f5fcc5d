// What `/proc` shows of a service's processes: who they are, where they listen, and which log files they hold open.
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { attempt } from '@reknit/base';
import { listDirectory, readLink } from '@reknit/linux';
import type { ServiceState } from './owner.js';

/** The unified hierarchy, and the two places where systemd keeps its own beside the old controllers. */
const HIERARCHIES = ['/sys/fs/cgroup', '/sys/fs/cgroup/unified', '/sys/fs/cgroup/systemd'];
/** A server's sockets and logs are among the first descriptors of its first processes, and a database may have thousands of both. */
const PROCESSES_MAX = 16;
const DESCRIPTORS_MAX = 1024;

const read = (path: string): string => attempt(() => readFileSync(path, 'latin1')) ?? '';

export function cgroupOf(pid: number): string | undefined {
  const text = read(`/proc/${pid}/cgroup`);
  // A hierarchy that is mounted and unused shows every process at its root.
  return (/^\d+:name=systemd:(\/.+)$/m.exec(text) ?? /^0::(.+)$/m.exec(text))?.[1];
}

/** A directory has two links, and one more for each directory in it. That spares the listing, which takes most of the time. */
function pidsBelow(directory: string): readonly number[] {
  const links = attempt(() => statSync(directory, { throwIfNoEntry: false }))?.nlink;
  if (links === undefined) return [];
  const entries = links === 2 ? [] : (attempt(() => readdirSync(directory, { withFileTypes: true })) ?? []);
  const own = read(`${directory}/cgroup.procs`).split('\n').map(Number);
  const below = entries.flatMap((entry) => (entry.isDirectory() ? pidsBelow(`${directory}/${entry.name}`) : []));
  return [...own.filter((pid) => pid > 0), ...below];
}

/** Returns all its processes, the main one first. */
export function pidsOf({ pid, cgroup }: Pick<ServiceState, 'pid' | 'cgroup'>): readonly number[] {
  const members = cgroup === undefined || cgroup === '/' ? [] : HIERARCHIES.flatMap((root) => pidsBelow(root + cgroup));
  return [...new Set([...(pid === undefined ? [] : [pid]), ...members])];
}

export const mayInspect = (pid: number): boolean => readLink(`/proc/${pid}/root`) !== '';

function descriptorsOf(pids: readonly number[]): readonly { pid: number; fd: string; target: string }[] {
  return pids.slice(0, PROCESSES_MAX).flatMap((pid) =>
    listDirectory(`/proc/${pid}/fd`)
      .toSorted((one, other) => Number(one) - Number(other))
      .slice(0, DESCRIPTORS_MAX)
      .map((fd) => ({ pid, fd, target: readLink(`/proc/${pid}/fd/${fd}`) })),
  );
}

/** The listening sockets of one network namespace by inode: the port of a TCP socket, or the path of a Unix socket. */
export type Listeners = ReadonlyMap<string, number | string>;

export function listenersSeenBy(pid: number | 'self'): Listeners {
  const tcp = `${read(`/proc/${pid}/net/tcp`)}${read(`/proc/${pid}/net/tcp6`)}`.matchAll(
    /^ *\d+: \w+:(\w+) \S+ 0A(?: +\S+){5} +(\d+)/gm,
  );
  const unix = read(`/proc/${pid}/net/unix`).matchAll(/^\S+ \S+ \S+ 00010000 \S+ \S+ +(\d+) (\/.*)$/gm);
  return new Map<string, number | string>([
    ...[...tcp].map(([, port, inode]) => [inode!, Number.parseInt(port!, 16)] as const),
    ...[...unix].map(([, inode, path]) => [inode!, path!] as const),
  ]);
}

/** Returns the ports and the paths at which they listen. Pass `listeners` to share the slow reading of the kernel's tables. */
export function listeningOf(pids: readonly number[], listeners?: Listeners): readonly (number | string)[] {
  if (pids.length === 0) return [];
  const known = listeners ?? listenersSeenBy(pids[0]!);
  return [...new Set(descriptorsOf(pids).flatMap(({ target }) => known.get(/^socket:\[(\d+)\]$/.exec(target)?.[1] ?? '') ?? []))];
}

export const listeningPortsOf = (pids: readonly number[], listeners?: Listeners): readonly number[] =>
  listeningOf(pids, listeners)
    .filter((place) => typeof place === 'number')
    .sort((one, other) => one - other);

const O_ACCMODE = 0o3;
const O_APPEND = 0o2000;

/**
 * Returns the logs that they write, as paths that this process can open. A log is a regular file that is their standard output or
 * error, or that is open for appending and named like a log. The name keeps out data that are appended, such as Redis's AOF.
 */
export function logFilesOf(pids: readonly number[]): readonly string[] {
  const files = new Map<string, string>();
  for (const { pid, fd, target } of descriptorsOf(pids)) {
    const isOutput = fd === '1' || fd === '2';
    if (!target.startsWith('/') || !(isOutput || /^\/var\/log\/|[._-](log|err|out)$/.test(target))) continue;
    const flags = Number.parseInt(/^flags:\s*(\d+)/m.exec(read(`/proc/${pid}/fdinfo/${fd}`))?.[1] ?? '0', 8);
    const open = attempt(() => statSync(`/proc/${pid}/fd/${fd}`));
    if (open?.isFile() !== true || (flags & O_ACCMODE) === 0 || !(isOutput || (flags & O_APPEND) !== 0)) continue;
    const isSame = (path: string): boolean => {
      const stats = attempt(() => statSync(path));
      return stats?.ino === open.ino && stats.dev === open.dev;
    };
    const path = [target, `/proc/${pid}/root${target}`].find(isSame);
    if (path !== undefined && !files.has(`${open.dev}:${open.ino}`)) files.set(`${open.dev}:${open.ino}`, path);
  }
  return [...files.values()];
}
