// A manifest lists the sharded keyspaces that a cluster had from its time on. A restore reads from it which shards it needs. A place
// whose clusters never had a keyspace has no manifest.
import { createHash } from 'node:crypto';
import type { KeyspaceSummary } from '@reknit/client';
import type { Branch } from '../catalogue.js';
import { BackupError } from '../errors.js';
import { chunksOf, collect, type Storage, type StoredFile } from '../storage/storage.js';

export interface ManifestFile extends StoredFile {
  /** The cluster's history, as in `PlaceRecord`. The ids of keyspaces are unique only within it. */
  readonly history: string;
  readonly time: number;
  /** The start of the content's SHA-256. */
  readonly digest: string;
}

const NAME = /^keyspaces-([0-9a-f]{16})-(\d{16})-([0-9a-f]{16})\.json$/;

const digestOf = (bytes: Uint8Array): string => createHash('sha256').update(bytes).digest('hex').slice(0, 16);

const encode = (keyspaces: readonly KeyspaceSummary[]): Buffer => {
  const fields = keyspaces.map(({ name, id, shards, replicas, hash }) => ({ name, id, shards, replicas, hash }));
  return Buffer.from(`${JSON.stringify({ version: 1, keyspaces: fields })}\n`);
};

/** Returns them with the oldest first. */
export const manifestsAmong = (files: readonly StoredFile[]): readonly ManifestFile[] =>
  files
    .flatMap((file) => {
      const [, history, time, digest = ''] = NAME.exec(file.name) ?? [];
      return history === undefined ? [] : [{ ...file, history, time: Number(time), digest }];
    })
    .sort((left, right) => left.time - right.time);

export async function readManifest(
  storage: Storage,
  { name, digest }: ManifestFile,
  signal?: AbortSignal,
): Promise<readonly KeyspaceSummary[]> {
  const bytes = await collect(storage.read(name, signal));
  if (digestOf(bytes) !== digest) throw new BackupError('damaged', `${name} is damaged. Put it back from a copy.`);
  const { version, keyspaces } = JSON.parse(String(bytes));
  if (version === 1) return keyspaces;
  throw new BackupError('newer', `A later version of Reknit has written ${name}. Upgrade this host.`);
}

export interface WantedManifest {
  readonly history: string;
  readonly keyspaces: readonly KeyspaceSummary[];
  readonly now: number;
}

/**
 * Writes a manifest unless the newest of this history is sound and says the same. An empty one is written only beside others, where
 * a restore could not tell it from one that is missing.
 */
export async function keepManifest(
  storage: Storage,
  files: readonly StoredFile[],
  { history, keyspaces, now }: WantedManifest,
  signal: AbortSignal,
): Promise<void> {
  const all = manifestsAmong(files);
  if (all.length + keyspaces.length === 0) return;
  const newest = all.findLast((each) => each.history === history);
  const bytes = encode(keyspaces);
  const digest = digestOf(bytes);
  if (newest?.digest === digest) {
    if (!bytes.equals(await collect(storage.read(newest.name, signal))))
      await storage.write(newest.name, chunksOf(bytes), signal);
    return;
  }
  // The clock of the previous writer may have been ahead.
  const time = String(Math.max(Math.ceil(now), (newest?.time ?? 0) + 1)).padStart(16, '0');
  await storage.write(`keyspaces-${history}-${time}-${digest}.json`, chunksOf(bytes), signal);
}

/** Returns the manifests of the cluster that wrote this branch of `default`. A branch of an older version may not name its history. */
export function manifestsOf(all: readonly ManifestFile[], branch: Branch, branches: readonly Branch[]): readonly ManifestFile[] {
  if (branch.history !== undefined) return all.filter(({ history }) => history === branch.history?.id);
  return all.filter(({ history, time }) => time >= branch.firstTime && branches.every((each) => each.history?.id !== history));
}
