// A program that was written against any release must keep compiling. golden/released-exports.json lists what they exported, so
// that a checkout without history is checked too. UPDATE_GOLDEN=1 writes it from the commits in support/releases.ts.
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { exportedNames } from './support/exported-names.js';
import { RELEASES } from './support/releases.js';

type Names = Record<string, string[]>;

const GOLDEN = 'tests/golden/released-exports.json';
const COMMITS = Object.values(RELEASES);

const root = join(import.meta.dirname, '..');
const read = (path: string): string => readFileSync(join(root, path), 'utf8');
const git = (...words: string[]): string => execFileSync('git', words, { cwd: root, encoding: 'utf8' });

function writeGolden(): void {
  const all: Names = { commits: COMMITS };
  for (const commit of COMMITS)
    for (const folder of git('ls-tree', '-d', '--name-only', commit, 'packages/').trim().split('\n'))
      for (const [entry, names] of Object.entries(exportedNames(folder, (path) => git('show', `${commit}:${path}`))))
        all[entry] = [...new Set([...(all[entry] ?? []), ...names])].sort();
  const lines = Object.entries(all).map(([entry, names]) => `  "${entry}": ${JSON.stringify(names)}`);
  writeFileSync(join(root, GOLDEN), `{\n${lines.join(',\n')}\n}\n`);
}

if (process.env.UPDATE_GOLDEN !== undefined) writeGolden();
const { commits, ...released }: Names = JSON.parse(read(GOLDEN));
const current = Object.assign({}, ...readdirSync(join(root, 'packages')).map((name) => exportedNames(`packages/${name}`, read)));

test('the list covers every release (else: UPDATE_GOLDEN=1)', () => {
  expect(commits).toEqual(COMMITS);
});

test.each(Object.entries(released))('%s still exports every released name', (entry, names) => {
  expect(names.filter((name) => !current[entry]?.includes(name))).toEqual([]);
});
