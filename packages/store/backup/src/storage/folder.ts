// Storage in a folder. A file is written under another name, synced and renamed, and then its folders are synced.
import { randomBytes } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { chmod, mkdir, open, readdir, rename, rm, rmdir, stat } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { BackupError, codeOf, messageOf } from '../errors.js';
import type { Chunks, Storage, StoredFile } from './storage.js';

const READ_BYTES = 1024 * 1024;
/** A large file is synced as it grows, so that one long sync does not delay the log of a member on the same disk. */
const SYNC_BYTES = 8 * 1024 * 1024;
/** File systems, file servers and their clients put these into a share. Some may not even be listed. */
const OF_THE_FILE_SYSTEM =
  /^(?:lost\+found|System Volume Information|\$RECYCLE\.BIN|[#@.]recycle|[#~.]snapshot|@eaDir|Thumbs\.db|desktop\.ini|\.DS_Store)$/i;
/** An SMB share may answer so. Its server changes a directory before it replies. */
const CANNOT_SYNC_FOLDERS = ['EINVAL', 'ENOTSUP', 'ENOSYS'];

export function folderStorage(root: string): Storage {
  // A folder that has held files and is gone may lie on a disk that was unmounted, so it is not made again.
  let hasExisted = false;
  return {
    place: root,
    async list() {
      const files = await list(root, '').catch((error) => Promise.reject(explain(root, error)));
      hasExisted ||= files.length > 0;
      return files;
    },
    async *read(name, signal) {
      try {
        // Many reads share one signal, and Node.js warns of a leak if each of them listens to it.
        for await (const chunk of createReadStream(join(root, name), { highWaterMark: READ_BYTES })) {
          signal?.throwIfAborted();
          yield chunk;
        }
      } catch (error) {
        throw codeOf(error) === 'ENOENT' ? new BackupError('missing', `${name} is missing.`) : explain(root, error);
      }
    },
    async write(name, chunks, signal) {
      try {
        const path = join(root, name);
        const created = await (hasExisted ? makeLastFolder(root, dirname(path)) : makeFolders(root, dirname(path)));
        hasExisted = true;
        return await write(path, created, chunks, signal);
      } catch (error) {
        throw explain(root, error);
      }
    },
    async remove(name) {
      await rm(join(root, name), { force: true }).catch((error) => Promise.reject(explain(root, error)));
      // This succeeds only for the last file of a branch.
      if (name.includes('/')) await rmdir(dirname(join(root, name))).catch(() => undefined);
    },
  };
}

/** Backups are one folder deep, so deeper folders are not entered. Files may vanish meanwhile. */
async function list(root: string, folder: string): Promise<StoredFile[]> {
  const files: StoredFile[] = [];
  for (const entry of (await readdir(join(root, folder)).catch(unlessGone)) ?? []) {
    if (OF_THE_FILE_SYSTEM.test(entry)) continue;
    const name = folder === '' ? entry : `${folder}/${entry}`;
    const found = await stat(join(root, name)).catch(unlessGone);
    if (found?.isFile()) files.push({ name, bytes: found.size, changedAt: found.mtimeMs });
    else if (found?.isDirectory() && folder === '') for (const file of await list(root, name)) files.push(file);
  }
  return files;
}

function unlessGone(error: unknown): undefined {
  if (codeOf(error) !== 'ENOENT') throw error;
}

/** The parents of the root stay open, because another user's backup may come to lie beside it. Returns the topmost folder that was made. */
async function makeFolders(root: string, folder: string): Promise<string | undefined> {
  const parent = dirname(resolve(root));
  // If this fails, the attempt below reports why.
  const first = await mkdir(parent, { recursive: true, mode: 0o755 }).catch(() => undefined);
  // The umask may have closed them. A share may have no modes.
  for (let at = parent; first !== undefined && at.startsWith(first); at = dirname(at))
    await chmod(at, 0o755).catch(() => undefined);
  const own = await mkdir(folder, { recursive: true, mode: 0o700 });
  return first ?? own;
}

/** Makes the folder of a branch, but never the root. Returns the folder if it was made. */
async function makeLastFolder(root: string, folder: string): Promise<string | undefined> {
  if (folder === root) return undefined;
  try {
    await mkdir(folder, { mode: 0o700 });
    return folder;
  } catch (error) {
    if (codeOf(error) === 'EEXIST') return undefined;
    throw error;
  }
}

/** @param created the topmost folder that was made for this file */
async function write(
  path: string,
  created: string | undefined,
  chunks: Chunks,
  signal: AbortSignal | undefined,
): Promise<number> {
  const part = `${path}.${randomBytes(4).toString('hex')}.part`;
  let bytes = 0;
  try {
    const file = await open(part, 'wx', 0o600);
    try {
      for await (const chunk of chunks) {
        signal?.throwIfAborted();
        await file.writeFile(chunk);
        if ((bytes % SYNC_BYTES) + chunk.length >= SYNC_BYTES) await file.datasync();
        bytes += chunk.length;
      }
      await file.sync();
    } finally {
      await file.close();
    }
    await rename(part, path);
  } catch (error) {
    await rm(part, { force: true }).catch(() => undefined);
    throw error;
  }
  const top = dirname(created ?? path);
  for (let folder = dirname(path); ; folder = dirname(folder)) {
    await syncFolder(folder);
    if (folder === top || folder === dirname(folder)) return bytes;
  }
}

async function syncFolder(path: string): Promise<void> {
  // Windows cannot sync a directory.
  if (process.platform === 'win32') return;
  await using folder = await open(path, 'r');
  try {
    await folder.sync();
  } catch (error) {
    if (!CANNOT_SYNC_FOLDERS.includes(codeOf(error) ?? '')) throw error;
  }
}

function explain(root: string, error: unknown): unknown {
  const code = codeOf(error);
  if (code === undefined || !/^E[A-Z]+$/.test(code)) return error;
  const fail = (fault: BackupError['fault'], cure: string): BackupError =>
    new BackupError(fault, `The backup folder ${root} cannot be used: ${messageOf(error)}. ${cure}`, { cause: error });
  if (code === 'ENOSPC' || code === 'EDQUOT') return fail('storage-full', 'Make room there, or keep backups for a shorter time.');
  if (['EACCES', 'EPERM', 'EROFS'].includes(code)) return fail('storage-denied', 'Let this user read and write it.');
  return fail('storage-away', 'Check that it is a folder, and that its disk is mounted and working.');
}
