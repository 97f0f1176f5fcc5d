// Gives the files of a stopped database to another user, after `user:` has changed.
//
// 1. The home directory goes to root, so that no other user can change its entries.
// 2. A note in it lists every user who may own a part of the files until the end.
// 3. Their files change hands. Each is opened without following a link, and changed through its descriptor.
// 4. The note is removed, and the home directory goes to the new user.
//
// Whoever is declared after an interruption gets all files, also the former user.
import fs from 'node:fs';
import { basename, join } from 'node:path';
import { attempt, messageOf } from '@reknit/base';
import { O_PATH, withPinned } from './pinned-path.js';

export interface Owner {
  readonly uid: number;
  readonly gid: number;
}

export interface OwnedFiles {
  /** A directory in which Reknit has written `marker` for the server's user. That tells who the former user is. */
  readonly home: string;
  readonly marker: string;
  /** Further directories, or links to them. One that a third user owns is left alone. */
  readonly others: () => readonly string[];
}

export type Cancellation = Pick<AbortSignal, 'aborted'>;

const HAND_OVER_NOTE = 'reknit-owners';
const ROOT = 0;
const WRITABLE_BY_OTHERS = 0o022;

const { chmod, chown, open, readdir, rm } = fs.promises;

const lstatOf = (path: string): fs.Stats | undefined => attempt(() => fs.lstatSync(path));

/** A server without ids runs as the agent's user. It is undefined unless the agent is root, because nobody else can give files away. */
export const ownerFor = (ids: Owner | undefined): Owner | undefined =>
  process.geteuid?.() === ROOT ? (ids ?? { uid: ROOT, gid: ROOT }) : undefined;

export const formerUserOf = ({ home, marker }: OwnedFiles): number | undefined => lstatOf(join(home, marker))?.uid;

/** Only root can have written the note, because the directory was root's by then. */
export function isInterrupted({ home }: Pick<OwnedFiles, 'home'>): boolean {
  const note = lstatOf(join(home, HAND_OVER_NOTE));
  return note?.isFile() === true && note.uid === ROOT && attempt(() => fs.statSync(home).uid) === ROOT;
}

export function needsHandOver(files: OwnedFiles, { uid }: Owner): boolean {
  const [former, home] = [formerUserOf(files), attempt(() => fs.statSync(files.home))];
  if (former === undefined || home === undefined) return false;
  // A directory that root shares with the server's user stays root's.
  const isClosed = home.uid === ROOT && uid !== ROOT && (home.mode & WRITABLE_BY_OTHERS) === 0;
  return former !== uid || isClosed || isInterrupted(files);
}

/** No server may run on the files. @throws with cause and cure */
export async function handOver(files: OwnedFiles, owner: Owner, signal: Cancellation): Promise<void> {
  try {
    await withPinned(files.home, { to: 'write' }, async ({ path: home, stats }) => {
      const noted = isInterrupted({ home }) ? fs.readFileSync(join(home, HAND_OVER_NOTE), 'utf8').match(/\d+(?=\n)/g) : [];
      const users = new Set([fs.lstatSync(join(home, files.marker)).uid, ...(noted ?? []).map(Number), owner.uid]);
      await chown(home, ROOT, stats.gid);
      await chmod(home, stats.mode & 0o7777 & ~WRITABLE_BY_OTHERS);
      // Without another user nothing is written, so the way back is open on a full disk too.
      if (users.size > 1) {
        await writeNote(home, users);
        const walk = new Walk(users, owner, signal);
        for (const other of files.others()) await walk.handOverTree(other);
        await walk.handOverEntries(home);
        await sync(home);
      }
      requireWanted(signal);
      await rm(join(home, HAND_OVER_NOTE), { force: true });
      await chown(home, owner.uid, owner.gid);
      await sync(home);
    });
  } catch (cause) {
    const cure = 'change their owner with  chown -R , or declare the former  user:';
    throw new Error(`the files of ${files.home} cannot be given to uid ${owner.uid} (${messageOf(cause)}): ${cure}`, { cause });
  }
}

function requireWanted({ aborted }: Cancellation): void {
  if (aborted) throw new Error('the call was cancelled');
}

async function writeNote(home: string, users: ReadonlySet<number>): Promise<void> {
  const draft = join(home, `${HAND_OVER_NOTE}.new`);
  await rm(draft, { force: true });
  await fs.promises.writeFile(draft, [...users].map((uid) => `${uid}\n`).join(''), { flag: 'wx', mode: 0o600, flush: true });
  await fs.promises.rename(draft, join(home, HAND_OVER_NOTE));
  await sync(home);
}

async function sync(directory: string): Promise<void> {
  await using opened = await open(directory, fs.constants.O_DIRECTORY);
  await opened.sync();
}

class Walk {
  readonly #users: ReadonlySet<number>;
  readonly #owner: Owner;
  readonly #signal: Cancellation;
  /** How many names of each of root's files were found. */
  readonly #names: Map<string, number> = new Map();

  constructor(users: ReadonlySet<number>, owner: Owner, signal: Cancellation) {
    this.#users = users;
    this.#owner = owner;
    this.#signal = signal;
  }

  /** A link may lead to a directory of the former user, who could have moved it here as well. It never leads to one of root. */
  async handOverTree(path: string): Promise<void> {
    const real = await fs.promises.realpath(path).catch(() => undefined);
    if (real === undefined) return;
    await this.#visit(real, ({ uid }) => uid !== ROOT || basename(real) === basename(path), sync);
  }

  async handOverEntries(directory: string): Promise<void> {
    for (const name of await readdir(directory))
      if (name !== 'lost+found' && name !== HAND_OVER_NOTE) await this.#visit(join(directory, name));
  }

  async #visit(
    path: string,
    isWanted: (stats: fs.Stats) => boolean = () => true,
    afterDirectory?: (pinned: string) => Promise<void>,
  ): Promise<void> {
    requireWanted(this.#signal);
    // Other instances go on writing to a backup that they share.
    await using entry = await open(path, O_PATH | fs.constants.O_NOFOLLOW).catch((error: NodeJS.ErrnoException) =>
      error.code === 'ENOENT' ? undefined : Promise.reject(error),
    );
    const stats = entry && fs.fstatSync(entry.fd);
    if (entry === undefined || stats === undefined || !this.#users.has(stats.uid) || !isWanted(stats)) return;
    const pinned = `/proc/self/fd/${entry.fd}`;
    const give = async (): Promise<void> => {
      if (stats.uid !== this.#owner.uid) await chown(pinned, this.#owner.uid, this.#owner.gid);
    };
    if (!stats.isDirectory()) return this.#mayGive(stats) ? await give() : undefined;
    // The former user can add nothing to a directory that is given first. The new one can add nothing to root's, which is given last.
    if (stats.uid !== ROOT) await give();
    await this.handOverEntries(pinned);
    if (stats.uid === ROOT) await give();
    await afterDirectory?.(pinned);
  }

  /** The agent would trust a link of root. A file of root that has a name elsewhere may be a secret that somebody has linked here. */
  #mayGive(stats: fs.Stats): boolean {
    if (stats.isSymbolicLink()) return this.#owner.uid !== ROOT;
    if (stats.uid !== ROOT) return true;
    const key = `${stats.dev} ${stats.ino}`;
    this.#names.set(key, (this.#names.get(key) ?? 0) + 1);
    return stats.isFile() && this.#names.get(key) === stats.nlink;
  }
}
