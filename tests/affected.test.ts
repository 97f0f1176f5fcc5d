import { expect, test } from 'vitest';
import { affectedTests } from '../scripts/testing/affected.mjs';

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
