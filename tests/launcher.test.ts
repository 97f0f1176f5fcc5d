import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { digestSources, isCheckout, isStale, withLock } from '../packages/cli/bin/build-if-stale.mjs';
import { scratchDirectory } from './support/scratch.js';

let root: string;
const write = (path: string, text: string): void => {
  mkdirSync(join(root, path, '..'), { recursive: true });
  writeFileSync(join(root, path), text);
};

const writePackage = (): void => {
  write('packages/next/tsconfig.json', '{}');
  write('packages/next/src/index.ts', '');
};

beforeEach(() => {
  root = scratchDirectory();
  write('tsconfig.base.json', '{}');
  write('packages/base/tsconfig.json', '{}');
  write('packages/base/src/index.ts', 'export {};');
  write('packages/base/dist/index.js', '');
  write('dist/.built', digestSources(root));
});

test('an unchanged checkout is not built again', () => {
  expect(isCheckout(root)).toBe(true);
  expect(isStale(root)).toBe(false);
});

test('an installed package without sources is no checkout', () => {
  rmSync(join(root, 'packages/base/src'), { recursive: true });
  expect(isCheckout(root)).toBe(false);
});

test.each([
  ['a changed source', () => write('packages/base/src/index.ts', 'export const a = 1;')],
  ['a source restored to an older time', () => utimesSync(join(root, 'packages/base/src/index.ts'), 1, 1)],
  ['a new source', () => write('packages/base/src/deep/new.ts', '')],
  ['a new view of a page', () => write('packages/base/src/view.tsx', '')],
  ['a new style sheet', () => write('packages/base/src/style.css', '')],
  ['a deleted source', () => rmSync(join(root, 'packages/base/src/index.ts'))],
  ['a removed build', () => rmSync(join(root, 'packages/base/dist'), { recursive: true })],
  ['a new package', writePackage],
  ['a changed setting of the compiler', () => write('tsconfig.base.json', '{ }')],
])('%s makes the build stale', (_what, change) => {
  change();
  expect(isStale(root)).toBe(true);
});

test('the lock of a dead launcher is taken over', async () => {
  const child = spawn(process.execPath, ['-e', '']);
  await once(child, 'exit');
  symlinkSync(String(child.pid), join(root, 'dist/.build-lock'));
  expect(withLock(join(root, 'dist'), () => 'done')).toBe('done');
  expect(readdirSync(join(root, 'dist'))).toEqual(['.built']);
});

test('launchers that come while another one ends never build at the same time, and none fails', async () => {
  const module = new URL('../packages/cli/bin/build-if-stale.mjs', import.meta.url).href;
  const script = `
    import { appendFileSync } from 'node:fs';
    import { withLock } from '${module}';
    const note = (text) => appendFileSync('${root}/notes', text);
    for (let round = 0; round < 500; round++) withLock('${root}/dist', () => { note('<'); note('>'); });`;
  const children = [1, 2, 3].map(() => spawn(process.execPath, ['--input-type=module', '-e', script], { stdio: 'inherit' }));
  const exits = await Promise.all(children.map((child) => once(child, 'exit')));
  expect(exits).toEqual(children.map(() => [0, null]));
  expect(readFileSync(join(root, 'notes'), 'utf8')).toBe('<>'.repeat(1500));
});

test('an older Node.js is refused in one sentence', () => {
  const older = `data:text/javascript,Object.defineProperty(process.versions, 'node', { value: '24.1.0' })`;
  const launcher = join(import.meta.dirname, '../packages/cli/bin/reknit.mjs');
  expect(spawnSync(process.execPath, ['--import', older, launcher, '--version'], { encoding: 'utf8' })).toMatchObject({
    status: 1,
    stdout: '',
    stderr: expect.stringMatching(/^reknit: this is Node\.js 24\.1\.0, and Reknit needs 26 or newer; .*\n$/),
  });
});
