import { describe, expect, test } from 'vitest';
import { affectedTests } from '../scripts/testing/affected.mjs';
import { CORE } from '../scripts/testing/core.mjs';
import { limitTests, nearestTests } from '../scripts/testing/nearest.mjs';
import { findTestFiles } from '../scripts/testing/test-files.mjs';

const [LOG, SHOP, COMMAND] = ['packages/log/test/log.test.ts', 'packages/shop/test/shop.test.ts', 'tests/e2e/command.test.ts'];
const SCAN = 'tests/scan.test.ts';
const TREE: Readonly<Record<string, string>> = {
  'vitest.config.ts': `setupFiles: ['tests/support/setup.ts']`,
  'packages/log/package.json': JSON.stringify({ name: '@acme/log', exports: { '.': { source: './src/index.ts' } } }),
  'packages/log/src/index.ts': `export * from './frame.js'; new URL('sync-thread.js', import.meta.url);`,
  'packages/shop/src/cart.ts': `import type { Frame } from '@acme/log';`,
  'packages/shop/src/main.ts': `await import('@acme/log'); import './cart.js';`,
  [LOG]: `import '../src/frame.js';`,
  [SHOP]: `import '../src/cart.js';`,
  [COMMAND]: `spawn('../../packages/shop/dist/main.js'); copy('examples/blog');`,
  [SCAN]: '',
};

test.each([
  ['packages/log/src/frame.ts', [LOG, COMMAND]],
  ['packages/log/src/sync-thread.ts', [COMMAND]],
  ['packages/shop/src/cart.ts', [SHOP, COMMAND]],
  ['packages/log/test/golden/first.txt', [LOG]],
  ['examples/blog/reknit.yaml', [COMMAND]],
  [SHOP, [SHOP]],
  ['docs/page.md', []],
  ['tests/support/setup.ts', [LOG, SHOP, COMMAND]],
  ['package-lock.json', [LOG, SHOP, COMMAND]],
])('a change of %s affects %j, and the tests that read the whole tree', (path, tests) => {
  expect(affectedTests({ changed: [path], files: Object.keys(TREE), read: (file) => TREE[file] })).toEqual([...tests, SCAN]);
});

describe('the slow tests near a change', () => {
  const [BACKUP, PROBES] = ['tests/peers/postgres-backup.test.ts', 'tests/peers/postgres-probes.test.ts'];
  const [STOP, COPIES] = [
    'packages/drivers/postgres/test/slow/stop.test.ts',
    'packages/drivers/postgres/test/slow/copies.test.ts',
  ];
  const [SEEDS, STORE] = ['packages/simulator/test/slow/seeds.test.ts', 'packages/store/store/test/slow/backup.test.ts'];
  const tree: Readonly<Record<string, string>> = {
    'packages/simulator/package.json': JSON.stringify({ dependencies: { '@reknit/store': '*' } }),
    [STOP]: '',
    [COPIES]: 'takes a backup of postgres',
    [SEEDS]: '',
    [STORE]: '',
    [PROBES]: `import '../support/servers.js';`,
    [BACKUP]: '',
  };
  const files = Object.keys(tree);
  const nearest = (...changed: string[]): string[] =>
    nearestTests({ tests: files.slice(1), changed, files, read: (file) => tree[file] });

  test.each([
    ['packages/drivers/postgres/src/backups/restore.ts', [COPIES, STOP, BACKUP, PROBES]],
    ['packages/store/store/src/index.ts', [SEEDS, STORE]],
    ['tests/support/servers.ts', [PROBES]],
    ['docs/backup.md', []],
    ['tests/e2e/deleted.test.ts', []],
  ])('of %s are %j', (path, tests) => {
    expect(nearest(path)).toEqual(tests);
  });

  test('begin with the changed tests, and each kind has its own limit', () => {
    const tests = nearest('packages/drivers/postgres/src/backup.ts', STORE, PROBES);
    expect(limitTests(tests, { inPackages: 2, spanning: 1 })).toEqual([STORE, COPIES, PROBES]);
  });
});

test('every file of the core exists', () => {
  expect(findTestFiles()).toEqual(expect.arrayContaining(CORE));
});
