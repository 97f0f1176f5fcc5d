// Makes a plain snapshot of each shard in a backup. Shards have no common revision, so their point is a time.
import { join } from 'node:path';
import { findKeyspaces, type Materialized, type MaterializeOptions, materialize } from '@reknit/backup';
import type { KeyspaceFiles } from '@reknit/host/member';
import { explainShard } from '../backup/shard-from-backup.js';
import { invalidError } from '../common/operation-error.js';

export interface KeyspaceFlags {
  /** The default is the time of --to, and else the newest state. */
  readonly keyspacesAt?: number | undefined;
  readonly withoutKeyspace?: readonly string[] | undefined;
}

export interface MadeKeyspaces {
  readonly keyspaces: readonly KeyspaceFiles[];
  /** With this time as --keyspaces-at, another host restores the same data. It is absent if the backup has no manifest. */
  readonly at: number | undefined;
  readonly highestRevision: number;
  readonly warnings: readonly string[];
}

export interface KeyspacesAsked extends KeyspaceFlags {
  /** What the user has asked of `default`, and the branch that was taken for it. */
  readonly asked: MaterializeOptions;
  readonly branch: string;
  readonly folder: string;
  /** Other hosts restore the same data, so the newest state is restored by its time. */
  readonly isShared: boolean;
}

/** Rejects unless each keyspace of that moment is restored or left out by name. */
export async function materializeKeyspaces(options: KeyspacesAsked): Promise<MadeKeyspaces> {
  const { asked, branch, folder, isShared, withoutKeyspace = [], keyspacesAt = asked.to } = options;
  const stored = await findKeyspaces({ storage: asked.storage, branch, to: keyspacesAt });
  const names = [...stored.keyspaces.map(({ name }) => name), ...stored.unaccounted];
  const isWanted = (name: string): boolean => !withoutKeyspace.includes(name);
  const unknown = withoutKeyspace.find((name) => !names.includes(name));
  if (unknown !== undefined)
    throw invalidError(
      `the backup has no keyspace ${unknown}`,
      `it has ${names.join(', ') || 'none but default'} at that moment`,
    );
  const [unaccounted] = stored.unaccounted.filter(isWanted);
  if (unaccounted !== undefined)
    throw invalidError(
      `the cluster that wrote branch ${branch} had not stored its keyspaces yet, and the one before it had ${unaccounted}`,
      `choose an earlier --branch (see  reknit backup list ), or continue with  --without-keyspace ${unaccounted}`,
    );
  const wanted = stored.keyspaces.filter(({ name }) => isWanted(name));
  if (wanted.length > 0 && asked.revision !== undefined && keyspacesAt === undefined)
    throw invalidError(
      `--revision names a moment only in the keyspace default, and the backup also holds ${wanted.map(({ name }) => name).join(', ')}`,
      `name their moment too; the newest is  --keyspaces-at ${new Date(stored.lastTime!).toISOString()}`,
    );
  const to = keyspacesAt ?? (isShared ? stored.lastTime : undefined);
  const made: Materialized[] = [];
  const fileOf = (name: string, index: number): string => join(folder, `shard-${name}-${index}.db`);
  for (const { name, keyspace, index, storage } of stored.shards.filter((shard) => isWanted(shard.keyspace.name))) {
    const onProgress = (text: string): void => asked.onProgress?.(`shard ${name}: ${text}`);
    const file = fileOf(keyspace.name, index);
    const shard = { ...asked, storage, file, to, revision: undefined, branch: undefined, onProgress };
    const cure = `Choose another moment with --keyspaces-at, or continue with --without-keyspace ${keyspace.name}.`;
    made.push(await materialize(shard).catch((error: unknown) => Promise.reject(explainShard(error, name, cure))));
  }
  return {
    keyspaces: wanted.map(({ name, shards, replicas, hash }) => {
      return { name, replicas, hash, files: Array.from({ length: shards }, (_, index) => fileOf(name, index)) };
    }),
    at: stored.lastTime === undefined ? undefined : (keyspacesAt ?? stored.lastTime),
    highestRevision: Math.max(0, ...made.map(({ highestRevision }) => highestRevision)),
    warnings: made.flatMap(({ warnings }) => warnings.map(({ message }) => message)),
  };
}
