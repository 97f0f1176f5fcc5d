// Finds the project that the current directory belongs to, and the data directories that are connected with it.
import { existsSync, realpathSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { orElse, textOf } from '../../common/files.js';
import { readFailedStarts, readStarts, type Start } from './last-up.js';

export const DATA_DEFAULT = '.reknit';

const FILE_NAMES: readonly string[] = ['reknit.yaml', 'reknit.yml'];

export interface Project {
  readonly folder: string;
  /** Its reknit.yaml, and the files of other names in it that `up` was given. */
  readonly files: readonly string[];
  /** The `data:` of its reknit.yaml, and its `.reknit`. */
  readonly ownDirectories: readonly string[];
  /** What was started from the folder, the newest first. */
  readonly starts: readonly Start[];
  /** Its last `up`, if that has started nothing. */
  readonly failedStart: Start | undefined;
}

export const real = (path: string): string => orElse(() => realpathSync(path), resolve(path));

/** The file is not read as a whole, because that loads its drivers, and it may have mistakes. */
export const dataNamedIn = (file: string): string | undefined => /^data: +(["']?)(.+?)\1\s*(?: #.*)?$/m.exec(textOf(file))?.[2];

/** A folder above the current one counts only if it has a file, so a trial in the home directory does not claim all below it. */
export function currentProject(): Project {
  const [starts, failed] = [readStarts(), readFailedStarts()];
  const here = projectIn(process.cwd(), starts, failed);
  let nearest = here;
  while (!isUsed(nearest) && dirname(nearest.folder) !== nearest.folder)
    nearest = projectIn(dirname(nearest.folder), starts, failed);
  return nearest.files.length > 0 ? nearest : here;
}

const isUsed = ({ folder, files, starts, failedStart }: Project): boolean =>
  files.length + starts.length > 0 || failedStart !== undefined || existsSync(join(folder, DATA_DEFAULT));

function projectIn(folder: string, starts: readonly Start[], failed: readonly Start[]): Project {
  const hasItsFile = (start: Start): start is Start & { readonly file: string } =>
    typeof start.file === 'string' && real(dirname(start.file)) === folder;
  const usual = FILE_NAMES.map((name) => join(folder, name));
  const given = [...starts, ...failed].filter(hasItsFile).map(({ file }) => file);
  return {
    folder,
    files: [...usual, ...given].filter((file) => existsSync(file)).map(real),
    ownDirectories: [...usual.flatMap((file) => dataNamedIn(file) ?? []), DATA_DEFAULT].map((each) =>
      real(resolve(folder, each)),
    ),
    starts: starts.filter((start) => start.folder === folder),
    failedStart: failed.find((start) => start.folder === folder || hasItsFile(start)),
  };
}
