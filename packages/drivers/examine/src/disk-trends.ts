// Follows how full the disks of all instances are. Network file systems are left alone until something fails.
import { type NoticeFacts, Trend } from '@reknit/diagnosis/causes';
import { LOCAL, type Mount, measure } from '@reknit/linux';

const NEARLY_FULL = 0.97;

export type Disk = NoticeFacts['disks'][number] & Pick<Mount, 'device'> & { readonly trend: Trend };

/** Containers have different disks at the same path. */
export const isOn = ({ mount, device }: Disk, mounts: readonly Mount[]): boolean =>
  mounts.some((each) => each.path === mount && each.device === device);

export class DiskTrends {
  disks: readonly Disk[] = [];

  async sample(mounts: readonly Mount[], at: number): Promise<void> {
    const disks: Disk[] = [];
    for (const mount of new Map(mounts.map((each) => [`${each.device} ${each.path}`, each])).values()) {
      const usage = mount.lane === LOCAL && !mount.isReadOnly ? await measure(mount) : {};
      for (const unit of ['bytes', 'inodes'] as const) {
        if (usage[unit] === undefined) continue;
        const { used, limit } = usage[unit];
        const { trend = new Trend(), fullSince = at } =
          this.disks.find((each) => isOn(each, [mount]) && each.unit === unit) ?? {};
        trend.add(used, at);
        disks.push({
          mount: mount.path,
          device: mount.device,
          unit,
          trend,
          limit,
          growths: trend.growths,
          fullSince: used >= NEARLY_FULL * limit ? fullSince : undefined,
        });
      }
    }
    this.disks = disks;
  }
}
