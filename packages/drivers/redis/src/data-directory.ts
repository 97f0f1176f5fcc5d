// The data directory of one instance. Redis has no identity for a dataset, so a file beside its data holds one.

import { join } from 'node:path';
import { readJson } from '@reknit/base';
import { datasetOfCopy, HOME_FILE, hasHomeFile, homeOf, isHomeNoted, requireOwnLinks } from '@reknit/databases';
import type { Launch } from '@reknit/launch';
import { recordWith } from '@reknit/linux';
import { guardedFs as fs, makeDirectory } from '@reknit/linux/guarded-fs';
import type { Observation } from '@reknit/model';
import * as v from 'valibot';
import { examine } from './data-files.js';
import { type FoundFiles, servedFrom } from './served-data.js';
import { type Persistence, valueIn } from './settings.js';

const LABEL = recordWith<Label>({ dataset: v.string() });

const { link, lstat, open, readdir, readFile, realpath, rename, rm, stat, statfs } = fs.promises;

export const CONFIGURATION_FILE = 'reknit.conf';
const LABEL_FILE = 'reknit-dataset.json';
export const POSITION_FILE = 'reknit-position.json';
export const SNAPSHOT = 'dump.rdb';
export const LOG_DIRECTORY = 'appendonlydir';
/** The append-only file of Redis 6. Later versions move it into their directory when they start. */
const SINGLE_LOG = 'appendonly.aof';
export const MANIFEST: string = `${SINGLE_LOG}.manifest`;
const SET_ASIDE = '.unused-';
/** The snapshot may be older than the append-only file, so it goes aside first. An interruption then leaves all data or none. */
const USUAL = [SNAPSHOT, SINGLE_LOG, LOG_DIRECTORY, POSITION_FILE, LABEL_FILE];
/** The prefixes of directories. They lie inside the data directory, because that may be a mount point. */
export const SCRATCH = 'reknit-scratch-';
export const REPLACED = 'reknit-replaced-';
/** Damaged or discarded data stay until their instance streams again. */
export const OLD = 'reknit-old-';
/** With less than this, the next writes to the append-only file fail. */
const FREE_BYTES_MIN = 64 * 1024;

const isDataFile = (name: string): boolean => /^(?!temp-).*\.(aof|rdb)$/.test(name);

type Owner = Launch['options']['ids'];

export interface Label {
  readonly dataset: string;
  /** The `run_id` of the process that ran when the label was written. That process has not read this dataset from the disk. */
  readonly labelledIn?: string | undefined;
  /** It was written before the first copy arrived. */
  readonly isForCopy?: boolean;
}

/** Only a missing file is no error: data that cannot be read must never look like none. */
const ifPresent = <Value>(reading: Promise<Value>): Promise<Value | undefined> =>
  reading.catch((error: NodeJS.ErrnoException) => (error.code === 'ENOENT' ? undefined : Promise.reject(error)));

export class DataDirectory {
  readonly path: string;
  #lastLabel: { readonly stamp: string; readonly label: Label | undefined } | undefined;

  constructor(path: string) {
    this.path = path;
  }

  /** Each observation asks for it. A guarded read takes a dozen turns of the event loop, so it is repeated only for another file. */
  async label(): Promise<Label | undefined> {
    const file = await ifPresent(stat(join(this.path, LABEL_FILE)));
    if (file === undefined) return undefined;
    const stamp = [file.dev, file.ino, file.size, file.ctimeMs].join();
    if (this.#lastLabel?.stamp === stamp) return this.#lastLabel.label;
    const label = await this.#readLabel();
    this.#lastLabel = { stamp, label };
    return label;
  }

  async #readLabel(): Promise<Label | undefined> {
    const text = await this.read(LABEL_FILE);
    if (text === undefined) return undefined;
    const label = readJson(LABEL, () => text);
    if (label !== undefined) return label;
    throw new Error(`${join(this.path, LABEL_FILE)} is damaged; copy it from another instance, or move ${this.path} away`);
  }

  writeLabel(label: Label, owner: Owner): Promise<void> {
    return this.write(LABEL_FILE, `${JSON.stringify(label)}\n`, owner);
  }

  /** A full disk must stop neither a start nor a backup. */
  async noteHome(owner: Owner): Promise<void> {
    if (!isHomeNoted(this.path)) await this.write(HOME_FILE, homeOf(this.path), owner).catch(() => undefined);
  }

  /** Keeps an adopted copy out of the backup of its original. */
  async separateCopy(owner: Owner): Promise<void> {
    const label = await this.label();
    const dataset = label && datasetOfCopy(this.path, label.dataset);
    if (dataset === undefined) return;
    await this.writeLabel({ ...label, dataset }, owner);
    await this.noteHome(owner);
  }

  /** Call it before the configuration is written anew, because that names the former directory. A snapshot replaces its link. */
  async requireOwnLinks(): Promise<void> {
    const former = valueIn((await this.configuration()) ?? '', 'dir');
    requireOwnLinks({ data: this.path, names: [LOG_DIRECTORY, SINGLE_LOG], former, program: /^(redis|valkey)-server$/ });
  }

  configuration(): Promise<string | undefined> {
    return this.read(CONFIGURATION_FILE);
  }

  async isConfiguredBy(file: string): Promise<boolean> {
    const own = join(this.path, CONFIGURATION_FILE);
    return file === own || (file.endsWith(CONFIGURATION_FILE) && (await ifPresent(realpath(file))) === (await realpath(own)));
  }

  async observe(): Promise<Pick<Observation, 'data' | 'dataset'>> {
    const label = (await this.hasFiles()) ? await this.label() : undefined;
    if (label !== undefined) return { data: 'present', dataset: label.dataset };
    return { data: (await this.holdsData()) ? 'present' : 'empty' };
  }

  async hasFiles(): Promise<boolean> {
    return (await this.#dataFiles()).length > 0;
  }

  async holdsData(): Promise<boolean> {
    const files = await this.#dataFiles();
    return (await Promise.all(files.map((file) => ifPresent(examine(file))))).some((file) => file?.holdsData);
  }

  /** Only root may use the reserved blocks. */
  async isFull(): Promise<boolean> {
    const found = await ifPresent(Promise.all([statfs(this.path), stat(this.path)]));
    if (found === undefined) return false;
    const [{ bfree, bavail, bsize, blocks }, { uid }] = found;
    return blocks > 0 && (uid === 0 ? bfree : bavail) * bsize < FREE_BYTES_MIN;
  }

  /** It writes nothing that is right already, so that an instance can restart on a full disk. */
  async prepare(configuration: string, persistence: Persistence, owner: Owner): Promise<void> {
    makeDirectory(this.path, owner);
    if (await this.#mayHaveStaleFiles()) await this.#keepServedData(persistence);
    await (persistence === 'append-only' ? this.#startLogFromSnapshot() : this.#setLogAside());
    // The server is about to create empty files, which must not pass for a copy of the dataset.
    if (!(await this.hasFiles())) await this.#removeLabel();
    if ((await this.configuration()) !== configuration) await this.write(CONFIGURATION_FILE, configuration, owner);
  }

  /** Returns the paths that `setAllAside` moves. */
  usualPaths(): Promise<readonly string[]> {
    return this.#named((name) => USUAL.includes(name));
  }

  /** @returns the directory that then holds them */
  async setAllAside(owner: Owner, prefix: string = REPLACED): Promise<string> {
    const aside = join(this.path, `${prefix}${Date.now()}`);
    // Other files are a person's own, and are never removed.
    await this.#setAside((await readdir(this.path)).filter((name) => isDataFile(name) && !USUAL.includes(name)));
    makeDirectory(aside, owner);
    for (const name of USUAL) {
      await ifPresent(rename(join(this.path, name), join(aside, name)));
      await this.#sync();
    }
    return aside;
  }

  /** A label without data counts for nothing, so the last rename is the one step that installs them. */
  async install({ staged, dataset }: Record<'staged' | 'dataset', string>, owner: Owner): Promise<void> {
    await this.setAllAside(owner);
    await this.writeLabel({ dataset }, owner);
    if (hasHomeFile(this.path)) await this.noteHome(owner);
    await rename(staged, join(this.path, SNAPSHOT));
    await this.#sync();
  }

  /** Somebody else has run the last server, or has turned its append-only file off and saved that with CONFIG REWRITE. */
  async #mayHaveStaleFiles(): Promise<boolean> {
    if ((await this.label()) === undefined) return true;
    return /^appendonly no$/m.test((await this.configuration()) ?? '') && (await this.#logFiles()).length > 0;
  }

  async #keepServedData(persistence: Persistence): Promise<void> {
    const found = await this.#examineFiles();
    if (servedFrom(found) === 'snapshot') await this.#setAside([SINGLE_LOG, LOG_DIRECTORY]);
    else if (
      persistence !== 'append-only' &&
      found.log.some(({ holdsData, identity }) => holdsData && identity !== found.snapshot?.identity)
    )
      throw new Error(`the data in ${this.path} are in an append-only file, which would not be read; remove  appendonly: no`);
  }

  async #examineFiles(): Promise<FoundFiles> {
    const hasManifest = (await ifPresent(stat(join(this.path, LOG_DIRECTORY, MANIFEST)))) !== undefined;
    const isLog = (path: string): boolean =>
      hasManifest ? path.startsWith(join(this.path, LOG_DIRECTORY, SINGLE_LOG)) : path === join(this.path, SINGLE_LOG);
    const all = await Promise.all([...new Set([...(await this.#dataFiles()), ...(await this.#filesElsewhere())])].map(examine));
    const snapshot = all.find(({ path }) => path === join(this.path, SNAPSHOT));
    const others = all.filter((file) => file !== snapshot && !isLog(file.path));
    return { directory: this.path, snapshot, log: all.filter(({ path }) => isLog(path)), others };
  }

  /** Finds the files of a server with another `appenddirname`, and snapshots of any name. */
  async #filesElsewhere(): Promise<readonly string[]> {
    const found: string[] = [];
    for (const path of await this.#named((name) => !/^(lost\+found$|temp-)/.test(name) && !name.includes(SET_ASIDE))) {
      // What the agent may not read cannot have been the server's.
      const entry = await lstat(path);
      if (entry.isFile() && (await examine(path).catch(() => undefined))?.begunAt !== undefined) found.push(path);
      const names = entry.isDirectory() ? await readdir(path).catch(() => []) : [];
      if (names.some((name) => name.endsWith('.manifest')))
        found.push(...names.filter(isDataFile).map((name) => join(path, name)));
    }
    return found;
  }

  /** A server with an append-only file ignores the snapshot, and would start empty. A snapshot is a valid start of that file. */
  async #startLogFromSnapshot(): Promise<void> {
    if ((await this.#logFiles()).length === 0) await ifPresent(link(join(this.path, SNAPSHOT), join(this.path, SINGLE_LOG)));
  }

  /** An append-only file that is no longer written must not be loaded later, and neither must a snapshot that is older than it. */
  async #setLogAside(): Promise<void> {
    const logs = await this.#logFiles();
    if (logs.length === 0) return;
    const loggedAt = Math.max(...(await Promise.all(logs.map(async (file) => (await stat(file)).mtimeMs))));
    const isSaved = ((await ifPresent(stat(join(this.path, SNAPSHOT))))?.mtimeMs ?? 0) >= loggedAt;
    await this.#setAside([...(isSaved ? [] : [SNAPSHOT]), SINGLE_LOG, LOG_DIRECTORY]);
  }

  async #setAside(names: readonly string[]): Promise<void> {
    const suffix = `${SET_ASIDE}${Date.now()}`;
    for (const name of names) await ifPresent(rename(join(this.path, name), join(this.path, name + suffix)));
  }

  async #removeLabel(): Promise<void> {
    await rm(join(this.path, POSITION_FILE), { force: true });
    if (await ifPresent(rm(join(this.path, LABEL_FILE)).then(() => true))) await this.#sync();
  }

  async #logFiles(): Promise<readonly string[]> {
    const parts = (await ifPresent(readdir(join(this.path, LOG_DIRECTORY)))) ?? [];
    const names = parts.filter(isDataFile);
    return [...names.map((name) => join(this.path, LOG_DIRECTORY, name)), ...(await this.#named((name) => name === SINGLE_LOG))];
  }

  /** Files with other names than the usual ones count too, so that such a directory is not taken for an empty one. */
  async #dataFiles(): Promise<readonly string[]> {
    return [...(await this.#logFiles()), ...(await this.#named(isDataFile))];
  }

  async #named(isWanted: (name: string) => boolean): Promise<readonly string[]> {
    return ((await ifPresent(readdir(this.path))) ?? []).filter(isWanted).map((name) => join(this.path, name));
  }

  read(name: string): Promise<string | undefined> {
    return ifPresent(readFile(join(this.path, name), 'utf8'));
  }

  /** The directory belongs to the server's user, so no link in it is followed. */
  async write(name: string, text: string | Buffer, owner: Owner): Promise<void> {
    const draft = join(this.path, `${name}.new`);
    await rm(draft, { force: true });
    const file = await open(draft, 'wx', 0o600);
    try {
      if (owner !== undefined) await file.chown(owner.uid, owner.gid);
      await file.writeFile(text);
      await file.sync();
    } finally {
      await file.close();
    }
    await rename(draft, join(this.path, name));
    await this.#sync();
  }

  async #sync(): Promise<void> {
    const directory = await open(this.path);
    await directory.sync().finally(() => directory.close());
  }
}
