// Chooses the disks that are checked: the local ones that the machine's own paths lie on, and those that services use. Pure.
import { isBelow, isKernelPath, LOCAL, type Mount, mountOf } from '@reknit/linux';
import type { Survey } from './survey.js';

const DISKS_MAX = 64;
const MOUNTS_MAX = 16;
/** All kinds of mounts lie below these, so a program that runs in one does not use them. */
const SHARED_DIRECTORY = /^\/(?:tmp|var\/tmp|run|mnt|media|root|home(?:\/[^/]+)?)?$/;
/** These have no space of their own to run out of, or can never be written. */
const NO_DISK =
  /^(?:squashfs|erofs|iso9660|udf|cramfs|romfs|nsfs|ramfs|proc|sysfs|devtmpfs|devpts|mqueue|hugetlbfs|cgroup2?|rpc_pipefs)$/;

export interface DiskUser extends Pick<Survey, 'cwd' | 'paths' | 'mounts'> {
  /** It is absent for the machine itself and for the agent. */
  readonly component?: string | undefined;
  readonly isContainer?: boolean | undefined;
  readonly isAgent?: boolean | undefined;
}

export interface UsedDisk {
  readonly device: string;
  readonly name: string;
  /** The mount through which it is measured, and the table that this belongs to. */
  readonly mount: Mount;
  readonly table: readonly Mount[];
  /** Its mount points, and the paths on it, as its users see them. */
  readonly mounts: readonly string[];
  readonly paths: readonly string[];
  readonly components: readonly string[];
  readonly holdsAgent: boolean;
}

/** The way to a mount below a network file system leads through that, and may hang. */
export const isLocalDisk = (mount: Mount, table: readonly Mount[]): boolean =>
  mount.lane === LOCAL &&
  !NO_DISK.test(mount.type ?? '') &&
  !isKernelPath(mount.path) &&
  table.every((above) => above.lane === LOCAL || above.path === '/' || !isBelow(mount.path, above.path));

function mountsUsedBy({ cwd, paths, isContainer }: DiskUser, table: readonly Mount[]): readonly Mount[] {
  // A program may open a file only for each write, and name it by a relative path.
  const below = SHARED_DIRECTORY.test(cwd) ? [] : table.filter(({ path }) => isBelow(path, cwd));
  const lent = isContainer ? table.filter(({ path, isReadOnly }) => !isReadOnly && path !== '/dev/shm') : [];
  return (
    [...new Set([...[cwd, ...paths].map((path) => mountOf(path, table)), ...below, ...lent])]
      .filter((mount) => isLocalDisk(mount, table))
      // The root of a container shows the figures of Docker's own disk, on which its /etc/hosts lies.
      .filter(({ type }) => !(isContainer && type === 'overlay'))
      .slice(0, MOUNTS_MAX)
  );
}

/** @param own the mounts of this process */
export function usedDisks(users: readonly DiskUser[], own: readonly Mount[]): readonly UsedDisk[] {
  const uses = users.flatMap((user) => {
    const table = user.mounts ?? own;
    return mountsUsedBy(user, table).map((mount) => ({ user, mount, table }));
  });
  return [...Map.groupBy(uses, ({ mount }) => mount.device ?? mount.path)].slice(0, DISKS_MAX).map(([device, all]) => {
    // Of the mounts of one file system, that with the shortest path stands for all.
    const here = own.findLast((each) => each.device === device && isLocalDisk(each, own));
    const { user, mount, table } = all[0]!;
    return {
      device,
      name: here?.path ?? (user.component === undefined ? mount.path : `${user.component}:${mount.path}`),
      mount: here ?? mount,
      table: here === undefined ? table : own,
      mounts: [...new Set([...(here === undefined ? [] : [here.path]), ...all.map((each) => each.mount.path)])].slice(
        0,
        MOUNTS_MAX,
      ),
      paths: [...new Set(all.flatMap((each) => [each.user.cwd, ...each.user.paths]))],
      components: [...new Set(all.flatMap((each) => each.user.component ?? []))],
      holdsAgent: all.some((each) => each.user.isAgent),
    };
  });
}

/** The kernel makes these read-only after an error, and leaves the flag of the mount as it was. */
const ON_DEVICE = /^(?:ext[234]|xfs|btrfs|f2fs|jfs|vfat|exfat)$/;

/**
 * A service with `ProtectSystem=` sees writable disks read-only, and so may the agent. So the state of the whole file system decides,
 * unless this very mount was seen writable.
 */
export function hasTurnedReadOnly(mount: Mount, { wasWritable, fstab }: { wasWritable: boolean; fstab: () => string }): boolean {
  if (!mount.isReadOnly) return false;
  const entry = mount.root === undefined ? optionsIn(fstab(), mount.path) : undefined;
  if (entry?.includes('ro')) return false;
  if (wasWritable) return true;
  if (mount.readOnlyBy === 'mount') return false;
  return ON_DEVICE.test(mount.type ?? '')
    ? mount.readOnlyBy === 'file system' || entry !== undefined
    : entry !== undefined && mount.type === 'tmpfs';
}

const optionsIn = (fstab: string, path: string): readonly string[] | undefined =>
  fstab
    .split('\n')
    .map((line) => line.trim().split(/\s+/))
    .findLast(
      ([source = '#', point]) => !source.startsWith('#') && point?.replaceAll('\\040', ' ').replace(/(.)\/$/, '$1') === path,
    )?.[3]
    ?.split(',');
