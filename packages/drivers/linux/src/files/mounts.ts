// The mount table. Paths are matched by their text, so that no dead mount is touched.
import { statfs } from 'node:fs/promises';
import { basename, dirname } from 'node:path';
import type { DiskFacts } from '@reknit/diagnosis/causes';
import { readText } from '../processes/proc-table.js';
import { type Lane, LOCAL, REMOTE } from './lanes.js';
import { rooted, unrooted } from './pinned-path.js';

export interface Mount {
  readonly path: string;
  /** All mounts of one file system have the same. */
  readonly device?: string | undefined;
  readonly type?: string;
  readonly isReadOnly: boolean;
  /** A service's own view may be read-only while others write to the file system. */
  readonly readOnlyBy?: 'mount' | 'file system' | 'both' | undefined;
  readonly lane: Lane;
  /** In another process's table, that process's root directory. */
  readonly root?: string;
  /** A container that is down has no root. Its mount is reached at this path of the machine, or not at all. */
  readonly source?: string;
  readonly isUnreachable?: true;
}

const NETWORKED = /^(?:nfs|cifs|smb|fuse|ceph|9p|lustre|afs|autofs|virtiofs)/;
const READ_ONLY = /(?:^|,)(?:emergency_)?ro(?:,|$)/;
const ROOT: Mount = { path: '/', isReadOnly: false, lane: LOCAL };

export const isBelow = (path: string, directory: string): boolean => directory === '/' || `${path}/`.startsWith(`${directory}/`);
export const isKernelPath = (path: string): boolean => /^\/(?:proc|sys|dev(?!\/shm))(?:\/|$)|^\/(?:memfd:|SYSV)/.test(path);

/** The agent's own table is read for each of its services, and seldom changes. */
let own: { readonly table: string; readonly mounts: readonly Mount[] } | undefined;

/** The longest path comes first, and of two mounts on one path only the upper one. */
export function readMounts(pid?: number): readonly Mount[] {
  const table = readText(`/proc/${pid ?? 'self'}/mountinfo`);
  if (pid !== undefined) return mountsIn(table, { root: `/proc/${pid}/root` });
  if (own?.table !== table) own = { table, mounts: mountsIn(table, {}) };
  return own.mounts;
}

/** See proc_pid_mountinfo(5). */
function mountsIn(table: string, seenFrom: Pick<Mount, 'root'>): readonly Mount[] {
  const mounts = new Map<string, Mount>();
  for (const line of table.split('\n')) {
    const [[, , device, , point, options] = [], [type = '', , superOptions] = []] = line
      .split(' - ')
      .map((part) => part.split(' '));
    const path = point?.replace(/\\(\d{3})/g, (_, octal: string) => String.fromCharCode(Number.parseInt(octal, 8)));
    const [isOfMount, isOfAll] = [options, superOptions].map((list = '') => READ_ONLY.test(list));
    const readOnlyBy = isOfAll ? (isOfMount ? 'both' : 'file system') : isOfMount ? 'mount' : undefined;
    if (path !== undefined)
      mounts.set(path, {
        path,
        device,
        type,
        isReadOnly: readOnlyBy !== undefined,
        readOnlyBy,
        lane: NETWORKED.test(type) ? REMOTE : LOCAL,
        ...seenFrom,
      });
  }
  return [...mounts.values()].sort((a, b) => b.path.length - a.path.length);
}

export const mountOf = (path: string, mounts: readonly Mount[]): Mount =>
  mounts.find((mount) => isBelow(path, mount.path)) ?? ROOT;

/** Returns the path by which `guardedFs` reaches a path on this mount. */
export function reach(path: string, { path: point, root, source, isUnreachable }: Mount): string | undefined {
  if (source !== undefined)
    return path === point ? rooted(dirname(source), `/${basename(source)}`) : rooted(source, path.slice(point.length));
  if (isUnreachable) return undefined;
  return root === undefined ? path : rooted(root, path);
}

/** @param call gets the path by which it is reached */
export async function onMountOf<Value>(
  path: string,
  mounts: readonly Mount[],
  call: (reached: string) => Promise<Value>,
): Promise<Value | undefined> {
  const mount = mountOf(path, mounts);
  const reached = reach(path, mount);
  return reached === undefined ? undefined : await mount.lane.run(mount.path, () => call(reached));
}

/** Reserved blocks count as used. A file system without a fixed size or number of inodes reports none. */
export async function measure(mount: Mount): Promise<Pick<DiskFacts, 'bytes' | 'inodes'>> {
  const stats = await onMountOf(mount.path, [mount], (at) => statfs(unrooted(at)));
  if (stats === undefined) return {};
  const { blocks, bsize, bavail, files, ffree } = stats;
  return {
    bytes: blocks === 0 ? undefined : { used: (blocks - bavail) * bsize, limit: blocks * bsize },
    inodes: files === 0 ? undefined : { used: files - ffree, limit: files },
  };
}
