// Finds the sharded keyspaces that belong to a branch of `default`, for a restore or a verification.
import type { KeyspaceSummary } from '@reknit/client';
import { type Branch, readCatalogue } from '../catalogue.js';
import { BackupError, isFileFault } from '../errors.js';
import { newestRestorable } from '../history.js';
import type { Storage, StoredFile } from '../storage/storage.js';
import { manifestsAmong, manifestsOf, readManifest } from './manifest.js';
import { nameInShard, ownerOf, type Shard, shardStorage, shardsOf, withFixedListing } from './shard-storage.js';

export interface StoredShard extends Shard {
  readonly storage: Storage;
}

export interface StoredKeyspaces {
  readonly keyspaces: readonly KeyspaceSummary[];
  readonly shards: readonly StoredShard[];
  /** The history of their files, or undefined if the branch has no manifest. */
  readonly history: string | undefined;
  /** The time of the newest file of any of them, or undefined if the branch has no manifest. */
  readonly lastTime: number | undefined;
  /** The keyspaces of an earlier cluster in this place, if this one had not stored its own manifest yet. It may have had them too. */
  readonly unaccounted: readonly string[];
}

export interface FindKeyspacesOptions {
  readonly storage: Storage;
  /** The default is the newest branch. */
  readonly branch?: string | undefined;
  /** The default is the newest state. */
  readonly to?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

export async function findKeyspaces({ storage, branch, to = Infinity, signal }: FindKeyspacesOptions): Promise<StoredKeyspaces> {
  const files = await storage.list(signal);
  const listed = { list: async () => files };
  const all = manifestsAmong(files).filter(({ time }) => time <= to);
  const { branches } = await readCatalogue(listed, signal);
  const chosen = branches.find(({ name }) => name === (branch ?? name));
  const manifest = chosen && manifestsOf(all, chosen, branches).at(-1);
  if (manifest === undefined) {
    if (chosen !== undefined) await refuseUnlisted(storage, files, chosen, to);
    const earlier = all.findLast(({ time }) => time <= (chosen?.firstTime ?? 0));
    const unaccounted = earlier === undefined ? [] : (await readManifest(storage, earlier, signal)).map(({ name }) => name);
    return { keyspaces: [], shards: [], history: undefined, lastTime: undefined, unaccounted };
  }
  const keyspaces = await readManifest(storage, manifest, signal);
  const shards = shardsOf(keyspaces).map((shard) => ({ ...shard, storage: shardStorage(storage, manifest.history, shard) }));
  const frozen: Storage = { ...storage, ...listed };
  const catalogues = await Promise.all(shards.map((shard) => readCatalogue(shardStorage(frozen, manifest.history, shard))));
  const lastTimes = catalogues.flatMap((catalogue) => catalogue.branches.map(({ lastTime }) => lastTime));
  return { keyspaces, shards, history: manifest.history, lastTime: Math.max(manifest.time, ...lastTimes), unaccounted: [] };
}

export interface StoredKeyspace {
  readonly keyspace: KeyspaceSummary;
  readonly shards: readonly StoredShard[];
  /** Each of its shards has a snapshot. */
  readonly isWhole: boolean;
}

/** Returns the keyspace that had this name at the time. Without a time it returns all that ever had it, the newest first. */
export async function findKeyspacesNamed(options: FindKeyspacesOptions, name: string): Promise<readonly StoredKeyspace[]> {
  const { storage, signal } = options;
  const fixed = await withFixedListing(storage, signal);
  const { history, keyspaces } = await findKeyspaces({ ...options, storage: fixed });
  if (history === undefined) return [];
  const listed = [...keyspaces];
  const manifests = manifestsAmong(await fixed.list()).filter((each) => each.history === history);
  // The damage of an old manifest must not prevent the restore of what the newest one lists.
  for (const manifest of options.to === undefined ? manifests.toReversed() : [])
    listed.push(
      ...(await readManifest(storage, manifest, signal).catch((error) => (isFileFault(error) ? [] : Promise.reject(error)))),
    );
  const named = new Map(listed.filter((each) => each.name === name).map((each) => [each.id, each]));
  const describe = async (keyspace: KeyspaceSummary): Promise<StoredKeyspace> => {
    const shards = shardsOf([keyspace]).map((shard) => ({ ...shard, storage: shardStorage(storage, history, shard) }));
    const catalogues = await Promise.all(shards.map((shard) => readCatalogue(shardStorage(fixed, history, shard))));
    return { keyspace, shards, isWhole: catalogues.every(({ branches }) => newestRestorable(branches) !== undefined) };
  };
  return await Promise.all([...named.values()].map(describe));
}

/** A manifest is written before the files of its shards, so shards without an earlier manifest mean that it was lost. */
async function refuseUnlisted(
  storage: Storage,
  files: readonly StoredFile[],
  { name, history }: Branch,
  to: number,
): Promise<void> {
  if (history === undefined) return;
  const ofShards = files.flatMap((file) => (ownerOf(file)?.history === history.id ? [{ ...file, name: nameInShard(file) }] : []));
  const { branches } = await readCatalogue({ list: async () => ofShards });
  if (branches.every(({ firstTime }) => firstTime > to)) return;
  throw new BackupError(
    'missing',
    `${storage.place} holds shards for the branch ${name}, but the list of its keyspaces is missing. Put the files keyspaces-${history.id}-* back. \`reknit backup extract\` still saves the keyspace default.`,
  );
}
