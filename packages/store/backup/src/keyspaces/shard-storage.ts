// Each shard has a backup of its own, with the same files as that of `default`. They share the place and its identity: a shard's
// branches are folders whose names begin with `shard-HISTORY-KEYSPACE-INDEX-`.
import type { KeyspaceSummary } from '@reknit/client';
import type { Storage, StoredFile } from '../storage/storage.js';
import { type BackupClock, pause } from '../time.js';

export interface Shard {
  readonly keyspace: KeyspaceSummary;
  readonly index: number;
  /** For example `orders/7`. */
  readonly name: string;
  /** The `keyspace` of a client. It never fits a later keyspace of the same name. */
  readonly address: string;
}

export const shardsOf = (keyspaces: readonly KeyspaceSummary[]): readonly Shard[] =>
  keyspaces.flatMap((keyspace) =>
    Array.from({ length: keyspace.shards }, (_, index) => {
      return { keyspace, index, name: `${keyspace.name}/${index}`, address: `${keyspace.name}#${keyspace.id}/${index}` };
    }),
  );

const PREFIX = /^shard-([0-9a-f]{16})-(\d+)-\d+-/;

export const nameInShard = ({ name }: StoredFile): string => name.replace(PREFIX, '');

/** Returns the history and the keyspace's id, if the file belongs to a shard. */
export function ownerOf({ name }: StoredFile): { readonly history: string; readonly id: number } | undefined {
  const [, history, id] = PREFIX.exec(name) ?? [];
  return history === undefined ? undefined : { history, id: Number(id) };
}

export const prefixOf = (history: string, { keyspace, index }: Shard): string => `shard-${history}-${keyspace.id}-${index}-`;

export const shardStorage = (storage: Storage, history: string, shard: Shard): Storage =>
  underPrefix(storage, prefixOf(history, shard), `${storage.place} (shard ${shard.name})`);

/** Finds a branch of `default` or of a shard by the name of its folder. */
export function locateBranch(
  storage: Storage,
  folder: string,
): { readonly storage: Storage; readonly branch: string; readonly prefix: string } {
  const [prefix = ''] = PREFIX.exec(folder) ?? [];
  return { storage: underPrefix(storage, prefix, storage.place), branch: folder.slice(prefix.length), prefix };
}

function underPrefix(storage: Storage, prefix: string, place: string): Storage {
  const own = (file: StoredFile): readonly StoredFile[] => {
    if (file.name.startsWith(prefix)) return [{ ...file, name: file.name.slice(prefix.length) }];
    return file.name.startsWith('place-') ? [file] : [];
  };
  const whole = (file: string): string => (file.startsWith('place-') ? file : `${prefix}${file}`);
  return {
    place,
    whole: storage,
    list: async (signal) => (await storage.list(signal)).flatMap(own),
    read: (file, signal) => storage.read(whole(file), signal),
    write: (file, chunks, signal) => storage.write(whole(file), chunks, signal),
    remove: (file, signal) => storage.remove(whole(file), signal),
  };
}

/** Lets all shards share their listings. Each caller gets one that began after its call, so it finds what it has written. */
export function withSharedListing(storage: Storage, clock: BackupClock, everyMs: number, signal: AbortSignal): Storage {
  let next: Promise<readonly StoredFile[]> | undefined;
  let dueAt = Number.NEGATIVE_INFINITY;
  const listWhenDue = async (): Promise<readonly StoredFile[]> => {
    await pause(clock, Math.max(0, dueAt - clock.now()), signal);
    next = undefined;
    dueAt = clock.now() + everyMs;
    return await storage.list(signal);
  };
  return withListing(storage, () => (next ??= listWhenDue()));
}

/** Lists the place once, for work that goes through all shards. Later changes are not seen. */
export async function withFixedListing(storage: Storage, signal?: AbortSignal): Promise<Storage> {
  const files = await storage.list(signal);
  return withListing(storage, async () => files);
}

const withListing = (storage: Storage, list: Storage['list']): Storage => ({
  place: storage.place,
  list,
  read: (...call) => storage.read(...call),
  write: (...call) => storage.write(...call),
  remove: (...call) => storage.remove(...call),
});
