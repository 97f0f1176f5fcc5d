import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { packageFolders } from '../../packages/cli/bin/package-folders.mjs';
import { deadLinksOf } from '../support/links.js';
import { allPages, isPointer, root } from './snippets.js';

const rootPages = readdirSync(root).filter((name) => name.endsWith('.md'));
const documents = readdirSync(join(root, 'docs'), { recursive: true, encoding: 'utf8' })
  .filter((name) => name.endsWith('.md'))
  .map((name) => join('docs', name));
const pagesBesideCode = packageFolders(root).flatMap((home) =>
  readdirSync(join(root, home, 'src'), { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.md'))
    .map((file) => join(home, 'src', file)),
);
const pages = [...new Set([...rootPages, ...documents, ...pagesBesideCode, ...allPages()])];

const read = (page: string): string => readFileSync(join(root, page), 'utf8');
const linksOf = (page: string): readonly string[] =>
  [...read(page).matchAll(/\]\(([^)#\s]+)(?:#[^)]*)?\)/g)].map((found) => found[1]!).filter((target) => !/^[a-z]+:/.test(target));

test.each(pages)('the links of %s lead somewhere', (page) => {
  expect(deadLinksOf(join(root, page))).toEqual([]);
});

test.each(['', 'reference', 'contributing'])('the index of the manual names every page of docs/%s', (folder) => {
  const linked = ['README.md', ...linksOf('docs/README.md')];
  const present = readdirSync(join(root, 'docs', folder))
    .map((name) => join(folder, name))
    .filter((page) => page.endsWith('.md') && !isPointer(join('docs', page)));
  expect(present.filter((page) => !linked.includes(page))).toEqual([]);
});

test('no page links to a pointer', () => {
  const targets = new Set(pages.flatMap((page) => linksOf(page).map((link) => join(page, '..', link))));
  expect(documents.filter((page) => targets.has(page) && isPointer(page))).toEqual([]);
});

test('the index of the decisions names every decision', () => {
  const all = readdirSync(join(root, 'docs/contributing/adr')).filter((name) => /^\d{4}-/.test(name));
  expect(linksOf('docs/contributing/adr/README.md').toSorted()).toEqual(all.sort());
});
