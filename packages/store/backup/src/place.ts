// The identity of a place. The first writer puts a file with a random id there, and the cluster remembers that id. A place without the
// file is another one, such as the empty mount point of a share, and nothing is written to it.
import { toHex } from '@reknit/base';
import type { Random } from '@reknit/runtime';
import { type Catalogue, placeNameOf } from './catalogue.js';
import { BackupError, isFileFault, messageOf } from './errors.js';
import { type Chunks, chunksOf, collect, isRemote, type Storage, type StoredFile } from './storage/storage.js';

export interface PlaceRecord {
  readonly place: string;
  /** It names the cluster's history, and so tells the cluster from a restored copy with the same id and revisions. */
  readonly history: string;
}

/** What a cluster remembers about one place. It must outlast its writers, and must not pass to a cluster that is restored from the backup. */
export interface PlaceMemory {
  recall(signal: AbortSignal): Promise<PlaceRecord | undefined>;
  /** Stores the record unless another writer has changed it since `previous` was recalled. Returns the one that holds now. */
  replace(previous: PlaceRecord | undefined, next: PlaceRecord, signal: AbortSignal): Promise<PlaceRecord>;
}

/** A memory that lasts as long as this process. */
export function volatileMemory(): PlaceMemory {
  let record: PlaceRecord | undefined;
  return {
    recall: async () => record,
    replace: async (previous, next) => (record = record === undefined || record === previous ? next : record),
  };
}

export const randomId = (random: Random): string => toHex(random.bytes(8));

export const otherPlace = ({ place }: Storage): BackupError =>
  new BackupError(
    'other-place',
    `${place} no longer holds this cluster's backup: it was unmounted, emptied or replaced. Nothing is written there. ` +
      'Mount it or put its files back. To begin a new backup there, run `reknit backup now --new-place`.',
  );

interface PlaceAccess {
  readonly storage: Storage;
  readonly memory: PlaceMemory;
  readonly signal: AbortSignal;
}

/** Gives the place an identity if it has none, and has the cluster remember it. */
export async function adoptPlace(
  { storage, memory, signal, random }: PlaceAccess & { readonly random: Random },
  { places }: Catalogue,
  previous: PlaceRecord | undefined,
  history: string,
): Promise<PlaceRecord> {
  if (previous !== undefined && places.includes(previous.place)) return previous;
  const place = places[0] ?? randomId(random);
  if (places.length === 0) await storage.write(placeNameOf(place), chunksOf(Buffer.from('{"version":1}\n')), signal);
  return memory.replace(previous, { place, history }, signal);
}

/**
 * Does the work on the place that the cluster remembers. In another place it fails with `other-place`, also if the place is swapped
 * meanwhile, and not with whatever the work finds missing there.
 */
export async function inKnownPlace<Result>(
  { storage, memory, signal }: PlaceAccess,
  work: (storage: Storage) => Promise<Result>,
): Promise<Result> {
  const known = await memory.recall(signal).catch((cause) => {
    if (cause instanceof BackupError) throw cause;
    throw new BackupError('cluster-away', `Cannot read the cluster's record of its backup destination: ${messageOf(cause)}.`, {
      cause,
    });
  });
  if (known === undefined) return work(storage);
  const guarded = new GuardedStorage(storage, known.place);
  return work(guarded).catch(async (error) => {
    if (error instanceof BackupError) await guarded.list(signal);
    throw error;
  });
}

/** A storage that refuses changes while it is not the place with the given id. */
export class GuardedStorage implements Storage {
  readonly place: string;
  readonly #storage: Storage;
  readonly #identity: string;
  /** The sizes of the files that were written through this storage, until a check has seen them. */
  readonly written: Map<string, number> = new Map();
  #isAbsent = false;

  constructor(storage: Storage, id: string) {
    this.place = storage.place;
    this.#storage = storage;
    this.#identity = placeNameOf(id);
  }

  async list(signal?: AbortSignal): Promise<readonly StoredFile[]> {
    const files = await this.#storage.list(signal);
    this.#isAbsent = !files.some(({ name }) => name === this.#identity);
    if (this.#isAbsent) throw otherPlace(this);
    return files;
  }

  read(name: string, signal?: AbortSignal): Chunks {
    return this.#storage.read(name, signal);
  }

  async write(name: string, chunks: Chunks, signal?: AbortSignal): Promise<number> {
    await this.#demandIdentity(signal);
    const bytes = await this.#storage.write(name, chunks, signal);
    this.written.set(name, bytes);
    return bytes;
  }

  async remove(name: string, signal?: AbortSignal): Promise<void> {
    await this.#demandIdentity(signal);
    await this.#storage.remove(name, signal);
  }

  /** Each request to S3 costs money, and a bucket is never unmounted, so there the last listing decides. */
  async #demandIdentity(signal: AbortSignal | undefined): Promise<void> {
    if (isRemote(this) && !this.#isAbsent) return;
    await collect(this.#storage.read(this.#identity, signal)).catch((error) => {
      throw isFileFault(error) ? otherPlace(this) : error;
    });
    this.#isAbsent = false;
  }
}
