// The space on a disk, and durable changes of whole directories. All access is guarded, because they belong to a server's user.
import type { Stats } from 'node:fs';
import { dirname, join } from 'node:path';
import { createDirectory, guardedFs as fs, makeDirectory } from './guarded-fs.js';

export const MB: number = 2 ** 20;
const CHUNK_BYTES: number = MB;
/** A small file mostly waits for its system calls, and a database has thousands. */
const FILES_AT_ONCE = 8;
/** A long copy is synced in steps, so that no sync holds one of the agent's threads for long. */
const SYNC_EVERY_BYTES: number = 32 * MB;
/** This leaves out the set-user-ID bit. */
const PERMISSIONS = 0o777;

export const sizeText = (bytes: number): string =>
  bytes < 1024 * MB ? `${Math.round(bytes / MB)} MB` : `${(bytes / 1024 / MB).toFixed(1)} GB`;

const nearestExisting = (path: string): string => (fs.existsSync(path) ? path : nearestExisting(dirname(path)));

/** Measures the file system on which the path lies, or would lie. */
export function spaceAt(path: string): { readonly freeBytes: number; readonly totalBytes: number } {
  const { bavail, blocks, bsize } = fs.statfsSync(nearestExisting(path));
  return { freeBytes: bavail * bsize, totalBytes: blocks * bsize };
}

export const deviceOf = (path: string): number => fs.statSync(nearestExisting(path)).dev;

export function syncDirectory(path: string): void {
  const descriptor = fs.openSync(path);
  try {
    fs.fsyncSync(descriptor);
  } finally {
    fs.closeSync(descriptor);
  }
}

export function renameDurably(from: string, to: string): void {
  fs.renameSync(from, to);
  syncDirectory(dirname(to));
}

export const removeTree = (path: string): Promise<void> => fs.promises.rm(path, { recursive: true, force: true });

export interface TreeSize {
  /** What a copy takes. */
  readonly bytes: number;
  /** What their removal frees, which is less if files are compressed or have several names. */
  readonly usedBytes: number;
}

/** It follows no link. A server may be removing files meanwhile. */
export async function measureTrees(paths: readonly string[]): Promise<TreeSize> {
  let [bytes, usedBytes] = [0, 0];
  const pending = [...paths];
  for (const path of pending) {
    const stats = await fs.promises.lstat(path).catch(() => undefined);
    if (stats?.isDirectory()) for (const name of await fs.promises.readdir(path).catch(() => [])) pending.push(join(path, name));
    if (!stats?.isFile()) continue;
    bytes += stats.size;
    usedBytes += (stats.blocks * 512) / stats.nlink;
  }
  return { bytes, usedBytes };
}

interface Copy {
  readonly from: string;
  /** It must not exist yet. */
  readonly to: string;
  /** It may throw, to end the copy. */
  readonly onCopied?: ((bytes: number) => void) | undefined;
}

const ownerToKeep = (stats: Stats): Stats | undefined => (process.geteuid?.() === 0 ? stats : undefined);

/** Copies a file, a link or a directory with its owners, permissions and times. The caller syncs the directory around it. */
export async function copyTree(copy: Copy): Promise<void> {
  const directories: Copy[] = [];
  const copyEntry = async (entry: Copy): Promise<void> => {
    const stats = await fs.promises.lstat(entry.from);
    if (stats.isSymbolicLink()) fs.symlinkSync(await fs.promises.readlink(entry.from), entry.to);
    if (stats.isFile()) await copyFile(entry);
    if (!stats.isDirectory()) return;
    createDirectory(entry.to, (stats.mode & PERMISSIONS) | 0o700);
    makeDirectory(entry.to, ownerToKeep(stats));
    directories.push(entry);
  };
  await copyEntry(copy);
  for (const { from, to } of directories) {
    const names = await fs.promises.readdir(from);
    while (names.length > 0) {
      const copies = names
        .splice(-FILES_AT_ONCE)
        .map((name) => copyEntry({ ...copy, from: join(from, name), to: join(to, name) }));
      // After a failure the caller removes the copy, so none may still write to it.
      await Promise.allSettled(copies);
      await Promise.all(copies);
    }
    const directory = await fs.promises.open(to);
    await directory.sync().finally(() => directory.close());
  }
}

async function copyFile({ from, to, onCopied }: Copy): Promise<void> {
  const source = await fs.promises.open(from);
  const target = await fs.promises.open(to, 'wx').catch((error: unknown) => source.close().then(() => Promise.reject(error)));
  try {
    const stats = await source.stat();
    const chunk = Buffer.allocUnsafe(Math.min(CHUNK_BYTES, stats.size + 1));
    for (let copied = 0; ;) {
      const { bytesRead } = await source.read(chunk, 0, chunk.length);
      if (bytesRead === 0) break;
      await target.writeFile(chunk.subarray(0, bytesRead));
      copied += bytesRead;
      if (copied % SYNC_EVERY_BYTES === 0) await target.datasync();
      onCopied?.(bytesRead);
    }
    if (ownerToKeep(stats) !== undefined) await target.chown(stats.uid, stats.gid);
    await target.chmod(stats.mode & PERMISSIONS);
    await target.utimes(stats.atime, stats.mtime);
    await target.sync();
  } finally {
    await Promise.all([source.close(), target.close()]);
  }
}
