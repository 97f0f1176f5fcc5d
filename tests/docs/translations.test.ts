import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { CHAPTERS } from '../../scripts/guide-docs.mjs';
import { root } from './snippets.js';

function outlineOf(page: string) {
  const text = readFileSync(join(root, page), 'utf8').replaceAll('.zh-CN', '');
  return {
    headings: text.match(/^#+ /gm),
    rows: text.match(/^(\||- \[ \])/gm)?.length,
    // Diagrams and formulas have translated labels.
    blocks: text.match(/^```.*/gm),
    code: text.match(/^```(?!mermaid)\w+\n.*?^```$/gms)?.map((block) => block.replace(/ +# .*/g, '')),
    links: text.match(/(?<=\]\()[^)#]+/g),
    figures: text.match(/\d[\d,.]*\d/g)?.sort(),
  };
}

const TRANSLATED = readdirSync(join(root, 'docs'))
  .filter((name) => name.endsWith('.zh-CN.md') && !name.startsWith('glossary'))
  .map((name) => `docs/${name.replace('.zh-CN.md', '')}`);
const PAGES = ['README', ...TRANSLATED, ...['README', ...CHAPTERS].map((name) => `docs/guide/${name}`)];

test.each(PAGES)('the Chinese %s has the same sections, rows, code, links and figures', (page) => {
  expect(outlineOf(`${page}.zh-CN.md`)).toEqual(outlineOf(`${page}.md`));
});

/** In their place the glossary has 计划, 批准, 无响应, 选定, 提案编号, 断网 and 故障切换. A bare 代理 could be an Agent or a 反向代理. */
const OTHER_WORDS = /方案|审批|沉默|静默|[被已]决定|提案号|网络隔离|故障转移|(?<!反向|HTTP )代理/g;

const textsIn = (folder: string): readonly string[] =>
  readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })
    .filter((file) => /\.(md|ts)$/.test(file))
    .map((file) => join(folder, file));

test('the Chinese texts use the words of the glossary', () => {
  const files = ['README.zh-CN.md', ...['docs', 'packages/lab/src/ui', 'packages/dashboard/src/text'].flatMap(textsIn)];
  const found = files.flatMap((file) =>
    (readFileSync(join(root, file), 'utf8').match(OTHER_WORDS) ?? []).map((word) => `${file}: ${word}`),
  );
  expect(found).toEqual([]);
});
