// Makes a member's data directory from a snapshot file.
import { createHash } from 'node:crypto';
import { constants, copyFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { checkHash, type SnapshotSummary, summaryOf, type Version } from '@reknit/etcd-snapshot';
import { hashSnapshotFile, type OpenSnapshotFile, openSnapshotFile } from '@reknit/etcd-snapshot/node';
import { lmdbPagesHome } from '@reknit/mvcc/lmdb';
import { createNodeDisk } from '@reknit/runtime/node';
import {
  type InitialMember,
  loadShard,
  loadSnapshot,
  MEMBER_DEFAULTS,
  type RestoredRecord,
  revisionAfterRestore,
  StartError,
  writeRestoredRecord,
} from '@reknit/store';
import { useNativeChecksum } from '../native-checksum.js';
import { replaceDirectory } from './replace-directory.js';

/** A sharded keyspace, with one snapshot file for each shard. */
export interface KeyspaceFiles {
  readonly name: string;
  readonly replicas: number;
  readonly hash: number;
  readonly files: readonly string[];
}

export interface RestoreSource {
  readonly file: string;
  readonly keyspaces?: readonly KeyspaceFiles[] | undefined;
  /** With `keep`, the revisions and the history stay as they are in the file. The default is `jump`. */
  readonly revisions?: 'jump' | 'keep' | undefined;
  /** The highest revision that the caller knows to have been issued. The jump goes past it. */
  readonly issuedRevision?: number | undefined;
  readonly skipHashCheck?: boolean | undefined;
  readonly signal?: AbortSignal | undefined;
  onProgress?(done: number, total: number): void;
}

export interface RestoreMemberOptions extends RestoreSource {
  readonly dataDirectory: string;
  /** With these three the member starts without the --initial-* flags. Without them, its flags decide. */
  readonly name?: string | undefined;
  readonly initialCluster?: readonly InitialMember[] | undefined;
  readonly token?: string | undefined;
  /** Moves existing data aside instead of refusing. */
  readonly replace?: boolean | undefined;
}

export interface LoadedMember {
  readonly summary: SnapshotSummary;
  /** It is absent unless sharded keyspaces were restored. */
  readonly keyspaces?: readonly { readonly name: string; readonly shards: number; readonly keys: number }[] | undefined;
  /** The cluster begins at this revision, or at a higher one that another member proposes. */
  readonly revision: number;
}

export interface Restored extends LoadedMember {
  readonly keptAside: string | undefined;
}

/** These entries of a data directory stay: a mounted volume's own, the certificates of --auto-tls, and logs. */
const KEPT = /^(lost\+found|fixtures)$|\.log$/;
const PROGRESS_EVERY_BYTES = 1024 * 1024;
/** About so much of the file belongs to a version besides its key and its value. */
const VERSION_OVERHEAD_BYTES = 48;

/** Rejects with SnapshotFileError, StartError, or Node's error for a file that cannot be read. */
export async function restoreDataDirectory(options: RestoreMemberOptions): Promise<Restored> {
  const { dataDirectory: directory, replace = false } = options;
  const bootstrap = bootstrapOf(options);
  // A file that is no snapshot is refused before a directory is made.
  openSnapshotFile(options.file).close();
  const replacement = { directory, replace, isOld: (name: string) => !KEPT.test(name) };
  const { built, keptAside } = await replaceDirectory(replacement, (staged) => loadMember(options, staged, bootstrap));
  return { ...built, keptAside };
}

function bootstrapOf({
  name = '',
  initialCluster,
  token = MEMBER_DEFAULTS.token,
}: RestoreMemberOptions): RestoredRecord['bootstrap'] {
  if (initialCluster === undefined) return undefined;
  const names = initialCluster.map((member) => member.name);
  if (names.includes(name)) return { name, initialCluster, token };
  const cause = `--name ${name} is not one of the --initial-cluster (${names.join(', ')})`;
  throw new StartError('name-not-in-cluster', cause, 'use one of those names, or add this one');
}

/** Fills a staged directory durably. The file is hashed while it is loaded. */
export async function loadMember(
  source: RestoreSource,
  staged: string,
  bootstrap?: RestoredRecord['bootstrap'],
): Promise<LoadedMember> {
  const { file, revisions = 'jump', issuedRevision = 0 } = source;
  useNativeChecksum();
  const snapshot = openSnapshotFile(file);
  const failure = new AbortController();
  const hashed = hashSnapshotFile(file, snapshot.databaseBytes, failure.signal);
  hashed.catch(() => undefined);
  try {
    const counts = await load(snapshot, source, staged);
    const sha256 = await hashed;
    if (source.skipHashCheck !== true) checkHash(snapshot, sha256);
    const shards = (source.keyspaces?.length ?? 0) === 0 ? undefined : await loadShards(source, staged, sha256);
    source.signal?.throwIfAborted();
    const jumpTo = revisionAfterRestore(Math.max(snapshot.revision, shards?.revision ?? 0, issuedRevision), Date.now());
    const record = { sha256, revisions, jumpTo, revision: snapshot.revision, bootstrap, ...shards?.record };
    writeRestoredRecord(createNodeDisk(), staged, record);
    source.onProgress?.(snapshot.bytes, snapshot.bytes);
    const summary = summaryOf(snapshot, { ...counts, bytes: snapshot.bytes, sha256 });
    return { summary, revision: revisions === 'jump' ? jumpTo : snapshot.revision, ...(shards && { keyspaces: shards.counts }) };
  } finally {
    failure.abort();
    snapshot.close();
  }
}

/** The hash in the record covers all files, so members form a cluster only if they have the same shards too. */
async function loadShards(source: RestoreSource, staged: string, ofDefault: string) {
  const given = source.keyspaces ?? [];
  const keyspaces = given.map(({ name, replicas, hash, files }) => ({ name, shards: files.length, replicas, hash }));
  const digest = createHash('sha256').update(JSON.stringify([ofDefault, keyspaces]));
  const pagesHome = (_: string, directory: string, keyspace = '') => lmdbPagesHome({ directory, keyspace });
  const counts = keyspaces.map(({ name, shards }) => ({ name, shards, keys: 0 }));
  let revision = 0;
  for (const [at, { name, files }] of given.entries())
    for (const [index, file] of files.entries()) {
      const snapshot = openSnapshotFile(file);
      try {
        const sha256 = await hashSnapshotFile(file, snapshot.databaseBytes, source.signal);
        checkHash(snapshot, sha256);
        digest.update(sha256);
        const shard = { keyspaces, name, index, content: { ...snapshot, versions: () => reported(snapshot, source) } };
        counts[at]!.keys += await new Promise<number>((resolve, reject) =>
          loadShard({ dataDirectory: staged, pagesHome }, shard, (loaded) =>
            loaded.ok ? resolve(loaded.keys) : reject(loaded.error),
          ),
        );
        revision = Math.max(revision, snapshot.revision);
      } finally {
        snapshot.close();
      }
    }
  return { record: { sha256: digest.digest('hex'), keyspaces }, counts, revision };
}

function load(snapshot: OpenSnapshotFile, source: RestoreSource, staged: string): Promise<{ keys: number; versions: number }> {
  const content = { ...snapshot, versions: () => reported(snapshot, source) };
  const target = { dataDirectory: staged, pagesHome: (_: string, directory: string) => lmdbPagesHome({ directory }) };
  return new Promise((resolve, reject) =>
    loadSnapshot(target, content, (outcome) =>
      outcome.ok ? resolve({ keys: outcome.keys, versions: outcome.versions }) : reject(outcome.error),
    ),
  );
}

function* reported(snapshot: OpenSnapshotFile, { signal, onProgress }: RestoreSource): Generator<Version> {
  let done = 0;
  let nextReport = 0;
  for (const version of snapshot.versions()) {
    yield version;
    done += version.key.length + version.value.length + VERSION_OVERHEAD_BYTES;
    if (done < nextReport) continue;
    nextReport = done + PROGRESS_EVERY_BYTES;
    signal?.throwIfAborted();
    onProgress?.(Math.min(done, snapshot.bytes), snapshot.bytes);
  }
}

/** Copies a loaded directory durably. It has no identity yet, so the copy can become another member. */
export function copyLoadedMember(from: string, to: string): void {
  const disk = createNodeDisk();
  disk.makeDirectory(to);
  for (const entry of readdirSync(from, { withFileTypes: true })) {
    const [source, target] = [join(from, entry.name), join(to, entry.name)];
    if (entry.isDirectory()) copyLoadedMember(source, target);
    else {
      copyFileSync(source, target, constants.COPYFILE_FICLONE);
      const file = disk.open(target, 'write');
      file.sync();
      file.close();
    }
  }
  disk.syncDirectory(to);
}
