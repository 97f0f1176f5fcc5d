import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { MUTANTS } from './mutation/index.js';
import { scratchDirectory } from './support/scratch.js';

const BIOME = fileURLToPath(new URL('../node_modules/@biomejs/biome/bin/biome', import.meta.url));

const read = (file: string): string => readFileSync(new URL(`../${file}`, import.meta.url), 'utf8');

test('every mutant has a name of its own', () => {
  expect(new Set(MUTANTS.map(({ name }) => name)).size).toBe(MUTANTS.length);
});

test.each(MUTANTS.flatMap(({ name, edits }) => edits.map((edit) => [name, edit] as const)))(
  'an edit of %s fits its source in one place',
  (_name, { file, find }) => {
    expect(read(file).split(find)).toHaveLength(2);
  },
);

// Such a mutant would be found by its ReferenceError, and prove nothing about the checker.
test('no mutant uses a name that its source does not declare', () => {
  const cwd = scratchDirectory();
  for (const { name, edits } of MUTANTS)
    for (const file of new Set(edits.map((edit) => edit.file))) {
      const own = edits.filter((edit) => edit.file === file);
      const source = own.reduce((text, { find, replace }) => text.replace(find, () => replace), read(file));
      writeFileSync(join(cwd, `${name}-${basename(file)}`), source);
    }
  const words = [BIOME, 'lint', '--only=correctness/noUndeclaredVariables', '--colors=off'];
  const { status, stdout, stderr } = spawnSync(process.execPath, words, { cwd, encoding: 'utf8' });
  expect(status, stdout + stderr).toBe(0);
});
