// Runs the TypeScript blocks of the documents, except those of the README, which snippets.test.ts runs.
import { rmSync } from 'node:fs';
import { afterAll, beforeAll, test } from 'vitest';
import { compile, expectToRun, home, titledSnippets } from './snippets.js';

const titled = titledSnippets().filter(([, { use, page }]) => use === 'run' && page !== 'README.md');
beforeAll(() => void compile(titled.map(([, snippet]) => snippet)));
afterAll(() => rmSync(home, { recursive: true, force: true }));

test.each(titled)('%s runs', (_title, snippet) => expectToRun(snippet));
