// Generations of pages in one directory: files `pages-<n>` and a file CURRENT that names the one in force. CURRENT is
// replaced by writing a new file, syncing it, renaming it over the old one and syncing the directory, so at every instant
// exactly one whole generation is current. What another generation left behind is removed at the next start or creation: but
// only once the current one is known and open, for without CURRENT any of them may be all that there is.

import {
  closeSync,
  existsSync,
  fsyncSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeSync,
} from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { setImmediate } from 'node:timers';
import { crc32c, utf8Encode } from '@reknit/base';
import { AccessError, DamagedStateError, FormatError } from '../errors.js';
import type { Pages, PagesBuilder, PagesHome } from '../pages.js';
import type { LoadOptions, SnapshotLoader, ThreadLoadingHome } from '../snapshot-loader.js';
import { type BuildTarget, createTarget, FileBuilder } from './build/file-builder.js';
import type { CopyThread } from './copy/thread.js';
import { ThreadLoader } from './copy/thread-loader.js';
import { convertFreeList } from './free-list-conversion.js';
import { LmdbPages } from './lmdb-pages.js';
import { findDamage } from './page-file.js';

export { CopyThread } from './copy/thread.js';

export interface LmdbPagesHomeOptions {
  /** The directory is created if necessary, and nothing else may use it. */
  readonly directory: string;
  /** It must equal `keyspace` in the options of the key space that uses these pages. Default ''. */
  readonly keyspace?: string;
  /** Address space reserved for the file, above which lmdb maps it anew. No memory or disk is taken by it. Default 64 GiB. */
  readonly mapBytesMax?: number;
  /** Snapshots are read and loaded there. Without it, that work is done in the caller's thread. */
  readonly copyThread?: CopyThread;
}

export const lmdbPagesHome = (options: LmdbPagesHomeOptions): PagesHome => new Home(options);

const MAP_BYTES_MAX = 64 * 1024 ** 3;
const CURRENT = 'CURRENT';
const NEXT = 'CURRENT.next';
const GENERATION_FILE = /^pages-(\d+)/;
/** The last generation that was set aside is kept under this name for inspection. */
const SET_ASIDE = 'damaged-pages';

class Home implements ThreadLoadingHome {
  readonly #directory: string;
  readonly #mapBytesMax: number;
  readonly #salt: number;
  readonly #copyThread: CopyThread | undefined;
  #current = 0;
  /** The highest generation ever opened here: a number is not used twice while its file may still be open. */
  #newest = 0;
  #created: LmdbPages | undefined;
  #builder: Pick<PagesBuilder, 'abort'> | undefined;

  constructor(options: LmdbPagesHomeOptions) {
    this.#directory = options.directory;
    this.#copyThread = options.copyThread;
    this.#mapBytesMax = options.mapBytesMax ?? MAP_BYTES_MAX;
    this.#salt = crc32c(utf8Encode(options.keyspace ?? ''));
  }

  openCurrent(): Pages {
    try {
      return this.#openCurrent();
    } catch (error) {
      // Node.js and lmdb both put a `code` on errors from the operating system.
      if (error instanceof Error && 'code' in error)
        throw new AccessError(`${this.#directory}: ${error.message}`, { cause: error });
      throw error;
    }
  }

  /** A crash halfway leaves CURRENT naming a missing file, which also opens as an empty generation. */
  setAside(): void {
    const generation = this.#readCurrent() ?? this.#current;
    const path = this.#pathOf(generation);
    if (existsSync(path)) renameSync(path, join(this.#directory, SET_ASIDE));
    this.#syncDirectory();
    // The number is not reused, because the damaged file may still be open under it.
    this.#writeNext(generation + 1);
    this.#replaceCurrent();
  }

  create(): Pages {
    this.#removeOthers();
    return this.#stage(++this.#newest);
  }

  build(): PagesBuilder {
    const builder = new FileBuilder(this.#newTarget());
    this.#builder = builder;
    return builder;
  }

  loadInThread(options: LoadOptions): SnapshotLoader | undefined {
    if (this.#copyThread?.start() !== true) return undefined;
    const loader = new ThreadLoader(this.#copyThread, this.#newTarget(), options);
    this.#builder = loader;
    return loader;
  }

  promote(done: (error: Error | undefined) => void): void {
    setImmediate(() => done(this.#tryPromote()));
  }

  discard(): void {
    this.#tryRemoveOthers();
  }

  /**
   * An error before CURRENT is replaced leaves the old generation in force. After a failed rename or sync it is unknown which one
   * a restart will find. That error is not caught and ends the process, because carrying on might remove the valid generation.
   */
  #tryPromote(): Error | undefined {
    try {
      this.#writeNext(this.#newest);
    } catch (error) {
      return error instanceof Error ? error : new Error(String(error));
    }
    this.#replaceCurrent();
    this.#current = this.#newest;
    if (this.#created !== undefined) this.#created.staged = false;
    this.#tryRemoveOthers();
    return undefined;
  }

  /** Files that cannot be removed now are removed later. */
  #tryRemoveOthers(): void {
    try {
      this.#removeOthers();
    } catch (error) {
      if (!(error instanceof Error && 'code' in error)) throw error;
    }
  }

  #openCurrent(): Pages {
    makeDirectory(this.#directory);
    const found = this.#generations();
    const current = this.#readCurrent();
    // CURRENT is written before the first generation is created, and names a later one only once that is complete.
    if (found.length > 0 && !found.includes(`pages-${current}`)) throw this.#lost(current, found);
    this.#current = current ?? this.#begin();
    this.#newest = Math.max(this.#newest, this.#current);
    const path = this.#pathOf(this.#current);
    if (existsSync(path)) this.#prepare(path);
    const pages = this.#open(this.#current);
    this.#removeOthers();
    return pages;
  }

  #prepare(path: string): void {
    const damage = findDamage(path, this.#salt);
    if (damage !== undefined) throw new DamagedStateError(`${path} is damaged: ${damage}`);
    convertFreeList(path, this.#salt);
  }

  #lost(current: number | undefined, found: readonly string[]): FormatError {
    const path = join(this.#directory, CURRENT);
    const missing = current === undefined ? path : join(this.#directory, `pages-${current}`);
    return new FormatError(`${missing} is missing beside ${found.join(', ')}${current === undefined ? this.#namingCure() : ''}`);
  }

  #generations(): readonly string[] {
    return readdirSync(this.#directory).filter((name) => /^pages-\d+$/.test(name));
  }

  /** Returns an empty text unless CURRENT can have named only one generation. */
  #namingCure(): string {
    const [only, ...others] = this.#generations();
    if (only === undefined || others.length > 0) return '';
    return ` (if nothing else was lost, repair it with  echo ${only.slice('pages-'.length)} > ${join(this.#directory, CURRENT)} )`;
  }

  #newTarget(): BuildTarget<Pages> {
    this.#removeOthers();
    const generation = ++this.#newest;
    return createTarget(this.#pathOf(generation), () => this.#stage(generation));
  }

  #stage(generation: number): Pages {
    this.#created = this.#open(generation);
    this.#created.staged = true;
    return this.#created;
  }

  #open(generation: number): LmdbPages {
    const pages = new LmdbPages(this.#pathOf(generation), this.#mapBytesMax, this.#salt, this.#copyThread);
    this.#syncDirectory();
    return pages;
  }

  #pathOf(generation: number): string {
    return join(this.#directory, `pages-${generation}`);
  }

  #begin(): number {
    this.#writeNext(1);
    this.#replaceCurrent();
    return 1;
  }

  #readCurrent(): number | undefined {
    const path = join(this.#directory, CURRENT);
    const text = readIfThere(path);
    if (text === undefined) return undefined;
    if (/^\d+\n$/.test(text)) return Number(text);
    throw new FormatError(`${path} does not hold the number of a generation${this.#namingCure()}`);
  }

  #writeNext(generation: number): void {
    const file = openSync(join(this.#directory, NEXT), 'w', 0o600);
    try {
      writeSync(file, `${generation}\n`);
      fsyncSync(file);
    } finally {
      closeSync(file);
    }
  }

  #replaceCurrent(): void {
    renameSync(join(this.#directory, NEXT), join(this.#directory, CURRENT));
    this.#syncDirectory();
  }

  #removeOthers(): void {
    // A builder that went on would open an empty file in the place of its own.
    this.#builder?.abort();
    this.#builder = undefined;
    for (const name of readdirSync(this.#directory)) {
      const generation = GENERATION_FILE.exec(name)?.[1];
      if (generation === undefined) continue;
      this.#newest = Math.max(this.#newest, Number(generation));
      if (Number(generation) !== this.#current) rmSync(join(this.#directory, name), { force: true });
    }
  }

  #syncDirectory(): void {
    syncDirectory(this.#directory);
  }
}

/** Creates the directory and its parents durably. Otherwise a power loss could take the whole state with it. */
function makeDirectory(path: string): void {
  const whole = resolve(path);
  const made = mkdirSync(whole, { recursive: true, mode: 0o700 });
  if (made !== undefined) for (let at = whole; at.startsWith(made); at = dirname(at)) syncDirectory(dirname(at));
}

function syncDirectory(path: string): void {
  // Windows cannot sync a directory.
  if (process.platform === 'win32') return;
  const directory = openSync(path, 'r');
  try {
    fsyncSync(directory);
  } finally {
    closeSync(directory);
  }
}

/** Returns undefined only if the file does not exist. An unreadable file is an error. */
function readIfThere(path: string): string | undefined {
  try {
    return readFileSync(path, 'utf8');
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'ENOENT') return undefined;
    throw error;
  }
}
