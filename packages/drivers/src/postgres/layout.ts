// Where the files of an instance are, and how they are written. Reknit's own files lie beside the data directory, so that neither
// a clone nor a rewind copies them.
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { attempt } from '@reknit/base';
import type { Launch } from '../process/launch.js';
import { listDirectory } from '../process/proc-table.js';
import { isClosedTo, withAncestors } from '../process/start-obstacle.js';

export const OWN_SUFFIX = '.reknit';
export const START_SCRIPT = 'start';

type Ids = Launch['options']['ids'];

export class Layout {
  /** The data directory, with a symbolic link resolved, because it is replaced by renaming. */
  readonly data: string;
  readonly own: string;
  /** The user of the server, if that is not the agent's. */
  readonly ids: Ids;

  constructor(declared: string, { cwd, ids }: Launch['options']) {
    const path = resolve(cwd, declared);
    this.data = resolve(dirname(path), attempt(() => fs.readlinkSync(path)) ?? path);
    this.own = `${path}${OWN_SUFFIX}`;
    this.ids = ids;
  }

  /** A new copy is built here, and renamed when it is complete. */
  get staging(): string {
    return `${this.data}${OWN_SUFFIX}-new`;
  }

  get wal(): string {
    return this.inData('pg_wal');
  }

  inData(name: string): string {
    return join(this.data, name);
  }

  inOwn(name: string): string {
    return join(this.own, name);
  }

  /** Returns an unused name for data that a clone replaces. */
  newAside(): string {
    return `${this.data}${OWN_SUFFIX}-old-${randomBytes(4).toString('hex')}`;
  }

  asides(): readonly string[] {
    const [parent, prefix] = [dirname(this.data), `${basename(this.data)}${OWN_SUFFIX}-old-`];
    return listDirectory(parent).flatMap((name) => (name.startsWith(prefix) ? [join(parent, name)] : []));
  }

  get uid(): number {
    return this.ids?.uid ?? process.geteuid?.() ?? 0;
  }

  /** @throws if it is certain that the server's user cannot get to the data */
  requireReachable(): void {
    const closed = withAncestors(dirname(this.data)).find((each) => isClosedTo(this.uid, statOf(each)));
    if (closed !== undefined)
      throw new Error(
        `the server's user (uid ${this.uid}) may not enter ${closed}: name a directory that it can reach in  data:`,
      );
  }

  requireOwner(): void {
    const owner = statOf(this.inData('PG_VERSION'))?.uid ?? this.uid;
    if (owner !== this.uid) throw new Error(`${this.data} belongs to uid ${owner}, not ${this.uid}: name its owner in  user:`);
  }

  /** Creates a directory that only the server's user can enter. Missing parents can be entered by all. */
  makeDirectory(path: string): void {
    makeParents(dirname(path));
    if (!fs.existsSync(path)) fs.mkdirSync(path, { mode: 0o700 });
    withOpen(path, fs.constants.O_DIRECTORY | fs.constants.O_NOFOLLOW, (directory) => this.#giveAway(directory));
  }

  /** Replaces a file atomically and durably. An unchanged file is left alone, which also works on a full disk. */
  write(path: string, content: string | Buffer): void {
    if (attempt(() => fs.readFileSync(path))?.equals(Buffer.from(content))) return;
    const temporary = join(dirname(path), 'reknit.tmp');
    fs.rmSync(temporary, { force: true });
    withOpen(temporary, 'wx', (file) => {
      this.#giveAway(file);
      fs.writeFileSync(file, content);
      fs.fsyncSync(file);
    });
    renameDurably(temporary, path);
  }

  remove(path: string): void {
    if (!fs.existsSync(path)) return;
    fs.rmSync(path, { force: true });
    syncDirectory(dirname(path));
  }

  #giveAway(descriptor: number): void {
    if (this.ids !== undefined) fs.fchownSync(descriptor, this.ids.uid, this.ids.gid);
  }
}

export function renameDurably(from: string, to: string): void {
  fs.renameSync(from, to);
  syncDirectory(dirname(to));
}

export const removeTree = (path: string): Promise<void> => fs.promises.rm(path, { recursive: true, force: true });

/** Measures the file system on which the path lies, or would lie. */
export function spaceAt(path: string): { readonly freeBytes: number; readonly totalBytes: number } {
  if (!fs.existsSync(path)) return spaceAt(dirname(path));
  const { bavail, blocks, bsize } = fs.statfsSync(path);
  return { freeBytes: bavail * bsize, totalBytes: blocks * bsize };
}

export const MB: number = 2 ** 20;

export const sizeText = (bytes: number): string =>
  bytes < 1024 * MB ? `${Math.round(bytes / MB)} MB` : `${(bytes / 1024 / MB).toFixed(1)} GB`;

const statOf = (path: string): fs.Stats | undefined => attempt(() => fs.statSync(path));

const syncDirectory = (path: string): void => withOpen(path, 'r', fs.fsyncSync);

function makeParents(path: string): void {
  if (fs.existsSync(path)) return;
  makeParents(dirname(path));
  fs.mkdirSync(path, { recursive: true });
  fs.chmodSync(path, 0o755);
}

function withOpen(path: string, flags: string | number, use: (descriptor: number) => void): void {
  const descriptor = fs.openSync(path, flags, 0o600);
  try {
    use(descriptor);
  } finally {
    fs.closeSync(descriptor);
  }
}
