// The data of one instance: its directory, what its server has loaded from there, and how far that reaches.
import { join, resolve } from 'node:path';
import type { ReplicatedInstance } from '@reknit/databases';
import { DataVolume, entriesWith, expireTail, hasHomeFile, isCopiedAlone, scratchOf } from '@reknit/databases';
import { isClearedBy, reaches } from '@reknit/failover';
import { removeTree } from '@reknit/linux';
import type { Call, FileScan, Observation } from '@reknit/model';
import { checkIncrements, isBaseDamaged } from './check-files.js';
import { replicaCommand } from './command.js';
import { DataDirectory, OLD } from './data-directory.js';
import { expireFilesAside, keepFilesAside } from './files-aside.js';
import { LoadedData } from './loaded-data.js';
import type { Info } from './observation.js';
import { handOverData } from './ownership.js';
import { PositionKeeper } from './position-keeper.js';
import { mayTrimLog, type Persistence, persistenceOf, type RedisSettings } from './settings.js';
import { listStored, saveTail, TAIL_FILE } from './stored-files.js';
import { looksTorn, TORN_FILE, trimTornEnd } from './torn-end.js';

export class InstanceData {
  readonly directory: DataDirectory;
  readonly volume: DataVolume;
  readonly loaded: LoadedData;
  /** A server without persistence has none, and nothing is written for it. */
  readonly positions: PositionKeeper | undefined;
  readonly #instance: ReplicatedInstance<RedisSettings>;
  readonly #persistence: Persistence;
  /** A scan has found a torn end, which the last bytes may not show. */
  #isTorn = false;
  /** The process and the epoch for which its files were last kept aside. */
  #keptFor: string | undefined;

  constructor(instance: ReplicatedInstance<RedisSettings>) {
    const { settings, launch } = instance;
    const persistence = persistenceOf(settings);
    this.#instance = instance;
    this.#persistence = persistence;
    this.directory = new DataDirectory(resolve(settings.data.startsWith('/') ? '/' : launch().cwd, settings.data));
    this.volume = new DataVolume(this.directory.path);
    this.loaded = new LoadedData(this.directory, this.volume, persistence);
    this.positions = persistence === 'none' ? undefined : new PositionKeeper(this.directory, persistence, () => launch().ids);
  }

  async observe(info: Info): Promise<Omit<Observation, 'role'>> {
    const loaded = await this.loaded.of(info);
    const { dataset, isDisplaced } = loaded;
    if (dataset === undefined) return loaded;
    const extent = await this.positions?.ofRunning(info, dataset, isDisplaced ? 'memory' : 'files');
    if (loaded.isRestored !== true) return { extent, ...loaded };
    const { hasOutsideWrites, isUnrecorded } = this.positions?.loaded ?? {};
    const copied = isCopiedAlone(this.directory.path, this.#instance) && { isCopied: true };
    return { extent, hasOutsideWrites, isUnrecorded, hasLog: this.#persistence === 'append-only', ...copied, ...loaded };
  }

  /** A copied only copy makes the directory its own only when it gets a new history. */
  async noteStart(): Promise<void> {
    const { path } = this.directory;
    const { settings, launch } = this.#instance;
    this.volume.noteStart();
    if ((settings.backup !== undefined || hasHomeFile(path)) && !isCopiedAlone(path, this.#instance))
      await this.directory.noteHome(launch().ids);
  }

  /** Gives stopped data to the declared user, if that has changed. */
  handOver({ signal }: Call): Promise<void> {
    const { path: data } = this.directory;
    return handOverData({ data, scratch: scratchOf(this.#instance, data) }, this.#instance.launch().ids, signal);
  }

  async scan(call: Call): Promise<FileScan> {
    await this.handOver(call);
    const launch = this.#instance.launch();
    const [server = ''] = replicaCommand(this.#instance.settings, launch.cwd);
    const files = await listStored(this.directory, this.#persistence);
    if (files === undefined) return { isDamaged: false };
    if (await isBaseDamaged(files, server, launch)) return { isDamaged: true };
    const { state, readable } = await checkIncrements(files.increments);
    this.#isTorn = state === 'torn';
    const { dataset } = (await this.directory.label()) ?? {};
    const { extent, hasOutsideWrites } = (await this.positions?.ofFiles(dataset, { ...files, increments: readable })) ?? {};
    const isDamaged = state === 'damaged' || (this.#isTorn && !mayTrimLog(this.#instance.settings));
    return { extent, hasOutsideWrites, isDamaged };
  }

  /** It comes before each start, so it reads the whole file only if that seems torn. */
  async trimTornEnd(call: Call): Promise<void> {
    if (this.#persistence !== 'append-only' || !mayTrimLog(this.#instance.settings)) return;
    const { increments = [] } = (await listStored(this.directory, this.#persistence)) ?? {};
    if (this.#isTorn || (await looksTorn(increments)))
      await trimTornEnd(this.directory, increments, this.#instance.launch().ids, call);
    this.#isTorn = false;
  }

  /** The server then starts empty, and copies the data when it follows. */
  async makeWay(call: Call): Promise<void> {
    const { clearance } = call;
    if (clearance !== undefined && !isClearedBy(clearance, await this.directory.observe()))
      throw new Error(`other data have appeared in ${this.directory.path}, and are compared with the primary's first`);
    if (clearance?.isDiscarded !== true) await keepFilesAside(this.directory, this.#instance.launch().ids, call);
    await this.directory.setAllAside(this.#instance.launch().ids, OLD);
  }

  /** A server that is told to follow may take a full copy without asking. */
  async saveBeforeFollowing(call: Call): Promise<void> {
    await this.#keepUnlessContained(call);
    await this.#saveTail(call);
  }

  async #keepUnlessContained(call: Call): Promise<void> {
    const { copy, source, epoch } = call.clearance ?? {};
    const key = `${copy?.incarnation} ${epoch}`;
    if (this.positions === undefined || copy?.data !== 'present' || this.#keptFor === key) return;
    const isExact = copy.isRestored !== true || this.positions.loaded.isExact === true;
    if (isExact && copy.extent && source?.extent && reaches(source.extent, copy.extent.position)) return;
    // A report of the primary is older than what a replica has received from it.
    if (copy.isRestored !== true && copy.position && copy.position.history === source?.position?.history) return;
    await keepFilesAside(this.directory, this.#instance.launch().ids, call);
    this.#keptFor = key;
  }

  expireFilesAside(): Promise<void> {
    return expireFilesAside(this.directory).catch(() => undefined);
  }

  async discardOld(): Promise<void> {
    for (const path of entriesWith(OLD, [this.directory.path])) await removeTree(path);
  }

  /** The loss of the tail is allowed, so a failure to save it holds nothing back. */
  async #saveTail(call: Call): Promise<void> {
    const { copy, tailFrom } = call.clearance ?? {};
    if (copy?.extent === undefined || tailFrom === undefined || this.#persistence !== 'append-only') return;
    await saveTail(this.directory, copy.extent.position.offset - tailFrom.offset, this.#instance.launch().ids, call).catch(
      () => undefined,
    );
  }

  async expireTail(): Promise<void> {
    for (const name of [TAIL_FILE, TORN_FILE]) await expireTail(join(this.directory.path, name)).catch(() => undefined);
  }
}
