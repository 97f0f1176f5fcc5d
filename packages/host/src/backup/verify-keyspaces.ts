// Proves the backup of each shard as that of `default` is proven: it is restored into a scratch member, and compared with the cluster.
import { BackupError, findKeyspaces, listKeyspaces, readCatalogue, type StoredKeyspaces, type StoredShard } from '@reknit/backup';
import type { Client } from '@reknit/client';
import { BackupDiffersError } from './compare.js';
import { type Verification, type VerifyOptions, verifyBackup } from './verify-backup.js';

export interface ShardVerifyOptions extends VerifyOptions {
  /** Returns a new client of a shard of the cluster `live`. */
  readonly connectShard: (address: string) => Client;
}

export interface KeyspaceVerification {
  readonly name: string;
  readonly keys: number;
  /** Why it was not compared with the cluster, if it was not. */
  readonly notCompared?: string | undefined;
  readonly lost: readonly string[];
}

/** Returns the stored keyspaces, and those of the cluster that a restore would lack, for example because they are new. */
export async function storedAndLacking(
  options: Pick<VerifyOptions, 'storage' | 'live' | 'signal'> & { readonly branch?: string },
): Promise<StoredKeyspaces & { readonly lacking: readonly string[] }> {
  const { live, signal } = options;
  const stored = await findKeyspaces(options);
  const current = live === undefined ? stored.keyspaces : await listKeyspaces(live, signal);
  const unlisted = current.filter(({ id }) => stored.keyspaces.every((each) => each.id !== id)).map(({ name }) => name);
  const lacking = new Set([...unlisted, ...stored.unaccounted]);
  for (const { keyspace, storage } of stored.shards)
    if ((await readCatalogue(storage, signal)).branches.every(({ snapshots }) => snapshots.length === 0))
      lacking.add(keyspace.name);
  return { ...stored, lacking: [...lacking] };
}

export async function verifyShard(options: ShardVerifyOptions, { name, address, storage }: StoredShard): Promise<Verification> {
  await using live = options.live && options.connectShard(address);
  const onProgress = (text: string): void => options.onProgress?.(`shard ${name}: ${text}`);
  return await verifyBackup({ ...options, storage, live, onProgress }).catch((cause: unknown) => {
    if (cause instanceof BackupError) throw new BackupError(cause.fault, `Shard ${name}: ${cause.message}`, { cause });
    throw cause instanceof BackupDiffersError ? new BackupDiffersError(`Shard ${name}: ${cause.message}`) : cause;
  });
}

/** Rejects as `verifyBackup` does, and also if a restore of this branch of `default` would lack a keyspace. */
export async function verifyKeyspaces(options: ShardVerifyOptions, branch: string): Promise<readonly KeyspaceVerification[]> {
  const { keyspaces, shards, lacking } = await storedAndLacking({ ...options, branch });
  if (lacking.length > 0)
    throw new BackupError(
      'missing',
      `The keyspace default is intact, but a restore would lack ${lacking.join(', ')}. Store them with \`reknit backup now\`.`,
    );
  const results: KeyspaceVerification[] = [];
  for (const { name } of keyspaces) {
    const all: Verification[] = [];
    for (const shard of shards.filter(({ keyspace }) => keyspace.name === name)) all.push(await verifyShard(options, shard));
    const [notCompared] = all.flatMap(({ comparison }) => (comparison.kind === 'none' ? [comparison.reason] : []));
    results.push({
      name,
      keys: all.reduce((sum, { keys }) => sum + keys, 0),
      notCompared,
      lost: all.flatMap(({ lost }) => lost),
    });
  }
  return results;
}
