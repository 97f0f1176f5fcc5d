// Finds the TypeScript blocks of the documents and compiles them all in one run of the compiler. Each block keeps its line
// numbers (blank lines stand where the prose was), so an error at line 40 of a snippet is at line 40 of its page.

import { execFile, spawnSync } from 'node:child_process';
import { existsSync, globSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { packageFolders } from '../../packages/cli/bin/package-folders.mjs';

export const root: string = join(import.meta.dirname, '../..');
/** Snippets are compiled and run here; what they leave behind stays here. Two test files may do that at once. */
export const home: string = join(root, `tmp/snippets-${process.pid}`);
const RUN_MS_MAX = 180_000;

export interface Snippet {
  /** Of the page, from the root. */
  readonly page: string;
  /** Of its first line of code, from 1. */
  readonly line: number;
  readonly code: string;
  /** 'check': marked `ts no-run`, compiled only. */
  readonly use: 'run' | 'check';
}

const markdownBelow = (folder: string): readonly string[] =>
  existsSync(join(root, folder))
    ? readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })
        .filter((file) => file.endsWith('.md'))
        .map((file) => join(folder, file))
        .sort()
    : [];

/** The pages that the package ships. */
export const manualPages = (): readonly string[] => [
  ...['README.md', 'README.zh-CN.md', 'CHANGELOG.md', 'SECURITY.md', 'packages/client/README.md', 'packages/hashring/README.md'],
  ...markdownBelow('docs'),
  ...readdirSync(join(root, 'examples'))
    .map((name) => `examples/${name}/README.md`)
    .filter((page) => existsSync(join(root, page))),
];

/** A pointer stands at the old path of a page that a release names, and only links to the new place. */
export const isPointer = (page: string): boolean => readFileSync(join(root, page), 'utf8').startsWith('# Moved\n');

export function allPages(): readonly string[] {
  const readmes = globSync(['packages/*/README.md', 'packages/*/*/README.md'], {
    cwd: root,
    exclude: ['**/test/**', '**/bench/**'],
  });
  const pages = ['README.md', 'README.zh-CN.md', 'docs/library.md', 'docs/keyspaces.md', ...readmes];
  return pages.filter((page) => existsSync(join(root, page)));
}

function snippetsOf(page: string): readonly Snippet[] {
  return extract(page, readFileSync(join(root, page), 'utf8'));
}

export function extract(page: string, text: string): readonly Snippet[] {
  return [...text.matchAll(/^```ts( no-run)?\n([\s\S]*?)^```$/gm)].map((found) => ({
    page,
    line: text.slice(0, found.index).split('\n').length + 1,
    code: found[2]!,
    use: found[1] === undefined ? 'run' : 'check',
  }));
}

/** The examples of doc comments, of all sources that have some. */
function examplesOfSources(): readonly Snippet[] {
  return packageFolders(root)
    .map((home) => `${home}/src`)
    .flatMap((folder) => readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' }).map((file) => join(folder, file)))
    .filter((path) => path.endsWith('.ts'))
    .map((path) => ({ path, text: readFileSync(join(root, path), 'utf8') }))
    .filter(({ text }) => text.includes('* @example'))
    .flatMap(({ path, text }) => extract(path, text.replace(/^ *\* ?/gm, '')));
}

/** Every snippet, after its title. */
export const titledSnippets = (): readonly (readonly [string, Snippet])[] =>
  [...allPages().flatMap(snippetsOf), ...examplesOfSources()].map((snippet) => [`${snippet.page}:${snippet.line}`, snippet]);

const sourceOf = ({ page, line }: Snippet): string => `${page}.L${line}.ts`;
const scriptOf = (snippet: Snippet): string => join(home, 'out', sourceOf(snippet).replace(/ts$/, 'js'));

const settings = {
  extends: '../../tsconfig.base.json',
  compilerOptions: {
    composite: false,
    incremental: false,
    declaration: false,
    declarationMap: false,
    isolatedDeclarations: false,
    noUnusedLocals: false,
    sourceMap: false,
    inlineSourceMap: true,
    noEmitOnError: false,
    types: ['node'],
    rootDir: '.',
    outDir: 'out',
  },
  exclude: ['out'],
};

/** @returns what the compiler has to say, in terms of the pages */
export function compile(snippets: readonly Snippet[]): string {
  rmSync(home, { recursive: true, force: true });
  for (const snippet of snippets) {
    const path = join(home, sourceOf(snippet));
    mkdirSync(join(path, '..'), { recursive: true });
    // `export {}` makes a module of a snippet without imports; it stands behind the code, so that no line moves.
    writeFileSync(path, `${'\n'.repeat(snippet.line - 1)}${snippet.code}export {};\n`);
  }
  writeFileSync(join(home, 'tsconfig.json'), JSON.stringify(settings));
  const tsc = join(root, 'node_modules/typescript/bin/tsc');
  return inPages(spawnSync(process.execPath, [tsc, '-p', home, '--pretty', 'false'], { cwd: home, encoding: 'utf8' }).stdout);
}

/** Replaces the places of snippets by those of their pages: `docs/a.md:40`. */
const inPages = (text: string): string =>
  text
    .replaceAll(`file://${home}/`, '')
    .replaceAll(`${home}/`, '')
    .replace(/\.L\d+\.ts(?:\((\d+),(\d+)\))?/g, (_all, line, column) => (line === undefined ? '' : `:${line}:${column}`));

const runNode = (...words: string[]): Promise<{ status: number | null; stderr: string }> =>
  new Promise((resolve) => {
    const child = execFile(process.execPath, words, { cwd: home, timeout: RUN_MS_MAX }, (_error, _output, stderr) =>
      resolve({ status: child.exitCode, stderr }),
    );
  });

/** The snippet must be compiled. */
export async function expectToRun(snippet: Snippet): Promise<void> {
  const first = await runNode(scriptOf(snippet));
  // Source maps are dear to load, and only an error needs them.
  const mapped = first.stderr === '' ? first : await runNode('--enable-source-maps', scriptOf(snippet));
  expect(first, inPages(mapped.stderr)).toEqual({ status: 0, stderr: '' });
}
