// A model of the place of a database's backup, with a driver that takes snapshots. Unlike the real drivers it guards nothing, so
// whatever the engine should not have asked for shows.
import {
  type BackedUpDriver,
  type BackupDriver,
  type BackupSchedule,
  generationOf,
  historyOf,
  MAIN_HISTORY,
  originOf,
  withGeneration,
} from '@reknit/failover';
import type { Call } from '@reknit/model';
import { type Clock, sleep } from '@reknit/runtime';
import type { Database } from '../../../packages/simulator/src/failover/database.js';
import type { PlaceFault } from '../world.js';

interface Snapshot {
  readonly id: string;
  readonly time: number;
  readonly dataset: string;
  readonly log: readonly number[];
  isDamaged: boolean;
  readonly damage?: string | undefined;
}

interface Folder {
  place?: string;
  origin?: string;
  snapshots: Snapshot[];
  histories?: Record<string, Folder>;
}

const WORK_MS = 400;
const failure = (fault: string, message: string): Error => Object.assign(new Error(message), { fault });

export class DatabasePlace {
  /** Without it the database has no backup. */
  settings: BackupSchedule | undefined;
  folder: Folder = { snapshots: [] };
  /** The instances that see an empty folder of their own. */
  readonly unshared: Set<string> = new Set();
  /** These calls hang, and ignore their signal. */
  readonly hanging: Set<string> = new Set();
  /** Each new snapshot is damaged. */
  spoils = false;
  /** What each new snapshot finds in the database. */
  damage: string | undefined;
  /** Every call so far, such as `trial on b`. */
  readonly calls: string[] = [];
  #unmounted: Folder | undefined;
  #isFull = false;

  break(how: PlaceFault): void {
    if (how === 'fill') this.#isFull = true;
    else if (how === 'damage') for (const snapshot of this.folder.snapshots) snapshot.isDamaged = true;
    else [this.#unmounted, this.folder] = [this.folder, { snapshots: [] }];
  }

  /** Returns the number of files that were written to the empty mount point. */
  mend(): number {
    const strays = this.#unmounted === undefined ? 0 : this.folder.snapshots.length + Number(this.folder.place !== undefined);
    [this.folder, this.#unmounted, this.#isFull] = [this.#unmounted ?? this.folder, undefined, false];
    return strays;
  }

  driversFor(database: Database, clock: Clock): Pick<BackedUpDriver, 'backup' | 'readBackup'> {
    return {
      backup: this.#driverFor(database, clock),
      readBackup: (history) => ({
        ...this.#driverFor(database, clock, history)!,
        laterHistories: async () => Object.keys(this.folder.histories ?? {}),
      }),
    };
  }

  folderOf(history: string): Folder {
    return history === MAIN_HISTORY ? this.folder : (this.folder.histories?.[history] ?? { snapshots: [] });
  }

  #driverFor(database: Database, clock: Clock, historyToRead?: string): BackupDriver | undefined {
    const work = async (name: string, { signal }: Call): Promise<Folder> => {
      this.calls.push(`${name} on ${database.name}`);
      do await sleep(clock, WORK_MS);
      while (this.hanging.has(name));
      if (signal.aborted) throw new Error('it was cancelled');
      const history = historyToRead ?? historyOf(database.dataset);
      if (name === 'prepare' && history !== MAIN_HISTORY)
        this.folder.histories = { ...this.folder.histories, [history]: this.folderOf(history) };
      return this.unshared.has(database.name) ? { snapshots: [] } : this.folderOf(history);
    };
    return (
      this.settings && {
        settings: this.settings,
        isContinuous: false,
        survey: async (call) => {
          const { snapshots, place, origin } = await work('survey', call);
          const newest = snapshots.at(-1);
          return {
            place,
            origin,
            generation: newest && Math.max(...snapshots.map(({ dataset }) => generationOf(dataset))),
            backups: snapshots.map(({ id, time, isDamaged, damage }) => ({
              id,
              time,
              damage,
              kind: 'full',
              bytes: 1,
              stamp: `${isDamaged}`,
            })),
            ranges: snapshots.map(({ time }) => ({ from: time, to: time })),
            ...(newest?.dataset === database.dataset ? { storedUntil: newest?.time } : { needsBackup: true }),
          };
        },
        prepare: async (call) => {
          const folder = await work('prepare', call);
          Object.assign(folder, {
            place: folder.place ?? `${clock.wall()}`,
            origin: originOf(database.dataset ?? folder.origin!),
          });
        },
        backUp: async (_, call) => {
          const { snapshots } = await work('backUp', call);
          if (this.#isFull) throw failure('storage-full', 'the place is full');
          if (!database.isPrimary) throw new Error('the connection is lost');
          const time = Math.floor(clock.wall());
          snapshots.push({
            id: `${time}`,
            time,
            dataset: database.dataset!,
            log: [...database.log],
            isDamaged: this.spoils,
            damage: this.damage,
          });
        },
        mark: async (call) => (await work('mark', call)).snapshots.at(-1)?.id ?? '',
        trial: async (token, call) => sound((await work('trial', call)).snapshots.find(({ id }) => id === token)).id,
        expire: async ({ before, verified }, call) => {
          const folder = await work('expire', call);
          folder.snapshots = folder.snapshots.filter(({ time }) => time >= Math.min(before, Number(verified)));
        },
        restore: async ({ to, target }, call) => {
          const { time, log, ...snapshot } = sound((await work('restore', call)).snapshots.find((each) => each.time === to));
          if ('into' in target) return { time, dataset: snapshot.dataset };
          const dataset = withGeneration(snapshot.dataset, target.generation, target.history);
          database.staged.set(dataset, log);
          return { time, dataset };
        },
        discard: async (what) => (what === 'scratch' ? database.staged.clear() : void (database.hasDataAside = false)),
      }
    );
  }
}

function sound(snapshot: Snapshot | undefined): Snapshot {
  if (snapshot?.isDamaged === false) return snapshot;
  throw snapshot === undefined ? failure('missing', 'the snapshot is missing') : failure('damaged', 'the snapshot is damaged');
}
