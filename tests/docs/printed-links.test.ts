// Messages, help, schemas and alert rules name pages of the manual, and outlive their version in logs, incidents and users' own
// files. golden/released-links.json lists the pages that the last release names, so that a checkout without history is checked too.
// UPDATE_GOLDEN=1 writes it from the commit in support/releases.ts.
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { isReachable } from '../support/links.js';
import { LAST_RELEASE } from '../support/releases.js';
import { isPointer, root } from './snippets.js';

const GOLDEN = join(root, 'tests/golden/released-links.json');
const SHIPPED = ['packages/*/src/*', 'packages/cli/deploy', 'packages/cli/schemas', 'containers', ':!*.md'];
const SOURCE_COMMENT = /^\s*(\/\/|\/?\*).*$/gm;

/** Without a commit, it searches the working tree. */
function linksPrintedBy(...commits: readonly string[]): readonly string[] {
  const lines = execFileSync('git', ['grep', '-hI', 'docs/', ...commits, '--', ...SHIPPED], { cwd: root, encoding: 'utf8' });
  return [...new Set(lines.replace(SOURCE_COMMENT, '').match(/\bdocs\/[\w/-]+\.md(#[\w-]+)?/g))].sort();
}

const deadOf = (links: readonly string[]): readonly string[] =>
  links.filter((link) => {
    const [path, anchor] = link.split('#');
    return !isReachable(join(root, path!), anchor);
  });
const pageOf = (link: string): string => link.replace(/#.*/, '');

if (process.env.UPDATE_GOLDEN === '1') writeFileSync(GOLDEN, `${JSON.stringify(linksPrintedBy(LAST_RELEASE), undefined, 2)}\n`);
const released: readonly string[] = JSON.parse(readFileSync(GOLDEN, 'utf8'));

test('every page that the last release names exists (else: leave a pointer like docs/reference/older-versions.md)', () => {
  expect(deadOf(released)).toEqual([]);
});

test('a pointer stands only at a path that the last release names', () => {
  const pointers = readdirSync(join(root, 'docs'), { recursive: true, encoding: 'utf8' })
    .map((name) => join('docs', name))
    .filter((page) => page.endsWith('.md') && isPointer(page));
  expect(released.map(pageOf)).toEqual(expect.arrayContaining(pointers));
});

test('this version names only pages that exist, and no pointer', () => {
  const links = linksPrintedBy();
  expect(deadOf(links)).toEqual([]);
  expect(links.map(pageOf).filter(isPointer)).toEqual([]);
});
