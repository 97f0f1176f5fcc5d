// The mount table. Paths are matched by their text, so that no dead mount is touched.
import { statfs } from 'node:fs/promises';
import type { DiskFacts } from '@reknit/recovery/causes';
import { readText } from '../process/proc-table.js';
import { type Lane, LOCAL, REMOTE } from './lanes.js';

export interface Mount {
  readonly path: string;
  /** All mounts of one file system have the same. */
  readonly device?: string | undefined;
  readonly isReadOnly: boolean;
  readonly lane: Lane;
}

const NETWORKED = /^(?:nfs|cifs|smb|fuse|ceph|9p|lustre|afs|autofs|virtiofs)/;
const ROOT: Mount = { path: '/', isReadOnly: false, lane: LOCAL };

export const isBelow = (path: string, directory: string): boolean => directory === '/' || `${path}/`.startsWith(`${directory}/`);
export const isKernelPath = (path: string): boolean => /^\/(?:proc|sys|dev(?!\/shm))(?:\/|$)|^\/(?:memfd:|SYSV)/.test(path);

/** See proc_pid_mountinfo(5). The longest path comes first, and of two mounts on one path only the upper one. */
export function readMounts(): readonly Mount[] {
  const mounts = new Map<string, Mount>();
  for (const line of readText('/proc/self/mountinfo').split('\n')) {
    const [[, , device, , point, options] = [], [type = '', , superOptions] = []] = line
      .split(' - ')
      .map((part) => part.split(' '));
    const path = point?.replace(/\\(\d{3})/g, (_, octal: string) => String.fromCharCode(Number.parseInt(octal, 8)));
    const isReadOnly = `${options},${superOptions}`.split(',').some((option) => option === 'ro' || option === 'emergency_ro');
    if (path !== undefined) mounts.set(path, { path, device, isReadOnly, lane: NETWORKED.test(type) ? REMOTE : LOCAL });
  }
  return [...mounts.values()].sort((a, b) => b.path.length - a.path.length);
}

export const mountOf = (path: string, mounts: readonly Mount[]): Mount =>
  mounts.find((mount) => isBelow(path, mount.path)) ?? ROOT;

export function onMountOf<Value>(path: string, mounts: readonly Mount[], call: () => Promise<Value>): Promise<Value | undefined> {
  const mount = mountOf(path, mounts);
  return mount.lane.run(mount.path, call);
}

/** Reserved blocks count as used. A file system without a fixed size or number of inodes reports none. */
export async function measure({ path, lane }: Mount): Promise<Pick<DiskFacts, 'bytes' | 'inodes'>> {
  const stats = await lane.run(path, () => statfs(path));
  if (stats === undefined) return {};
  const { blocks, bsize, bavail, files, ffree } = stats;
  return {
    bytes: blocks === 0 ? undefined : { used: (blocks - bavail) * bsize, limit: blocks * bsize },
    inodes: files === 0 ? undefined : { used: files - ffree, limit: files },
  };
}
