// File access for paths that another user can change: data directories, and the logs and env files of components.
// The functions are those of node:fs, except that they follow links only as pinned-path.ts allows, and open neither pipes nor devices.
import fs from 'node:fs';
import type { FileHandle } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { attempt } from '@reknit/base';
import { type Access, isRooted, O_PATH, type Pinned, UnsafePath, withPinned, withPinnedSync } from './pinned-path.js';

const { O_APPEND, O_CREAT, O_EXCL, O_NOFOLLOW, O_RDONLY, O_RDWR, O_WRONLY } = fs.constants;
const FLAGS: Readonly<Record<'r' | 'r+' | 'a' | 'wx', number>> = {
  a: O_WRONLY | O_CREAT | O_APPEND,
  r: O_RDONLY,
  'r+': O_RDWR,
  wx: O_WRONLY | O_CREAT | O_EXCL,
};
const READ: Access = { to: 'read' };
const WRITE: Access = { to: 'write' };

type Flags = keyof typeof FLAGS | number;
type Removal = Pick<fs.RmOptions, 'force' | 'recursive'>;
type Owner = { readonly uid: number; readonly gid: number };

const hasCode = (error: unknown, code: string): boolean => (error as NodeJS.ErrnoException).code === code;
const bitsOf = (flags: Flags): number => (typeof flags === 'number' ? flags : FLAGS[flags]);
const accessFor = (bits: number): Access =>
  (bits & (O_WRONLY | O_RDWR | O_CREAT)) === 0 ? READ : { ...WRITE, mayBeMissing: (bits & O_CREAT) !== 0 };

/** Pins the directory. `use` must not follow a link at the last name. */
const atEntrySync = <Result>(path: string, use: (entry: string) => Result): Result =>
  withPinnedSync(dirname(path), WRITE, (directory) => use(`${directory.path}/${basename(path)}`));

const atEntry = <Result>(path: string, use: (entry: string) => Promise<Result>): Promise<Result> =>
  withPinned(dirname(path), WRITE, (directory) => use(`${directory.path}/${basename(path)}`));

/** A pipe would block the agent, and a device may have no end. */
function ordinary({ path, realPath, stats }: Pinned): string {
  if (stats.isFile() || stats.isDirectory() || realPath === '/dev/null') return path;
  throw new UnsafePath(`${realPath} is not a regular file: replace it with one`);
}

/** A new file gets no mode that lets it be executed, because the mode may be that of another user's file. */
const DATA_MODES = 0o666;

function openSync(path: string, flags: Flags = 'r', mode = 0o600): number {
  const bits = bitsOf(flags);
  if ((bits & O_EXCL) !== 0) return atEntrySync(path, (entry) => fs.openSync(entry, bits, mode & DATA_MODES));
  return withPinnedSync(path, accessFor(bits), (file) =>
    file.isMissing ? fs.openSync(file.path, bits | O_EXCL, mode & DATA_MODES) : fs.openSync(ordinary(file), bits & ~O_NOFOLLOW),
  );
}

function open(path: string, flags: Flags = 'r', mode = 0o600): Promise<FileHandle> {
  const bits = bitsOf(flags);
  if ((bits & O_EXCL) !== 0) return atEntry(path, (entry) => fs.promises.open(entry, bits, mode & DATA_MODES));
  return withPinned(path, accessFor(bits), (file) =>
    file.isMissing
      ? fs.promises.open(file.path, bits | O_EXCL, mode & DATA_MODES)
      : fs.promises.open(ordinary(file), bits & ~O_NOFOLLOW),
  );
}

/** Creates an empty file for `owner`, unless one exists. */
export function ensureFile(path: string, owner?: Owner): void {
  withPinnedSync(path, { ...WRITE, mayBeMissing: true }, (file) => {
    if (!file.isMissing) return;
    const created = fs.openSync(file.path, 'wx', 0o600);
    if (owner !== undefined) attempt(() => fs.fchownSync(created, owner.uid, owner.gid));
    fs.closeSync(created);
  });
}

/** Opens a file without a name through a descriptor in /proc. The process may have put another file there since it was examined. */
export async function openRemoved(descriptorPath: string): Promise<FileHandle> {
  const pin = await fs.promises.open(descriptorPath, O_PATH);
  try {
    const stats = await pin.stat();
    if (!stats.isFile() || stats.nlink > 0) throw new UnsafePath(`${descriptorPath} is no longer a removed file`);
    return await fs.promises.open(`/proc/self/fd/${pin.fd}`, 'r+');
  } finally {
    await pin.close();
  }
}

/** @param namedBy the user who chose the path, and who must therefore be allowed to read the file */
export const readBytes = (path: string, namedBy?: number): Buffer =>
  withPinnedSync(path, { ...READ, namedBy }, (file) => fs.readFileSync(ordinary(file)));

/** Returns undefined if it fails, but a refused file must not pass for an empty one. @throws UnsafePath */
export function unlessUnreadable<Value>(read: () => Value): Value | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof UnsafePath) throw error;
    return undefined;
  }
}

/** Returns an empty text for a missing file. @throws UnsafePath */
export const readText = (path: string, namedBy?: number): string =>
  unlessUnreadable(() => readBytes(path, namedBy).toString()) ?? '';

/** Returns no names for a missing directory. @throws UnsafePath */
export const listDirectory = (path: string, namedBy?: number): readonly string[] =>
  unlessUnreadable(() => withPinnedSync(path, { ...READ, namedBy }, (directory) => fs.readdirSync(directory.path))) ?? [];

async function rm(path: string, { force = false, recursive = false }: Removal = {}): Promise<void> {
  try {
    await atEntry(path, recursive ? removeEntry : fs.promises.unlink);
  } catch (error) {
    if (!force || !hasCode(error, 'ENOENT')) throw error;
  }
}

/** Node's own recursion goes by names, so it would enter a link that takes the place of a directory meanwhile. */
async function removeEntry(entry: string): Promise<void> {
  const stats = await fs.promises.lstat(entry);
  if (!stats.isDirectory()) return fs.promises.unlink(entry);
  const directory = await fs.promises.open(entry, fs.constants.O_DIRECTORY | O_NOFOLLOW);
  try {
    // Only root can empty a read-only directory, such as the pg_tblspc of an interrupted restore.
    if ((stats.mode & fs.constants.S_IWUSR) === 0 && stats.uid === process.geteuid?.()) await directory.chmod(0o700);
    const pinned = `/proc/self/fd/${directory.fd}`;
    for (const name of await fs.promises.readdir(pinned))
      await removeEntry(join(pinned, name)).catch((error) => (hasCode(error, 'ENOENT') ? undefined : Promise.reject(error)));
  } finally {
    await directory.close();
  }
  await fs.promises.rmdir(entry);
}

function rmSync(path: string, { force = false }: Pick<Removal, 'force'> = {}): void {
  try {
    atEntrySync(path, fs.unlinkSync);
  } catch (error) {
    if (!force || !hasCode(error, 'ENOENT')) throw error;
  }
}

/** The copy must not exist yet. */
async function copyFile(from: string, to: string, owner?: Owner): Promise<void> {
  await withPinned(from, READ, async (source) => {
    const copy = await open(to, 'wx');
    try {
      // fs.copyFile would pass on the mode, with a set-user-ID bit.
      await fs.promises.writeFile(copy, fs.createReadStream(ordinary(source), { highWaterMark: 2 ** 20 }));
      if (owner !== undefined) await copy.chown(owner.uid, owner.gid);
    } finally {
      await copy.close();
    }
  });
}

/**
 * Creates a directory that only its owner can enter, and missing parents that all can enter. An existing directory goes to `owner`
 * only if it is empty, because it may be another one that was moved here.
 */
export function makeDirectory(path: string, owner?: Owner): void {
  createDirectory(path, 0o700);
  if (owner === undefined) return;
  withPinnedSync(path, WRITE, (directory) => {
    if (directory.stats.uid !== owner.uid && isEmpty(directory.path)) fs.chownSync(directory.path, owner.uid, owner.gid);
  });
}

const isEmpty = (directory: string): boolean => fs.readdirSync(directory).every((name) => name === 'lost+found');

export function createDirectory(path: string, mode: number): void {
  if (attempt(() => fs.lstatSync(path)) !== undefined) return;
  createDirectory(dirname(path), 0o755);
  try {
    atEntrySync(path, (entry) => fs.mkdirSync(entry, { mode }));
  } catch (error) {
    if (!hasCode(error, 'EEXIST')) throw error;
  }
  // The umask may have closed it.
  withPinnedSync(path, WRITE, (directory) => isEmpty(directory.path) && fs.chmodSync(directory.path, mode));
}

/** The kernel would follow an absolute link among the directories into this machine's own root. */
const lstatRooted = (path: string): Promise<fs.Stats> =>
  path.endsWith('/')
    ? withPinned(path, READ, async ({ stats }) => stats)
    : withPinned(dirname(path), READ, (directory) => fs.promises.lstat(`${directory.path}/${basename(path)}`));

/** These work on a descriptor, or tell nothing of a file's content. */
type Unguarded =
  | 'constants'
  | `${'close' | 'fchmod' | 'fchown' | 'fstat' | 'fsync' | 'read' | 'exists' | 'lstat' | 'readlink' | 'realpath' | 'statfs' | 'stat'}Sync`;

interface GuardedPromises extends Pick<typeof fs.promises, 'readlink' | 'realpath' | 'statfs'> {
  readonly stat: (path: string) => Promise<fs.Stats>;
  readonly lstat: (path: string) => Promise<fs.Stats>;
  readonly open: typeof open;
  readonly rm: typeof rm;
  readonly copyFile: typeof copyFile;
  readonly readFile: (path: string, encoding: BufferEncoding) => Promise<string>;
  readonly readdir: (path: string) => Promise<string[]>;
  readonly rename: (from: string, to: string) => Promise<void>;
  readonly link: (from: string, to: string) => Promise<void>;
}

interface GuardedFs extends Pick<typeof fs, Unguarded> {
  readonly promises: GuardedPromises;
  readonly openSync: typeof openSync;
  readonly rmSync: typeof rmSync;
  readonly readFileSync: (path: string) => Buffer;
  readonly writeFileSync: (descriptor: number, content: string | Uint8Array) => void;
  readonly readdirSync: (path: string) => string[];
  readonly renameSync: (from: string, to: string) => void;
  readonly symlinkSync: (target: string, path: string) => void;
}

export const guardedFs: GuardedFs = {
  ...fs,
  openSync,
  rmSync,
  readFileSync: (path) => readBytes(path),
  readdirSync: (path) => withPinnedSync(path, READ, (directory) => fs.readdirSync(directory.path)),
  renameSync: (from, to) => atEntrySync(from, (source) => atEntrySync(to, (target) => fs.renameSync(source, target))),
  symlinkSync: (target, path) => atEntrySync(path, (entry) => fs.symlinkSync(target, entry)),
  promises: {
    ...fs.promises,
    stat: (path) => (isRooted(path) ? withPinned(path, READ, async ({ stats }) => stats) : fs.promises.stat(path)),
    lstat: (path) => (isRooted(path) ? lstatRooted(path) : fs.promises.lstat(path)),
    open,
    rm,
    copyFile,
    readFile: (path, encoding) => withPinned(path, READ, (file) => fs.promises.readFile(ordinary(file), encoding)),
    readdir: (path) => withPinned(path, READ, (directory) => fs.promises.readdir(directory.path)),
    rename: (from, to) => atEntry(from, (source) => atEntry(to, (target) => fs.promises.rename(source, target))),
    link: (from, to) => atEntry(from, (source) => atEntry(to, (target) => fs.promises.link(source, target))),
  },
};
