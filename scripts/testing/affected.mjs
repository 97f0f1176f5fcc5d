// Finds the test files that a change can affect. A file depends on every module or file that it names in a string, so the graph
// includes the scripts, threads and commands that tests start.

import { posix } from 'node:path';
import { PACKAGE_FOLDER } from '../../packages/cli/bin/package-folders.mjs';
import { isTest } from './test-files.mjs';

const { basename, dirname, join } = posix;

const CODE = /\.(tsx?|[mc]?js)$/;
const SETTINGS = /(^|\/)(package(-lock)?|tsconfig(\.base)?)\.json$/;
const CONFIG = 'vitest.config.ts';
/** These read the whole tree instead of importing it. */
const SCANNING = /^tests\/([^/]+|docs\/.+)\.test\.ts$/;
/** The pages are bundled for browsers, and no test imports them. */
const PAGE = /^packages\/(dashboard|lab)\/src\//;
const BROWSER = 'tests/support/browser.ts';

/** The sources of names such as `@reknit/runtime/node`. */
function entryPoints(files, read) {
  const manifests = files.filter((file) => file === `${PACKAGE_FOLDER.exec(file)}/package.json`);
  return new Map(
    manifests.flatMap((file) => {
      const { name, exports = {} } = JSON.parse(read(file));
      return Object.entries(exports).map(([entry, { source = '' }]) => [name + entry.slice(1), join(dirname(file), source)]);
    }),
  );
}

function sourcesOf(path) {
  const stem = path.replace('/dist/', '/src/').replace(/\.js$/, '');
  return [path, `${stem}.ts`, `${stem}.tsx`];
}

/** Maps each path to the files that name it. */
export function usersByPath({ files, read }) {
  const entries = entryPoints(files, read);
  const users = new Map();
  const addUser = (path, file) => users.set(path, (users.get(path) ?? new Set()).add(file));
  for (const file of files.filter((each) => CODE.test(each))) {
    const text = read(file).replaceAll(/^(import|export) type \{[^}]*\} from .*/gm, '');
    for (const [, name] of text.matchAll(/['"`}]\/?([\w@-]*[./][\w./-]+)(?=['"`])/g)) {
      const paths = entries.has(name) ? [entries.get(name)] : [join(dirname(file), name), name].flatMap(sourcesOf);
      for (const path of paths) addUser(path, file);
    }
    // A computed name may mean any file of its folder.
    for (const [, folder] of text.matchAll(/`(tests\/[\w/-]+\/)\$\{/g))
      for (const path of files) if (path.startsWith(folder)) addUser(path, file);
  }
  return users;
}

/** A fixture may be read by a computed name. It then affects its package's tests, or those that mention it or its folder. */
function readersOf(path, files, read) {
  if (PAGE.test(path)) return [BROWSER];
  if (/\.tsx?$/.test(path)) return [];
  const home = PACKAGE_FOLDER.exec(path)?.[0];
  const words = [basename(path).replace(CODE, ''), /^examples\/[^/]+/.exec(path)?.[0] ?? path];
  const isReader = (file) =>
    (home !== undefined && file.startsWith(`${home}/`)) || words.some((word) => read(file).includes(word));
  return files.filter((file) => /(^|\/)tests?\//.test(file) && CODE.test(file) && isReader(file));
}

/** Returns the paths, and the files that name one of them, directly or through other files. */
function reachedFrom(paths, tree) {
  const users = usersByPath(tree);
  const reached = new Set(paths);
  for (const path of reached) if (!isTest(path)) for (const user of users.get(path) ?? []) reached.add(user);
  return reached;
}

export const testsThatUse = ({ paths, ...tree }) => [...reachedFrom(paths, tree)].filter(isTest).sort();

/**
 * Returns the tests that use a changed file, and those that read the whole tree.
 * All paths are relative to the repository's root. `changed` may name deleted files.
 */
export function affectedTests({ changed, files, read }) {
  if (changed.length === 0) return [];
  const reached = reachedFrom(
    changed.flatMap((path) => [path, ...readersOf(path, files, read)]),
    { files, read },
  );
  const isAll = reached.has(CONFIG) || changed.some((path) => SETTINGS.test(path));
  return files.filter((file) => isTest(file) && (isAll || reached.has(file) || SCANNING.test(file)));
}
