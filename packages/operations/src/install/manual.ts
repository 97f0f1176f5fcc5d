// Copies the manual into a standalone folder. scripts/build-tarball.mjs uses it too.
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { Standalone } from './standalone.js';

const RELATIVE_LINK = /(?<=\]\()(?![a-z]+:)[^)#\s]+/g;

/**
 * Adds `docs` and the files that its links lead to. Other folders are not copied whole, because an example that was run has data
 * and keys in it.
 */
export function addManual({ root, home }: Pick<Standalone, 'root' | 'home'>): void {
  // A set's iterator also visits what is added meanwhile.
  const paths = new Set(['docs']);
  for (const path of paths) {
    const source = join(root, path);
    if (path.startsWith('..') || !existsSync(source)) continue;
    const isFolder = statSync(source).isDirectory();
    if (isFolder) mkdirSync(join(home, path), { recursive: true });
    else cpSync(source, join(home, path));
    for (const next of isFolder ? pagesIn(source, path) : linksOf(source)) paths.add(join(path, next));
  }
}

const pagesIn = (folder: string, path: string): readonly string[] =>
  path.startsWith('docs') ? readdirSync(folder) : ['README.md'];

function linksOf(file: string): readonly string[] {
  if (!file.endsWith('.md')) return [];
  return (readFileSync(file, 'utf8').match(RELATIVE_LINK) ?? []).map((link) => join('..', link));
}
