// Finds the code and the settings of an instance, and when they were written. It lists directories and `stat`s, but opens nothing.
import { basename, join, resolve } from 'node:path';
import { type Mount, onMountOf } from '@reknit/linux';
import { guardedFs as fs } from '@reknit/linux/guarded-fs';
import type { Edit } from './change-log.js';
import { declaredPaths } from './declared.js';
import type { SubjectView } from './subject-view.js';

const DIRECTORIES_MAX = 12;
const FILES_MAX = 80;
const WATCHED_MAX = 12;
/** A larger directory holds data, and listing it would take long. */
const DIRECTORY_BYTES_MAX: number = 16 * 1024;
const NOT_DEPLOYED = /^(?:[._].*|node_modules|vendor|venv|data|db|state|var|cache|tmp|run|logs?|uploads|spool|sessions|queue)$/;
const OF_SETTINGS = /conf|etc|settings/;
/** A process reads these at its start. */
const CODE = /\.(?:[cm]?js|ts|py|rb|pl|sh|jar|class|env)$/;
const SETTINGS = /\.(?:conf|cfg|cnf|ini|toml|properties|acl|map|php|lua|sql|j2|tmpl)$/;
/** These may be settings, or what the program itself writes. */
const MAYBE_DATA = /\.(?:json|ya?ml|xml|html)$/;

export interface EditScope {
  readonly view: SubjectView;
  readonly mounts: readonly Mount[];
  /** How far the times of files are ahead of stamps. */
  readonly skewMs: number;
}

interface KnownFiles {
  /** What its settings include, and what it writes itself. */
  readonly included: readonly string[];
  readonly written: readonly string[];
  /** False for a file in its folder that is another program's. */
  readonly uses: (path: string) => boolean;
}

/** A file that was unpacked or copied into place may have kept an old modification time. */
async function writtenAt(path: string, mounts: readonly Mount[]): Promise<number> {
  const stats = await onMountOf(path, mounts, fs.promises.stat);
  return stats?.isFile() ? Math.max(stats.mtimeMs, stats.birthtimeMs) : 0;
}

/** The directory of a database is not its own. */
async function filesBeside({ view: { managed }, mounts }: EditScope): Promise<readonly string[]> {
  const { cwd } = managed.instance;
  const directories = cwd === '/' || managed.component.replication !== undefined ? [] : [cwd];
  const files: string[] = [];
  for (const directory of directories) {
    const names = await onMountOf(directory, mounts, async (at) => {
      const stats = await (directory === cwd ? fs.promises.stat(at) : fs.promises.lstat(at));
      return stats.isDirectory() && stats.size <= DIRECTORY_BYTES_MAX ? fs.promises.readdir(at) : [];
    });
    for (const name of (names ?? []).toSorted((a, b) => Number(OF_SETTINGS.test(b)) - Number(OF_SETTINGS.test(a)))) {
      if (/\.\w\w+$/.test(name)) files.push(join(directory, name));
      else if (directories.length < DIRECTORIES_MAX && !NOT_DEPLOYED.test(name)) directories.push(join(directory, name));
    }
  }
  return files.filter((path) => !basename(path).startsWith('reknit.'));
}

export class EditedFiles {
  /** The first write to each file that was seen while the program was well. One that is written again holds its data. */
  readonly #firstWrites: Map<string, number> = new Map();
  #watched: readonly string[] = [];
  #listedFor: number | undefined;

  /** It lists the directories once for each process. @param since the start of that process */
  async survey(since: number, scope: EditScope): Promise<void> {
    if (this.#listedFor !== since) {
      this.#listedFor = since;
      const all = [...declaredPaths(scope.view.managed), ...(await filesBeside(scope))];
      this.#watched = all.filter((path) => MAYBE_DATA.test(path)).slice(0, WATCHED_MAX);
      for (const path of this.#firstWrites.keys()) if (!this.#watched.includes(path)) this.#firstWrites.delete(path);
    }
    for (const path of this.#watched.filter((each) => !this.#firstWrites.has(each))) {
      const at = await writtenAt(path, scope.mounts);
      if (at - scope.skewMs > since) this.#firstWrites.set(path, at);
    }
  }

  async find(scope: EditScope, known: KnownFiles): Promise<readonly Edit[]> {
    const { managed } = scope.view;
    const { cwd, command, envFiles = [] } = managed.instance;
    const atStart = [...envFiles, resolve(cwd, command)];
    const certain = [...managed.component.config, ...atStart];
    const beside = (await filesBeside(scope)).filter((path) => [CODE, SETTINGS, MAYBE_DATA].some((kind) => kind.test(path)));
    const guessed = [...declaredPaths(managed), ...known.included, ...beside.filter(known.uses)].filter(
      (path) => !known.written.includes(path),
    );
    const settings = guessed.filter((path) => SETTINGS.test(path) || this.#watched.includes(path));
    const files = [...new Set([...certain, ...settings, ...guessed.filter((path) => CODE.test(path))])].slice(0, FILES_MAX);
    const edits = files.map(async (path): Promise<readonly Edit[]> => {
      const at = await writtenAt(path, scope.mounts);
      if (at === 0 || (!certain.includes(path) && (this.#firstWrites.get(path) ?? at) !== at)) return [];
      const isLive = !(atStart.includes(path) || CODE.test(path));
      return [{ path, at: at - scope.skewMs, isLive }];
    });
    return (await Promise.all(edits)).flat();
  }
}
