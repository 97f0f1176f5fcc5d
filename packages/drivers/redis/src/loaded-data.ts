// Says what a running server holds. The label in its directory counts only if the server has loaded the files beside it.

import type { DataVolume } from '@reknit/databases';
import type { Observation } from '@reknit/model';
import type { DataDirectory, Label } from './data-directory.js';
import { examine } from './data-files.js';
import { hasJoined, hasKeys, type Info, isLoading } from './observation.js';
import type { Persistence } from './settings.js';
import { bytesOf, listStored } from './stored-files.js';

export type Loaded = Pick<Observation, 'data' | 'dataset' | 'isRestored' | 'isDisplaced'>;

export class LoadedData {
  readonly #directory: DataDirectory;
  readonly #volume: DataVolume;
  readonly #persistence: Persistence;
  /** The last answer that the server's own directory has given. */
  #known: { readonly runId: string | undefined; readonly loaded: Loaded } | undefined;

  constructor(directory: DataDirectory, volume: DataVolume, persistence: Persistence) {
    this.#directory = directory;
    this.#volume = volume;
    this.#persistence = persistence;
  }

  async of(info: Info): Promise<Loaded> {
    const label = await this.#directory.label();
    const known = this.#known?.runId === info.run_id ? this.#known?.loaded : undefined;
    const loaded = await this.#byLabel(info, label);
    const isNew = loaded.isRestored === true && (known?.isRestored !== true || known.dataset !== loaded.dataset);
    const isUnread = isNew && (known?.data === 'empty' || !(await this.#hasLoadedFiles(info)));
    // The directory is checked last, in case it was exchanged while it was read.
    if (!isUnread && !this.#volume.isDisplaced(Number(info.process_id))) {
      this.#known = { runId: info.run_id, loaded };
      return loaded;
    }
    if (hasJoined(info)) return { data: 'present', dataset: known?.dataset ?? label?.dataset, isDisplaced: true };
    return { data: hasKeys(info) ? 'present' : 'empty', isDisplaced: true };
  }

  async #byLabel(info: Info, label: Label | undefined): Promise<Loaded> {
    if (label?.isForCopy === true && label.labelledIn === info.run_id && !hasJoined(info)) return { data: 'empty' };
    if (label === undefined) return { data: hasKeys(info) || (await this.#directory.holdsData()) ? 'present' : 'empty' };
    const isRestored = this.#persistence !== 'none' && label.labelledIn !== info.run_id && !isLoading(info) && !hasJoined(info);
    return { data: 'present', dataset: label.dataset, isRestored };
  }

  /** Somebody may have copied them into the directory after its start. A server that has not joined changes no file. */
  async #hasLoadedFiles(info: Info): Promise<boolean> {
    const files = await listStored(this.#directory, this.#persistence);
    if (files === undefined || (bytesOf(files.increments) === 0 && !(await examine(files.base.path)).holdsData)) return true;
    if (info.aof_enabled === '1') return bytesOf([files.base, ...files.increments]) <= Number(info.aof_current_size);
    const counts = [info.rdb_last_load_keys_loaded, info.rdb_last_load_keys_expired, info.number_of_libraries];
    return counts.some((count) => count !== '0');
  }
}
