// Measures the disks that are in use, and reports those in trouble. A sample costs one `statfs` for each.
import type { Millis } from '@reknit/base';
import { DiskHistory, type DiskUnit, type UsedOfLimit } from '@reknit/diagnosis/causes';
import { type Mount, measure, readMounts, readText } from '@reknit/linux';
import type { DiskConsumer, DiskReport } from '@reknit/model';
import type { Clock } from '@reknit/runtime';
import { findCrowdedDirectory, findLargeFile } from './disk-consumers.js';
import { type DiskUser, hasTurnedReadOnly, type UsedDisk, usedDisks } from './used-disks.js';

/** A disk may stay nearly full for months, and the search reads the descriptors of all processes. */
const SEARCH_EVERY_MS = { min: 60_000, max: 3_600_000 };
const UNITS: readonly DiskUnit[] = ['bytes', 'inodes'];
const WORST_FIRST: readonly DiskReport['trouble'][] = ['read-only', 'full', 'filling', 'low'];

type Trouble = Pick<DiskReport, 'trouble' | 'unit' | 'free' | 'total' | 'leftMs'>;

interface Followed {
  disk: UsedDisk;
  readonly histories: Readonly<Record<DiskUnit, DiskHistory>>;
  /** The mounts of it that were seen writable. */
  readonly writable: Set<string>;
  found?:
    | (Trouble & { readonly since: Millis; readonly searchAt: Millis; readonly consumer: DiskConsumer | undefined })
    | undefined;
}

export class DiskCheck {
  readonly #clock: Clock;
  #byDevice: ReadonlyMap<string, Followed> = new Map();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get isInTrouble(): boolean {
    return this.#byDevice.values().some(({ found }) => found !== undefined);
  }

  choose(users: readonly DiskUser[], own: readonly Mount[]): void {
    const followed = usedDisks(users, own).map((disk): Followed => {
      const histories = { bytes: new DiskHistory('bytes'), inodes: new DiskHistory('inodes') };
      return Object.assign(this.#byDevice.get(disk.device) ?? { histories, writable: new Set<string>() }, { disk });
    });
    this.#byDevice = new Map(followed.map((each) => [each.disk.device, each]));
  }

  async sample(): Promise<void> {
    for (const followed of this.#byDevice.values()) await this.#sampleOne(followed);
  }

  /** Ends the troubles that are over. It finds no new one, because that would need a search. */
  async recheck(): Promise<void> {
    const own = readMounts();
    for (const followed of this.#byDevice.values()) {
      if (followed.found === undefined) continue;
      const { mount } = followed.disk;
      const present =
        (mount.root === undefined && own.find(({ path, device }) => path === mount.path && device === mount.device)) || mount;
      if ((await this.#measure(followed, present)) === 'well') followed.found = undefined;
    }
  }

  report(): readonly DiskReport[] {
    const now = this.#clock.now();
    return [...this.#byDevice.values()].flatMap(({ disk: { name, mount, mounts, components, holdsAgent }, found }) => {
      if (found === undefined) return [];
      const { since, searchAt: _, ...trouble } = found;
      const path = `${mount.root ?? ''}${mount.path}`;
      return { name, path, mounts, components, holdsAgent, forMs: Math.round(now - since), ...trouble };
    });
  }

  /** Returns the paths of those of the mounts that have been nearly full for this long. */
  nearlyFullFor(ms: Millis, mounts: readonly Mount[]): readonly string[] {
    const until = this.#clock.now() - ms;
    const isFull = ({ histories }: Followed): boolean =>
      UNITS.some((unit) => (histories[unit].nearlyFullSince ?? Number.POSITIVE_INFINITY) <= until);
    return mounts.flatMap(({ device, path }) => {
      const followed = this.#byDevice.get(device ?? path);
      return followed !== undefined && isFull(followed) ? path : [];
    });
  }

  async #sampleOne(followed: Followed): Promise<void> {
    const trouble = await this.#measure(followed, followed.disk.mount);
    // A disk that gives no answer stays as it was.
    if (trouble === 'unknown') return;
    if (trouble === 'well') return void (followed.found = undefined);
    const [now, { found }] = [this.#clock.now(), followed];
    const isSame = found?.trouble === trouble.trouble && found.unit === trouble.unit;
    if (isSame && now < found.searchAt) return void (followed.found = { ...found, ...trouble });
    const since = isSame ? found.since : now;
    const searchAt = now + Math.min(SEARCH_EVERY_MS.max, Math.max(SEARCH_EVERY_MS.min, now - since));
    followed.found = { ...trouble, since, searchAt, consumer: await this.#findConsumer(followed.disk, trouble) };
  }

  async #measure({ histories, writable }: Followed, mount: Mount): Promise<Trouble | 'well' | 'unknown'> {
    const key = `${mount.root ?? ''} ${mount.path}`;
    if (!mount.isReadOnly) writable.add(key);
    if (hasTurnedReadOnly(mount, { wasWritable: writable.has(key), fstab: () => readText('/etc/fstab') }))
      return { trouble: 'read-only', unit: 'bytes', free: 0, total: 0 };
    if (mount.readOnlyBy === 'both' || mount.readOnlyBy === 'file system') return 'well';
    const usage = await measure(mount);
    if (!('bytes' in usage)) return 'unknown';
    const troubles = UNITS.flatMap((unit) => troubleIn(histories[unit], unit, usage[unit], this.#clock.now()) ?? []);
    return troubles.sort((a, b) => WORST_FIRST.indexOf(a.trouble) - WORST_FIRST.indexOf(b.trouble))[0] ?? 'well';
  }

  async #findConsumer(disk: UsedDisk, { trouble, unit, free, total }: Trouble): Promise<DiskConsumer | undefined> {
    if (trouble === 'read-only') return undefined;
    if (unit === 'inodes') return await findCrowdedDirectory(disk, total - free);
    return await findLargeFile(disk, total - free, trouble === 'filling' ? this.#clock : undefined);
  }
}

function troubleIn(history: DiskHistory, unit: DiskUnit, usage: UsedOfLimit | undefined, at: Millis): Trouble | undefined {
  if (usage === undefined) return undefined;
  history.add(usage, at);
  const { shortage } = history;
  const leftMs = shortage?.leftMs === undefined ? undefined : Math.round(shortage.leftMs);
  return shortage && { trouble: shortage.trouble, leftMs, unit, free: usage.limit - usage.used, total: usage.limit };
}
