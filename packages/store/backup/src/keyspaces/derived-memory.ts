// The files of shards are named after the cluster's history, which a continuous backup keeps in the cluster. A backup by hand may go
// anywhere and must leave that record alone, so it derives the history from the destination and the store's id.
import { readCatalogue } from '../catalogue.js';
import { BackupError } from '../errors.js';
import { adoptPlace, type PlaceMemory, volatileMemory } from '../place.js';
import { readStoreIdentity } from '../write/store-identity.js';
import type { BackupNowOptions } from '../write/take-snapshot.js';
import { manifestsAmong } from './manifest.js';
import { listKeyspaces } from './run-keyspaces.js';

/** Returns undefined if neither the cluster nor the destination has a sharded keyspace. Otherwise the destination gets an identity. */
export async function derivedMemory(options: BackupNowOptions): Promise<PlaceMemory | undefined> {
  const { client, storage, random, signal = new AbortController().signal } = options;
  const keyspaces = await listKeyspaces(client, signal);
  const files = await storage.list(signal);
  if (keyspaces.length + manifestsAmong(files).length === 0) return undefined;
  const store = await readStoreIdentity(client, signal);
  if (store === undefined && keyspaces.length === 0) return undefined;
  if (store === undefined)
    throw new BackupError('bad-setting', 'The members do not name their store, so its keyspaces cannot be backed up on demand.');
  const catalogue = await readCatalogue({ list: async () => files }, signal);
  const own = catalogue.branches.find(({ origin, history }) => origin?.store === store.id && history !== undefined);
  const memory = volatileMemory();
  await adoptPlace({ storage, memory, signal, random }, catalogue, undefined, own?.history?.id ?? store.id);
  return memory;
}
