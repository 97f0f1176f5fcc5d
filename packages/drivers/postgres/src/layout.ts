// Where the files of an instance are, and how they are written. Reknit's own files lie beside the data directory, so that neither
// a clone nor a rewind copies them.
import { randomBytes } from 'node:crypto';
import type { Stats } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { attempt } from '@reknit/base';
import { entriesWith } from '@reknit/databases';
import type { Launch } from '@reknit/launch';
import { isClosedTo, withAncestors } from '@reknit/launch';
import { renameDurably, syncDirectory, withPinnedSync } from '@reknit/linux';
import { guardedFs as fs, listDirectory, makeDirectory, readBytes, unlessUnreadable } from '@reknit/linux/guarded-fs';

export { MB, removeTree, renameDurably, sizeText, spaceAt } from '@reknit/linux';

export const OWN_SUFFIX = '.reknit';
export const START_SCRIPT = 'start';

type Ids = Launch['options']['ids'];
type ScratchOf = (data: string) => string | undefined;

/** A clone leaves `old` data until it streams, and a restore `replaced` data until its result is verified. Only a person removes `kept` ones. */
export type AsideKind = 'old' | 'replaced' | 'kept';

export class Layout {
  /** The data directory, with a symbolic link resolved, because it is replaced by renaming. */
  readonly data: string;
  readonly own: string;
  /** The user of the server, if that is not the agent's. */
  readonly ids: Ids;
  readonly #hasRefusedLink: boolean;
  readonly #scratchOf: ScratchOf | undefined;

  constructor(declared: string, { cwd, ids }: Launch['options'], scratchOf?: ScratchOf) {
    const path = resolve(cwd, declared);
    this.data = linkTarget(path) ?? path;
    this.own = `${path}${OWN_SUFFIX}`;
    this.ids = ids;
    this.#scratchOf = scratchOf;
    this.#hasRefusedLink = this.data === path && attempt(() => fs.readlinkSync(path)) !== undefined;
  }

  /** A new copy is built here, and renamed when it is complete. */
  get staging(): string {
    return `${this.data}${OWN_SUFFIX}-new`;
  }

  /** The instance's directory in `backup.scratch`, which a reload may change. */
  get scratch(): string | undefined {
    return this.#scratchOf?.(this.data);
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

  /** Returns an unused name for data that are set aside. */
  newAside(kind: AsideKind = 'old'): string {
    return `${this.data}${OWN_SUFFIX}-${kind}-${randomBytes(4).toString('hex')}`;
  }

  asides(kind: AsideKind = 'old'): readonly string[] {
    const parents = [dirname(this.data), kind === 'replaced' ? this.scratch : undefined];
    return entriesWith(`${basename(this.data)}${OWN_SUFFIX}-${kind}-`, parents);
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
    if (this.#hasRefusedLink)
      throw new Error(
        `${this.data} is a link, and the user who controls it may not write to its target: name the real directory in  data:`,
      );
    const owner = statOf(this.inData('PG_VERSION'))?.uid ?? this.uid;
    if (owner !== this.uid) throw new Error(`${this.data} belongs to uid ${owner}, not ${this.uid}: name its owner in  user:`);
  }

  /** Creates a directory that only the server's user can enter. Missing parents can be entered by all. */
  makeDirectory(path: string): void {
    makeDirectory(path, this.ids);
    const { uid } = fs.statSync(path);
    if (this.ids !== undefined && uid !== this.uid)
      throw new Error(`${path} belongs to uid ${uid}, not ${this.uid}: give it to the server's user with  chown -R`);
  }

  /**
   * Reads a file whose path may come from the server's configuration. Outside the instance's directories, the server's user must be
   * allowed to read it.
   * @returns undefined if it is missing @throws UnsafePath
   */
  read(path: string): Buffer | undefined {
    return unlessUnreadable(() => readBytes(resolve(path), this.#authorOf(path)));
  }

  readText(path: string): string {
    return this.read(path)?.toString() ?? '';
  }

  /** Lists a directory under the rule of `read`. */
  list(path: string): readonly string[] {
    return listDirectory(resolve(path), this.#authorOf(path));
  }

  #authorOf(path: string): number | undefined {
    if ([this.data, this.own, this.staging].includes(dirname(resolve(path)))) return undefined;
    // Stopped data are observed before they go to a new user, who may not read them yet.
    const awaitsUser = resolve(path).startsWith(`${this.data}/`) && (statOf(this.own)?.uid ?? this.uid) !== this.uid;
    return awaitsUser ? undefined : this.ids?.uid;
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

const statOf = (path: string): Stats | undefined => attempt(() => fs.statSync(path));

/**
 * Returns where a link leads, if whoever controls the link may write there. Any other link stays in the path, where each use of it
 * is refused with the reason.
 */
function linkTarget(path: string): string | undefined {
  const text = attempt(() => fs.readlinkSync(path));
  if (text === undefined) return undefined;
  const target = resolve(dirname(path), text);
  // The target is missing before the first start, and for a moment during a clone.
  const existing = withAncestors(target).find(fs.existsSync) ?? '/';
  const mayWrite = (namedBy: number): boolean =>
    [existing, ...(existing === target ? [] : [`${target}${OWN_SUFFIX}-new`])].some((each) =>
      attempt(() => withPinnedSync(each, { to: 'write', namedBy }, () => true)),
    );
  return attempt(() => [fs.lstatSync(path).uid, fs.statSync(dirname(path)).uid].every(mayWrite)) ? target : undefined;
}

function withOpen(path: string, flags: 'r' | 'wx', use: (descriptor: number) => void): void {
  const descriptor = fs.openSync(path, flags, 0o600);
  try {
    use(descriptor);
  } finally {
    fs.closeSync(descriptor);
  }
}
