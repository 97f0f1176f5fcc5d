// A program that follows the manual of the last release must keep compiling. golden/released-exports.json lists the exported names
// that this manual shows, so that a checkout without history is checked too. UPDATE_GOLDEN=1 writes it.
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { exportedNames } from './support/exported-names.js';
import { LAST_RELEASE } from './support/releases.js';

const GOLDEN = 'tests/golden/released-exports.json';
const PACKAGE = 'packages/cli';
const MANUAL = ['README.md', 'docs', 'examples', 'packages/client/README.md', 'packages/hashring/README.md'];

const root = join(import.meta.dirname, '..');
const read = (path: string): string => readFileSync(join(root, path), 'utf8');
const git = (...args: string[]): string => execFileSync('git', args, { cwd: root, encoding: 'utf8', maxBuffer: 2 ** 26 });

function writeGolden(): void {
  const words = new Set(git('grep', '-I', '-h', '', LAST_RELEASE, '--', ...MANUAL).match(/\w+/g));
  const exported = exportedNames(PACKAGE, (path) => git('show', `${LAST_RELEASE}:${path}`));
  const shown = Object.entries(exported).map(([entry, names]) => [entry, names.filter((name) => words.has(name))]);
  const all = { commit: LAST_RELEASE, ...Object.fromEntries(shown) };
  const lines = Object.entries(all).map(([entry, names]) => `  "${entry}": ${JSON.stringify(names)}`);
  writeFileSync(join(root, GOLDEN), `{\n${lines.join(',\n')}\n}\n`);
}

if (process.env.UPDATE_GOLDEN !== undefined) writeGolden();
const { commit, ...released }: Record<string, string[]> = JSON.parse(read(GOLDEN));
const current = exportedNames(PACKAGE, read);

test('the list is that of the last release (else: UPDATE_GOLDEN=1)', () => {
  expect(commit).toEqual(LAST_RELEASE);
});

test.each(Object.entries(released))('%s still exports every name that the manual showed', (entry, names) => {
  expect(names.filter((name) => !current[entry]?.includes(name))).toEqual([]);
});
