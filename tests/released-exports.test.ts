// A program that was written against the released version must keep compiling. golden/released-exports.json lists what it exported.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { exportedNames } from './support/exported-names.js';

const root = join(import.meta.dirname, '..');
const read = (path: string): string => readFileSync(join(root, path), 'utf8');
const released: Record<string, string[]> = JSON.parse(read('tests/golden/released-exports.json'));
const current = Object.assign({}, ...readdirSync(join(root, 'packages')).map((name) => exportedNames(`packages/${name}`, read)));

test.each(Object.entries(released))('%s still exports every name of the release', (entry, names) => {
  expect(names.filter((name) => !current[entry]?.includes(name))).toEqual([]);
});
