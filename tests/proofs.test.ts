// The table in scripts/testing/proofs.mjs, and what `npm run test:affected` makes of it.
import { existsSync, readdirSync } from 'node:fs';
import { dirname } from 'node:path';
import { expect, test } from 'vitest';
import { nearestTests } from '../scripts/testing/affected.mjs';
import { PROOF_MAX } from '../scripts/testing/budget.mjs';
import { PROOFS, proofsOf, provenFolderOf } from '../scripts/testing/proofs.mjs';
import { findTestFiles } from '../scripts/testing/test-files.mjs';
import { tierOf } from '../scripts/testing/tiers.mjs';
import { readWeights, weightOfAll } from '../scripts/testing/weights.mjs';

const inRoot = (path: string): URL => new URL(`../${path}`, import.meta.url);
const FAILOVER = 'packages/simulator/test/slow/failover/failover.test.ts';
const ELIGIBILITY = 'packages/recovery/src/databases/replication/eligibility.ts';

test('every source folder has proofs', () => {
  const roots = ['bench/src', ...readdirSync(inRoot('packages')).map((name) => `packages/${name}/src`)];
  const sources = roots
    .filter((root) => existsSync(inRoot(root)))
    .flatMap((root) => readdirSync(inRoot(root), { recursive: true }).map((path) => `${root}/${path}`))
    .filter((path) => /\.tsx?$/.test(path));
  expect(sources.length).toBeGreaterThan(1000);
  expect([...new Set(sources.filter((path) => provenFolderOf(path) === undefined).map(dirname))]).toEqual([]);
});

test('every row names a folder that exists, and files of the gate', () => {
  const ofGate = findTestFiles().filter((path) => tierOf(path) === 'gate');
  expect([...PROOFS.keys()].filter((folder) => !existsSync(inRoot(folder)))).toEqual([]);
  expect([...PROOFS.values()].flat().filter((path) => !ofGate.includes(path))).toEqual([]);
});

test('the proofs of each folder are within their cap', () => {
  const weights = readWeights();
  expect([...PROOFS].filter(([, paths]) => weightOfAll(paths, weights) > PROOF_MAX)).toEqual([]);
});

test('a file is proved by the row of the nearest folder above it', () => {
  expect(proofsOf([ELIGIBILITY])).toContain(FAILOVER);
  expect(provenFolderOf('packages/wal/src/format/frame.ts')).toBe('packages/wal/src');
  expect(provenFolderOf('packages/drivers/src/redis/backup/driver.ts')).toBe('packages/drivers/src/redis/backup');
  expect(proofsOf(['README.md', 'packages/wal/README.md'])).toEqual([]);
});

test('by default a change runs the quick tests that it affects, its proofs and the changed tests, but no other slow file', () => {
  const [quick, edited] = ['packages/recovery/test/near.test.ts', 'tests/e2e/edited.test.ts'];
  const tree: Readonly<Record<string, string>> = {
    [quick]: `import '${ELIGIBILITY}';`,
    [FAILOVER]: '',
    [edited]: '',
    'packages/wal/test/far.test.ts': '',
    'tests/e2e/affected.test.ts': `import '${ELIGIBILITY}';`,
  };
  const changed = [ELIGIBILITY, edited, 'tests/e2e/deleted.test.ts'];
  expect(nearestTests({ changed, files: Object.keys(tree), read: (file) => tree[file] })).toEqual([quick, FAILOVER, edited]);
});
