// Resolves a path so that another user's link never leads root to a file which that user could not use.
//
// The kernel follows no link here. Each name is opened relative to the descriptor of its directory, through /proc/self/fd, because
// Node.js has no openat. The caller gets such a path too, so a link that appears after the check changes nothing.
// Switching the user instead would also switch the threads that write the agent's own files.
import fs from 'node:fs';
import { isAbsolute, join } from 'node:path';
import { promisify } from 'node:util';
import { isPermitted, type Permission } from './permissions.js';

/** It opens a name without opening the file, so that neither a pipe nor a device reacts. Node.js does not export it. */
export const O_PATH = 0o10000000;
const PIN: number = O_PATH | fs.constants.O_NOFOLLOW;
/** This is the kernel's limit. */
const LINKS_MAX = 40;
const ROOT = 0;

export interface Access {
  readonly to: Permission;
  /** The user who chose the path, for example in a configuration file. The path then counts as a link of that user. */
  readonly namedBy?: number | undefined;
  /** The caller creates the file, so only its directory must exist. */
  readonly mayBeMissing?: boolean;
}

export interface Pinned {
  /** It leads to the same file until the callback has finished. */
  readonly path: string;
  readonly realPath: string;
  readonly stats: fs.Stats;
  /** Only the directory is pinned and described, so the file must be created with O_EXCL. */
  readonly isMissing?: true;
}

export class UnsafePath extends Error {
  readonly code = 'EACCES';
}

/** Another user who has decided where the path goes, and the link that did it. */
interface Author {
  readonly uid: number;
  readonly link?: string;
}

interface Place extends Pinned {
  readonly authors: readonly Author[];
}

interface Opened {
  readonly descriptor: number;
  readonly stats: fs.Stats;
  readonly target?: string | undefined;
}

/** It yields each name that it wants opened, so that one walk serves blocking and asynchronous callers. */
type Walk = Generator<string, Place, Opened>;

/** No real path has this character. */
const END_OF_ROOT = '\0';

/** Names a path as it is seen from another root directory, such as /proc/PID/root. No link and no `..` leads out of that root. */
export const rooted = (root: string, path: string): string => `${root}${END_OF_ROOT}${path}`;

export const isRooted = (path: string): boolean => path.includes(END_OF_ROOT);

/** Returns the path for a call that opens nothing, or that lets the kernel resolve it. */
export const unrooted = (path: string): string => path.replace(END_OF_ROOT, '');

const pathOf = (descriptor: number): string => `/proc/self/fd/${descriptor}`;

const isForeign = (uid: number | undefined): uid is number => uid !== undefined && uid !== ROOT && process.geteuid?.() === ROOT;

function* walkTo(whole: string, { to, namedBy, mayBeMissing }: Access): Walk {
  const [path = '', base] = whole.split(END_OF_ROOT).reverse();
  const { descriptor, stats } = yield base === undefined ? '/' : `${base}/.`;
  const root = { path: pathOf(descriptor), realPath: '/', stats };
  let links = 0;

  function* walk(from: Place, names: string): Walk {
    let place = isAbsolute(names) ? { ...root, authors: from.authors } : from;
    for (const name of names.split('/')) if (name !== '' && name !== '.') place = yield* enter(place, name);
    return place;
  }

  function* enter(directory: Place, name: string): Walk {
    if (directory.isMissing) throw Object.assign(new Error(`the directory of ${path} does not exist`), { code: 'ENOENT' });
    requirePermission(directory, 'enter');
    if (name === '..' && directory.realPath === '/') return directory;
    const entry = `${directory.path}/${name}`;
    let opened: Opened;
    try {
      opened = yield entry;
    } catch (error) {
      if (!mayBeMissing || (error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
      return { ...directory, path: entry, isMissing: true };
    }
    const realPath = join(directory.realPath, name);
    const added = linkersOf(opened.stats, directory.stats).map((uid) => ({ uid, link: realPath }));
    const authors = [...directory.authors, ...added];
    if (opened.target === undefined) return { path: pathOf(opened.descriptor), realPath, stats: opened.stats, authors };
    if (++links > LINKS_MAX) throw Object.assign(new Error(`${path} has too many symbolic links`), { code: 'ELOOP' });
    const end = yield* walk({ ...directory, authors }, opened.target);
    // A link to the user's own directory does no more than moving that directory here would.
    return { ...end, authors: end.authors.filter(({ uid, link }) => link !== realPath || uid !== end.stats.uid) };
  }

  const start = { ...root, authors: isForeign(namedBy) ? [{ uid: namedBy }] : [] };
  const found = yield* walk(start, isAbsolute(path) || base !== undefined ? path : `${process.cwd()}/${path}`);
  requirePermission(found, to);
  return found;
}

/** The owner of a directory can swap any link in it while it is read, even one of root's, and may have made its hard links. */
function linkersOf(entry: fs.Stats, directory: fs.Stats): readonly number[] {
  if (entry.isSymbolicLink()) return [entry.uid, directory.uid].filter(isForeign);
  return !entry.isDirectory() && entry.nlink > 1 ? [directory.uid].filter(isForeign) : [];
}

function requirePermission({ authors, stats, realPath }: Place, permission: Permission): void {
  // The modes in /proc do not tell who may read a file.
  const author = authors.find(({ uid }) => realPath === '/proc' || !isPermitted(uid, permission, stats));
  if (author === undefined) return;
  const { uid, link } = author;
  const cause = link === undefined ? `uid ${uid} has named a file, but` : `uid ${uid} controls the link ${link}, but`;
  const cure = link === undefined ? 'name another file' : 'use a path without the link';
  throw new UnsafePath(`${cause} may not ${permission} ${realPath}: ${cure}, or give that user access`);
}

/** @throws UnsafePath, or the system's error */
export function withPinnedSync<Result>(path: string, access: Access, use: (pinned: Pinned) => Result): Result {
  const held = new Held(path);
  const open = (name: string): Opened => {
    const descriptor = held.add(fs.openSync(name, PIN));
    const stats = fs.fstatSync(descriptor);
    return { descriptor, stats, target: stats.isSymbolicLink() ? fs.readlinkSync(name) : undefined };
  };
  try {
    const walk = walkTo(path, access);
    let step = walk.next();
    while (!step.done) {
      try {
        step = walk.next(open(step.value));
      } catch (error) {
        step = walk.throw(error);
      }
    }
    return use(held.arrive(step.value));
  } catch (error) {
    throw held.explain(error);
  } finally {
    held.close();
  }
}

/** @throws UnsafePath, or the system's error */
export async function withPinned<Result>(
  path: string,
  access: Access,
  use: (pinned: Pinned) => Promise<Result>,
): Promise<Result> {
  const held = new Held(path);
  const open = async (name: string): Promise<Opened> => {
    const descriptor = held.add(await promisify(fs.open)(name, PIN));
    // The open has just fetched these attributes, and each turn through the thread pool is slow on a busy machine.
    const stats = fs.fstatSync(descriptor);
    return { descriptor, stats, target: stats.isSymbolicLink() ? await fs.promises.readlink(name) : undefined };
  };
  try {
    const walk = walkTo(path, access);
    let step = walk.next();
    while (!step.done)
      step = await open(step.value).then(
        (opened) => walk.next(opened),
        (error) => walk.throw(error),
      );
    return await use(held.arrive(step.value));
  } catch (error) {
    throw held.explain(error);
  } finally {
    held.close();
  }
}

/** The descriptors of one walk. */
class Held {
  readonly #path: string;
  readonly #descriptors: number[] = [];
  #pinned: Pinned | undefined;

  constructor(path: string) {
    this.#path = path;
  }

  add(descriptor: number): number {
    this.#descriptors.push(descriptor);
    return descriptor;
  }

  arrive(pinned: Pinned): Pinned {
    this.#pinned = pinned;
    return pinned;
  }

  /** Puts the path that the operator knows into the error's message. */
  explain(error: unknown): unknown {
    const pattern =
      this.#pinned === undefined || this.#pinned.isMissing
        ? /\/proc\/self\/fd\/[^']*/
        : new RegExp(`${this.#pinned.path}\\b`, 'g');
    if (error instanceof Error && 'syscall' in error) error.message = error.message.replace(pattern, () => this.#path);
    return error;
  }

  close(): void {
    for (const descriptor of this.#descriptors) fs.closeSync(descriptor);
  }
}
