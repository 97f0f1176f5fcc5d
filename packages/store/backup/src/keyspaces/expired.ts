// Retention for what no shard's writer prunes: deleted keyspaces, and histories whose branches were removed. The manifests of a history
// stay, because a restore to an early time would otherwise find no keyspace missing.
import { readCatalogue } from '../catalogue.js';
import { newestRestorable } from '../history.js';
import { type Pruned, type PruneOptions, prune } from '../prune.js';
import type { Storage, StoredFile } from '../storage/storage.js';
import { findKeyspaces } from './find-keyspaces.js';
import { manifestsAmong, readManifest } from './manifest.js';
import { ownerOf, prefixOf, withFixedListing } from './shard-storage.js';

/** Prunes `default`, every shard of its newest branch, and what `pruneKeyspaces` does. */
export async function pruneWithKeyspaces(options: PruneOptions): Promise<Pruned> {
  const { keepMs, now, dryRun, signal = new AbortController().signal } = options;
  const storage = await withFixedListing(options.storage, signal);
  const { branches } = await readCatalogue(storage, signal);
  // Nothing is removed if the keyspaces cannot be told.
  const { shards, history } = await findKeyspaces({ storage, branch: newestRestorable(branches)?.name, signal });
  const results = [await prune({ ...options, storage })];
  for (const shard of shards) {
    const pruned = await prune({ ...options, storage: shard.storage });
    results.push({ ...pruned, removed: pruned.removed.map((name) => `${prefixOf(history!, shard)}${name}`) });
  }
  const expired = history === undefined ? [] : await expiredFiles(storage, history, now - keepMs, signal);
  if (dryRun !== true) for (const { name } of expired) await storage.remove(name, signal);
  return {
    removed: [...results.flatMap(({ removed }) => removed), ...expired.map(({ name }) => name)],
    bytes: [...results, ...expired].reduce((sum, { bytes }) => sum + bytes, 0),
    kept: results.reduce((sum, { kept }) => sum + kept, 0),
  };
}

/** A deleted keyspace stays restorable until its deletion is older than the cutoff. */
export async function pruneKeyspaces(storage: Storage, history: string, cutoff: number, signal: AbortSignal): Promise<void> {
  for (const { name } of await expiredFiles(storage, history, cutoff, signal)) await storage.remove(name, signal);
}

async function expiredFiles(
  storage: Storage,
  history: string,
  cutoff: number,
  signal: AbortSignal,
): Promise<readonly StoredFile[]> {
  const files = await storage.list(signal);
  const { branches } = await readCatalogue({ list: async () => files }, signal);
  const all = manifestsAmong(files);
  const isGivenUp = (other: string | undefined): boolean =>
    other !== undefined &&
    other !== history &&
    branches.length > 0 &&
    branches.every((branch) => branch.history !== undefined && branch.history.id !== other) &&
    all.every((each) => each.history !== other || each.time < cutoff);
  const givenUp = [
    ...files.filter((file) => isGivenUp(ownerOf(file)?.history)),
    ...all.filter((each) => isGivenUp(each.history)),
  ];
  return [...givenUp, ...(await ofDeleted(storage, files, { history, cutoff, signal }))];
}

/** Only a keyspace that an expired manifest names counts as deleted. The listing may have missed the manifest of a new one. */
async function ofDeleted(
  storage: Storage,
  files: readonly StoredFile[],
  { history, cutoff, signal }: { readonly history: string; readonly cutoff: number; readonly signal: AbortSignal },
): Promise<readonly StoredFile[]> {
  const own = manifestsAmong(files).filter((each) => each.history === history);
  const idsIn = async (manifests: typeof own): Promise<ReadonlySet<number>> => {
    const ids = new Set<number>();
    for (const manifest of manifests) for (const { id } of await readManifest(storage, manifest, signal)) ids.add(id);
    return ids;
  };
  const expired = own.filter((_, at) => (own[at + 1]?.time ?? cutoff) < cutoff);
  const kept = await idsIn(own.slice(expired.length));
  const unlisted = files.filter((file) => ownerOf(file)?.history === history && !kept.has(ownerOf(file)!.id));
  const deleted = await idsIn(unlisted.length === 0 ? [] : expired);
  return unlisted.filter((file) => deleted.has(ownerOf(file)!.id));
}
