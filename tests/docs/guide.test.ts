import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { parseAddress } from '../../packages/lab/src/model/address.js';
import { CHAPTERS, filledIn, GUIDE, pagesOf, runExercises, runPrograms } from '../../scripts/guide-docs.mjs';
import { root } from './snippets.js';

const RUN_MS_MAX = 180_000;

const read = (file: string): string => readFileSync(file, 'utf8');

let outputs: Record<string, string>;
let answers: Record<string, string>;
beforeAll(async () => {
  outputs = await runPrograms();
  answers = await runExercises();
}, RUN_MS_MAX);

test('the index names every chapter, in order', () => {
  expect(read(join(GUIDE, 'README.md')).match(/(?<=\()\d[\w-]+(?=\.md)/g)).toEqual(CHAPTERS);
});

describe.each(CHAPTERS)('the chapter %s', (chapter) => {
  const pages = pagesOf(chapter);

  test('shows its program, its output, the answer of its exercise and current figures (else: npm run docs, and check the prose)', () => {
    for (const page of pages) {
      expect(read(page)).toMatch(/^```js$.*^```text$.*^```diff$.*^```text$/ms);
      expect(read(page)).toBe(filledIn(page, { chapter, output: outputs[chapter], answer: answers[chapter] }));
    }
  });

  test('has an exercise that changes the output', () => {
    expect(answers[chapter]).not.toBe(outputs[chapter]);
  });

  test('links to scenes that the lab has', () => {
    for (const page of pages)
      for (const hash of read(page).match(/#scene=[^)]+/g)!) expect(parseAddress(hash), hash).not.toHaveProperty('problem');
  });

  test('links to sources that the package ships', () => {
    const { files } = JSON.parse(read(join(root, 'package.json')));
    const sources = read(pages[0]).match(/packages\/[\w/-]+\.ts/g)!;
    expect(sources.filter((source) => !files.includes(source))).toEqual([]);
  });
});
