// Compiles every TypeScript block of the documents, and runs those of the README. other-snippets.test.ts runs the rest.
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { compile, expectToRun, extract, home, manualPages, root, titledSnippets } from './snippets.js';

const titled = titledSnippets();
let errors = '';
beforeAll(() => {
  errors = compile(titled.map(([, snippet]) => snippet));
});
afterAll(() => rmSync(home, { recursive: true, force: true }));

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

test.each(titled.filter(([, { use, page }]) => use === 'run' && page === 'README.md'))('%s runs', (_title, snippet) =>
  expectToRun(snippet),
);

test('the compiler has nothing else to say', () => {
  expect(errors.split('\n').filter((text) => text.includes('error') && !/^[^:]+\.(md|ts):\d+/.test(text))).toEqual([]);
});
