// Finds the slow tests of what has changed, by their place, their name and their imports. Nearly every slow test starts the whole
// product, so `affectedTests` would choose them all.
import { PACKAGE_FOLDER } from '../../packages/cli/bin/package-folders.mjs';
import { usersByPath } from './affected.mjs';
import { isTest } from './test-files.mjs';

const CODE = /\.(tsx?|[mc]?js)$/;
/** These say where a file is, and not what it is about. */
const PLACES = new Set([
  'packages',
  'src',
  'test',
  'tests',
  'slow',
  'e2e',
  'release',
  'long',
  'alone',
  'support',
  'scenarios',
  'index',
]);

const packageOf = (path) => (path.startsWith('bench/') ? 'bench' : PACKAGE_FOLDER.exec(path)?.[0].split('/').at(-1));
const wordsOf = (text) => (text.match(/[a-z0-9]+/g) ?? []).map((word) => word.replace(/ies$/, 'y').replace(/s$/, ''));

/** Returns the words of each folder's name and of the file's. */
const namesOf = (path) =>
  path
    .replace(/\..*$/, '')
    .split('/')
    .filter((name) => !PLACES.has(name))
    .map((name) => new Set(wordsOf(name)))
    .filter(({ size }) => size > 0);

function describeTest(test, read) {
  const home = packageOf(test);
  const words = new Set(namesOf(test).flatMap((name) => [...name]));
  const folder = PACKAGE_FOLDER.exec(test)?.[0];
  const used = (folder && read(`${folder}/package.json`)?.match(/(?<="@reknit\/)[\w-]+/g)) ?? [];
  // The simulator's tests are also named after the packages that it runs.
  const subjects = home === 'simulator' ? used : [];
  return {
    test,
    // In a group, the tests of a package also cover those below it.
    homes: home && [home, ...(/^packages\/[^/]+$/.test(folder) ? subjects : used)],
    named: words.union(new Set(subjects.flatMap(wordsOf))),
    mentioned: new Set(wordsOf(read(test))),
  };
}

/**
 * A test is near a changed file if it imports that file, is in its package, or is named after it or one of its folders:
 * tests/peers/postgres-backup.test.ts is near packages/drivers/postgres/src/backup/restore.ts by two names.
 * @param tests the files to choose from
 * @param changed the changed files; the first ones win a tie
 * @returns the changed tests, and then the near ones, the nearest first
 */
export function nearestTests({ tests, changed, files, read }) {
  const users = usersByPath({ files, read });
  const candidates = tests.map((test) => describeTest(test, read));
  const sources = [...new Set(changed)].filter((path) => CODE.test(path) && !isTest(path));
  const pairs = sources.flatMap((path) => {
    const [names, home] = [namesOf(path), packageOf(path)];
    const countIn = (words) => names.filter((name) => name.isSubsetOf(words)).length;
    return candidates.flatMap(({ test, homes, named, mentioned }) => {
      // The name of a test in another package means something else.
      const shared = (homes?.includes(home) ?? true) ? countIn(named) : 0;
      const nearness = shared + Number(users.get(path)?.has(test) ?? false);
      return nearness > 0 ? [{ test, nearness, mentions: countIn(mentioned) }] : [];
    });
  });
  pairs.sort((left, right) => right.nearness - left.nearness || right.mentions - left.mentions);
  return [...new Set([...changed.filter((path) => tests.includes(path)), ...pairs.map(({ test }) => test)])];
}

/** Keeps the first tests of each kind. One that spans packages takes about three times as long as one inside a package. */
export function limitTests(tests, { inPackages, spanning }) {
  const { true: inside = [], false: outside = [] } = Object.groupBy(tests, (test) => packageOf(test) !== undefined);
  return [...inside.slice(0, inPackages), ...outside.slice(0, spanning)];
}
