// A program that was written against the package of the last release must keep compiling. golden/released-exports.json lists what that
// exported, so that a checkout without history is checked too. UPDATE_GOLDEN=1 writes it. The names of `@reknit/*` are free to change.
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { exportedNames } from './support/exported-names.js';
import { LAST_RELEASE } from './support/releases.js';

const GOLDEN = 'tests/golden/released-exports.json';
const PACKAGE = 'packages/cli';

const root = join(import.meta.dirname, '..');
const read = (path: string): string => readFileSync(join(root, path), 'utf8');
const readReleased = (path: string): string =>
  execFileSync('git', ['show', `${LAST_RELEASE}:${path}`], { cwd: root, encoding: 'utf8' });

function writeGolden(): void {
  const all = { commit: LAST_RELEASE, ...exportedNames(PACKAGE, readReleased) };
  const lines = Object.entries(all).map(([entry, names]) => `  "${entry}": ${JSON.stringify(names)}`);
  writeFileSync(join(root, GOLDEN), `{\n${lines.join(',\n')}\n}\n`);
}

if (process.env.UPDATE_GOLDEN !== undefined) writeGolden();
const { commit, ...released }: Record<string, string[]> = JSON.parse(read(GOLDEN));
const current = exportedNames(PACKAGE, read);

test('the list is that of the last release (else: UPDATE_GOLDEN=1)', () => {
  expect(commit).toEqual(LAST_RELEASE);
});

test.each(Object.entries(released))('%s still exports every released name', (entry, names) => {
  expect(names.filter((name) => !current[entry]?.includes(name))).toEqual([]);
});
