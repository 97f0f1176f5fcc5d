// Finds the files on which the result of a test depends: those of the product, which count for every test, and the test's own.
import { dependentTests, readsWholeTree } from './affected.mjs';
import { isTest } from './test-files.mjs';

const PRODUCT = [
  /^packages\/[^/]+\/(?!test\/|bench\/)(?!.*\.md$)/,
  /^(package(-lock)?|tsconfig(\.base)?)\.json$/,
  /^scripts\/(package\/|pack\.mjs|build-)/,
  /^(containers\/|Containerfile$)/,
];

/** These decide when a test runs, and not what it finds. */
const SCHEDULING = /^(tests\/weights\.json|tests\/support\/longest-first\.ts|scripts\/testing\/(budget|proofs|weights)\.mjs)$/;

const isProduct = (path) => PRODUCT.some((pattern) => pattern.test(path));

/** @returns `own` has each test with the helpers, fixtures and documents that it uses */
export function findInputs({ files, read }) {
  // A page that a message of the product names is no input of the tests.
  const testsOf = dependentTests({ files, read: (path) => (isProduct(path) && !path.endsWith('.json') ? '' : read(path)) });
  const own = new Map(files.filter(isTest).map((test) => [test, [test]]));
  const scanning = [...own.keys()].filter(readsWholeTree);
  for (const path of files.filter((file) => !isProduct(file) && !isTest(file))) {
    const users = SCHEDULING.test(path) ? [] : testsOf([path]);
    // The helpers of tests are not what the scanning tests are about.
    const readers = /(^|\/)tests?\/.*\.(tsx?|[mc]js)$/.test(path) ? [] : scanning;
    for (const test of new Set([...users, ...readers])) own.get(test).push(path);
  }
  return { product: files.filter(isProduct), own };
}
