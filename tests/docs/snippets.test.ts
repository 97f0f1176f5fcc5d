import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import {
  allPages,
  compile,
  examplesOfSources,
  extract,
  home,
  inPages,
  manualPages,
  root,
  scriptOf,
  snippetsOf,
} from './snippets.js';

const RUN_MS_MAX = 180_000;

const snippets = [...allPages().flatMap(snippetsOf), ...examplesOfSources()];
let errors = '';
beforeAll(() => {
  errors = compile(snippets);
});

const titled = snippets.map((snippet) => [`${snippet.page}:${snippet.line}`, snippet] as const);

test('the TypeScript blocks of a page are found with their places', () => {
  const text = 'Prose\n\n```ts\nconst a = 1;\n```\n```sh\nls\n```\n```ts no-run\nb();\n```\n';
  expect(extract('a.md', text)).toEqual([
    { page: 'a.md', line: 4, code: 'const a = 1;\n', use: 'run' },
    { page: 'a.md', line: 10, code: 'b();\n', use: 'check' },
  ]);
});

test('the manual imports only what the installed package offers', () => {
  const found = manualPages().flatMap((page) =>
    [...readFileSync(join(root, page), 'utf8').matchAll(/(?:from|import|require)[ (]+['"](@reknit\/[^'"]*)/g)].map(
      ([, name]) => `${page}: ${name}`,
    ),
  );
  expect(found).toEqual([]);
});

test.each(titled)('%s compiles', (_title, { page, line, code }) => {
  const last = line + code.split('\n').length;
  const mine = errors.split('\n').filter((text) => {
    const at = Number(/:(\d+):\d+: error/.exec(text)?.[1]);
    return text.startsWith(`${page}:`) && at >= line && at < last;
  });
  expect(mine).toEqual([]);
});

const runNode = (...words: string[]) =>
  new Promise((resolve) => {
    const child = execFile(process.execPath, words, { cwd: home, timeout: RUN_MS_MAX }, (_error, _output, stderr) =>
      resolve({ status: child.exitCode, stderr }),
    );
  });

test.each(titled.filter(([, { use }]) => use === 'run'))('%s runs', async (_title, snippet) => {
  const first = await runNode(scriptOf(snippet));
  // Source maps are dear to load, and only an error needs them.
  const mapped = first.stderr === '' ? first : await runNode('--enable-source-maps', scriptOf(snippet));
  expect(first, inPages(mapped.stderr)).toEqual({ status: 0, stderr: '' });
});

test('the compiler has nothing else to say', () => {
  expect(errors.split('\n').filter((text) => text.includes('error') && !/^[^:]+\.(md|ts):\d+/.test(text))).toEqual([]);
});
